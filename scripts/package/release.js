// Makes everything that a release publishes. `npm run release -- --help`
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { compressions } from './compressors.js';

const output = 'dist/release';

const help = `Usage: npm run release -- [OPTIONS]

Builds the current commit into ${output}/: a Debian package, a tarball and an SBOM (CycloneDX) for each architecture, the changelog, and SHA256SUMS.
Nothing is tagged or uploaded.

Options:
      --compression string   Compression of the Debian packages: ${compressions.join(', ')} (default "xz")
      --tag string           Fail unless this git tag names the version in package.json and points to the current commit
`;

const git = (...args) => execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe' }).trimEnd();

/** A release must be reproducible from its commit, and must say what it changes. */
function checkSource(version, tag) {
  const changes = git('status', '--porcelain');
  if (changes !== '') throw new Error(`commit or remove these changes first:\n${changes}`);
  if (tag !== undefined && tag !== `v${version}`)
    throw new Error(`the tag ${tag} does not match package.json, which needs v${version}`);
  if (tag !== undefined && git('tag', '--points-at', 'HEAD', '--list', tag) === '')
    throw new Error(`the tag ${tag} does not point to the current commit`);
  if (/^## (\S+)/m.exec(readFileSync('CHANGELOG.md', 'utf8'))?.[1] !== version)
    throw new Error(`the first section of CHANGELOG.md must be "## ${version}"`);
  const debianChangelog = 'deploy/package/debian/changelog';
  const heading = `shoal (${version.replace('-', '~')})`;
  if (!readFileSync(debianChangelog, 'utf8').startsWith(heading))
    throw new Error(`the first entry of ${debianChangelog} must be "${heading}"`);
}

/** In the format of `sha256sum`. */
function checksums() {
  const sha256 = (name) =>
    createHash('sha256')
      .update(readFileSync(join(output, name)))
      .digest('hex');
  return readdirSync(output)
    .sort()
    .map((name) => `${sha256(name)}  ${name}\n`)
    .join('');
}

function write(name, text) {
  writeFileSync(join(output, name), text);
  console.log(join(process.cwd(), output, name));
}

async function main() {
  process.chdir(join(import.meta.dirname, '..', '..'));
  const { values } = parseArgs({
    options: {
      compression: { type: 'string', default: 'xz' },
      tag: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) return process.stdout.write(help);
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  checkSource(version, values.tag);
  const time_s = Number(git('log', '-1', '--format=%ct'));
  const options = { stdio: 'inherit', env: { ...process.env, SOURCE_DATE_EPOCH: String(time_s) } };
  rmSync(output, { recursive: true, force: true });
  execFileSync('bash', ['scripts/setup'], options);
  mkdirSync(output);
  // Both need the build.
  const { serverArchitectures } = await import('../../dist/src/cli/packaging/runtime.js');
  const { makeSBOM } = await import('./sbom.js');
  for (const name of Object.keys(serverArchitectures))
    write(`shoal-${version}-linux-${name}.cdx.json`, `${JSON.stringify(makeSBOM(name, time_s), null, 2)}\n`);
  execFileSync(
    process.execPath,
    ['scripts/package/build.js', '--output', output, '--compression', values.compression],
    options,
  );
  write('CHANGELOG.md', readFileSync('CHANGELOG.md'));
  write('SHA256SUMS', checksums()); // last, so that a failed run has none
}

try {
  await main();
} catch (error) {
  console.error(`release: ${error.message}`);
  process.exitCode = 1;
}
