// Makes the packages in dist/package/: a tarball and a .deb for each architecture, with Node.js inside. `npm run package -- --help`
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { writeDeb, writeTarball } from '../../dist/src/cli/packaging/archives.js';
import { withContentsList } from '../../dist/src/cli/packaging/contents.js';
import { debEntries, debFileName } from '../../dist/src/cli/packaging/deb.js';
import { serverArchitectures as architectures } from '../../dist/src/cli/packaging/runtime.js';
import { readPackageSources } from '../../dist/src/cli/packaging/sources.js';
import { programEntries } from '../../dist/src/cli/packaging/tree.js';
import { compressions, debCompressors, defaultCompression, gzip } from './compressors.js';

const formats = {
  tar: {
    fileName: ({ version, architecture }) => `shoal-${version}-linux-${architecture}.tar.gz`,
    write: (path, program, identity, compression) =>
      writeTarball(
        path,
        withContentsList(program, 'tar', identity),
        identity.time_s,
        gzip(compression === 'none' ? 1 : 6),
      ),
  },
  deb: {
    fileName: debFileName,
    write: (path, program, identity, compression, sources) =>
      writeDeb(path, debEntries(program, sources, identity), identity.time_s, debCompressors[compression]),
  },
};

const help = `Usage: npm run package -- [OPTIONS]

Makes a tarball and a Debian package for each architecture, with the Node.js runtime inside. The same source gives the same bytes: files have the
time of SOURCE_DATE_EPOCH, or else that of the last commit.

Options:
      --arch list            Architectures: ${Object.keys(architectures).join(', ')} (default all)
      --compression string   Of the Debian packages: ${compressions.join(', ')} (default "xz" if installed, or "gzip"). Without, tarballs are made quickly, too
      --format list          Packages: ${Object.keys(formats).join(', ')} (default all)
      --output string        Directory for the packages (default "dist/package")
      --version string       Version of the packages (default that in package.json)
`;

function parseOptions() {
  const text = { type: 'string' };
  const { values } = parseArgs({
    options: {
      arch: text,
      compression: text,
      format: text,
      output: text,
      version: text,
      help: { type: 'boolean', short: 'h' },
    },
  });
  const { arch, compression = defaultCompression(), output = 'dist/package' } = values;
  const version = values.version ?? JSON.parse(readFileSync('package.json', 'utf8')).version;
  const names = parseList('--arch', arch, Object.keys(architectures));
  const chosen = parseList('--format', values.format, Object.keys(formats));
  checkChoice('--compression', compression, compressions);
  if (!/^\d+\.\d+\.\d+(?:-[0-9A-Za-z.]+)?$/.test(version)) {
    throw new Error(`--version ${version}: use a version such as 1.2.3 or 1.2.3-rc.1`);
  }
  return { names, chosen, compression, version, output: resolve(output), isHelp: values.help ?? false };
}

function parseList(flag, list, choices) {
  if (list === undefined) return choices;
  const words = list.split(',');
  for (const word of words) checkChoice(flag, word, choices);
  return choices.filter((choice) => words.includes(choice));
}

function checkChoice(flag, value, choices) {
  if (!choices.includes(value)) throw new Error(`${flag} ${value}: use ${choices.join(', ')}`);
}

/** Seconds since 1970 for all files, so that the time of the build is not in the packages. */
function sourceTime() {
  const { SOURCE_DATE_EPOCH: given } = process.env;
  if (given !== undefined && !/^\d+$/.test(given))
    throw new Error(`SOURCE_DATE_EPOCH=${given} is no number of seconds`);
  try {
    return Number(given ?? execFileSync('git', ['log', '-1', '--format=%ct'], { encoding: 'utf8', stdio: 'pipe' }));
  } catch {
    throw new Error('set SOURCE_DATE_EPOCH, the time of the source in seconds since 1970: this is no git repository');
  }
}

async function main() {
  process.chdir(join(import.meta.dirname, '..', '..'));
  const { names, chosen, compression, version, output, isHelp } = parseOptions();
  if (isHelp) return process.stdout.write(help);
  const time_s = sourceTime();
  const sources = readPackageSources();
  mkdirSync(output, { recursive: true });
  for (const architecture of names) {
    const identity = { architecture, version, time_s };
    const program = await programEntries(sources, identity);
    for (const { fileName, write } of chosen.map((name) => formats[name])) {
      const path = join(output, fileName(identity));
      await write(path, program, identity, compression, sources).catch((error) => {
        rmSync(path, { force: true });
        throw error;
      });
      console.log(path);
    }
  }
}

try {
  await main();
} catch (error) {
  console.error(`package: ${error.message}`);
  process.exitCode = 1;
}
