// Makes the packages in dist/package/: a tarball and a .deb for each architecture, with Node.js inside. `npm run package -- --help`
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { compressions, makeDeb } from './deb.js';
import { architectures, fetchKoffi, fetchRuntime } from './runtime.js';
import { layOut, makeTarball } from './tree.js';

const formats = { tar: makeTarball, deb: makeDeb };

const help = `Usage: npm run package -- [OPTIONS]

Makes a tarball and a Debian package for each architecture, with the Node.js runtime inside. The same source gives the same bytes: files have the
time of SOURCE_DATE_EPOCH, or else that of the last commit.

Options:
      --arch list            Architectures: ${Object.keys(architectures).join(', ')} (default all)
      --compression string   Of the Debian packages: ${compressions.join(', ')} (default "xz"). Without, tarballs are made quickly, too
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
  const { arch, compression = 'xz', output = 'dist/package' } = values;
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

function main() {
  process.chdir(join(import.meta.dirname, '..', '..'));
  const { names, chosen, compression, version, output, isHelp } = parseOptions();
  if (isHelp) return process.stdout.write(help);
  const time_s = sourceTime();
  mkdirSync(output, { recursive: true });
  const work = mkdtempSync(join(output, '.work-'));
  try {
    for (const name of names) {
      const architecture = { name, ...architectures[name] };
      const runtime = fetchRuntime(architecture, join(work, `runtime-${name}`));
      const koffi = fetchKoffi(architecture, join(work, `koffi-${name}`));
      const prefix = join(work, name, 'usr');
      layOut(prefix, { architecture, runtime, koffi, version, time_s });
      // The tarball first: the Debian package adds files to the same tree.
      for (const format of chosen) {
        console.log(formats[format](join(work, name), output, { architecture, compression, version, time_s }));
      }
    }
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

try {
  main();
} catch (error) {
  console.error(`package: ${error.message}`);
  process.exitCode = 1;
}
