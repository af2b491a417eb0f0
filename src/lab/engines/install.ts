import { chmodSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { messageOf, ShoalError } from '../../model/errors.js';
import { run, tryRun } from '../run.js';
import { type DebianPackage, engineRelease, satisfiesPackage } from './releases.js';

/** Engines are installed once for all test clusters of the machine. */
const cacheDirectory = '/var/cache/shoal/engines';
export const debianKeyring = '/usr/share/keyrings/debian-archive-keyring.gpg';

const packages = ['docker.io', 'containerd', 'runc'];
const librariesOfRunc = ['libc6', 'libseccomp2'];
const patchelfPackages = ['patchelf', 'libstdc++6', 'libgcc-s1'];
const programs = ['dockerd', 'docker-proxy', 'containerd', 'containerd-shim-runc-v2', 'runc'];

/** What may be a later version stays out of the directory of the exact one. */
function installDirectory({ version, orLater }: DebianPackage): string {
  const exact = join(cacheDirectory, version);
  return orLater && !existsSync(exact) ? `${exact}-or-later` : exact;
}

/** The folder to put first in PATH for an engine that `installEngine` installed; undefined for the machine's own. */
export function engineFolder(engine: string | undefined): string | undefined {
  const { package: source, folder } = engineRelease(engine);
  if (source === undefined) return folder;
  const bin = join(installDirectory(source), 'bin');
  return existsSync(bin) ? bin : undefined;
}

/** Whether the engine must be downloaded before a host can run it. */
export async function needsInstallation(engine: string | undefined): Promise<boolean> {
  const { package: source } = engineRelease(engine);
  return source !== undefined && engineFolder(engine) === undefined && !(await isMachinesOwn(source));
}

async function isMachinesOwn(source: DebianPackage): Promise<boolean> {
  return satisfiesPackage(await versionOf('dockerd').catch(() => ''), source);
}

const versionOf = async (dockerd: string) =>
  /version ([\w.]+)/.exec(await run(dockerd, ['--version']))?.[1] ?? 'unknown';

/**
 * Makes sure that hosts can run the engine: downloads it from Debian's packages unless it is in the cache or is the machine's own. Changes
 * nothing outside the cache. Throws `failed-precondition` with what is missing.
 */
export async function installEngine(engine: string | undefined): Promise<void> {
  const { package: source } = engineRelease(engine);
  if (source === undefined || !(await needsInstallation(engine))) return;
  const target = installDirectory(source);
  const work = `${target}.${process.pid}`; // another process may install the same version
  try {
    await unpackDebianPackages(source.suite, [...packages, ...librariesOfRunc, ...patchelfPackages], work);
    await linkPrograms(work, target);
    const found = await versionOf(join(work, 'bin', 'dockerd'));
    if (!satisfiesPackage(found, source)) throw new Error(`Debian ${source.suite} has version ${found} now`);
    try {
      renameSync(work, target);
    } catch (error) {
      if (!existsSync(target)) throw error;
    }
  } catch (error) {
    throw new ShoalError(
      'failed-precondition',
      `Docker Engine ${source.version} cannot be installed from Debian's packages: ${messageOf(error)}\n` +
        'Any other version can be used from a directory with its binaries: --engine /path/to/directory',
      { cause: error },
    );
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** Downloads and unpacks the packages into `tree`, with an apt state of its own. */
export async function unpackDebianPackages(
  suite: DebianPackage['suite'],
  names: readonly string[],
  directory: string,
): Promise<void> {
  const lists = join(directory, 'lists');
  const debs = join(directory, 'debs');
  const tree = join(directory, 'tree');
  for (const folder of [join(lists, 'partial'), join(directory, 'cache/archives/partial'), debs, tree]) {
    mkdirSync(folder, { recursive: true });
  }
  const sources = join(directory, 'sources.list');
  writeFileSync(sources, `deb [signed-by=${debianKeyring}] ${await findMirror()} ${suite} main\n`);
  writeFileSync(join(directory, 'status'), '');
  const settings = {
    'Dir::State::Lists': lists,
    'Dir::State::Status': join(directory, 'status'),
    'Dir::Cache': join(directory, 'cache'),
    'Dir::Etc::SourceList': sources,
    'Dir::Etc::SourceParts': '/dev/null',
    'APT::Sandbox::User': 'root',
    'APT::Update::Error-Mode': 'any', // a mirror that cannot be reached is only a warning otherwise
  };
  const options = Object.entries(settings).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  await aptGet([...options, 'update', '-qq']);
  await aptGet([...options, 'download', '-qq', ...names], debs);
  for (const deb of readdirSync(debs)) await run('dpkg', ['-x', join(debs, deb), tree]);
  for (const folder of [lists, debs, join(directory, 'cache')]) rmSync(folder, { recursive: true });
}

/** The Debian mirror that this machine uses already. */
export async function findMirror(): Promise<string> {
  const { stdout } = await tryRun('apt-get', [
    'indextargets',
    '--format',
    '$(ORIGIN) $(REPO_URI)',
    'Created-By: Packages',
  ]).catch(() => {
    throw new Error('this machine has no apt-get');
  });
  const mirror = /^Debian (\S+)$/m.exec(stdout.replace(/^.*-security.*$/gm, ''))?.[1];
  if (mirror === undefined || !existsSync(debianKeyring)) throw new Error('no Debian mirror is configured for apt');
  return mirror;
}

async function aptGet(args: readonly string[], cwd?: string): Promise<void> {
  const { code, stderr } = await tryRun('apt-get', args, { cwd });
  if (code === 0) return;
  const reasons = stderr.split('\n').filter((line) => /^[EW]:/.test(line));
  throw new Error(`the mirror did not provide them; is there a network?\n${reasons.slice(0, 3).join('\n')}`);
}

/**
 * Links the programs into `bin`. The machine's C library is recent enough for all of them except runc, which gets the one that it was built
 * with, by its path in `target`.
 */
async function linkPrograms(directory: string, target: string): Promise<void> {
  const tree = join(directory, 'tree');
  const files = readdirSync(tree, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => join(entry.parentPath, entry.name));
  const find = (name: string | RegExp) => {
    const found = files.find((file) =>
      typeof name === 'string' ? basename(file) === name && !file.includes('/share/') : name.test(basename(file)),
    );
    if (found === undefined) throw new Error(`the packages lack ${name}`);
    return found;
  };
  const loader = find(/^ld-linux.*\.so/);
  const libraries = [...new Set(['libc.so.6', 'libseccomp.so.2', 'libstdc++.so.6'].map((name) => dirname(find(name))))];
  const installed = (path: string) => path.replace(directory, target);
  await run(loader, [
    '--library-path',
    libraries.join(':'),
    find('patchelf'),
    '--set-interpreter',
    installed(loader),
    '--set-rpath',
    libraries.map(installed).join(':'),
    find('runc'),
  ]);
  mkdirSync(join(directory, 'bin'));
  for (const name of programs) {
    const file = find(name);
    chmodSync(file, 0o755);
    symlinkSync(join('..', file.slice(directory.length + 1)), join(directory, 'bin', name));
  }
}
