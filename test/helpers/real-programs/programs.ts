import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { unpackDebianPackages } from '../../../src/lab/engines/install.js';
import { run, tryRun } from '../../../src/lab/run.js';

/** Packages of conda-forge, for programs that Debian 12 lacks or has too old. */
const packages = {
  traefik: 'traefik=3',
  'oauth2-proxy': 'oauth2-proxy=7',
  nginx: 'nginx=1',
  postgresql: 'postgresql=18',
  'postgresql-17': 'postgresql=17',
  etcd: 'etcd=3',
  'docker-compose': 'docker-compose=5',
  'docker-buildx': 'docker-buildx=0.34',
  nodejs: 'nodejs=26',
  openssh: 'openssh',
  restic: 'restic=0.18.1',
  sqlite: 'sqlite=3',
  garage: 'garage=2',
  ntfy: 'ntfy=2',
  gitea: 'gitea=1',
  sops: 'go-sops=3',
  syft: 'syft=1',
  actionlint: 'actionlint=1',
} as const;

export type Program = keyof typeof packages;

/** Programs are installed once for all tests of the machine. */
export const cacheDirectory = '/var/cache/shoal/programs';

/** Installs the program before the tests of a `describe`. Returns its folder, which has `bin/`. */
export function useProgram(program: Program): string {
  before(async function () {
    this.timeout(900_000); // only the first time
    await installProgram(program);
  });
  return folderOf(program);
}

const folderOf = (program: Program) => join(cacheDirectory, packages[program].replace('=', '-'));

/** Installs the program unless it is in the cache, and returns its folder. Throws with what is missing. */
export async function installProgram(program: Program): Promise<string> {
  const folder = folderOf(program);
  if (existsSync(`${folder}.installed`)) return folder;
  if ((await tryRun('sh', ['-c', 'command -v micromamba'])).code !== 0) {
    throw new Error(
      `${program} comes from conda-forge, which needs micromamba on the path: https://mamba.readthedocs.io`,
    );
  }
  mkdirSync(cacheDirectory, { recursive: true });
  // The packages contain their folder's path, so they cannot be moved into place: a lock keeps other processes out.
  const install = `[ -e "$1.installed" ] || { rm -rf "$1" &&
    micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "$2" && touch "$1.installed"; }`;
  await run('flock', [join(cacheDirectory, 'lock'), 'sh', '-c', install, 'sh', folder, packages[program]]);
  return folder;
}

/** Returns the path of the program in the package of the same name. */
export async function installFromDebianTesting(name: 'pebble' | 'lego' | 'miniflux'): Promise<string> {
  return join(await unpackFromDebian('testing', [name]), 'usr/bin', name);
}

/** Unpacks the packages unless they are in the cache, under the name of the first. Returns their root directory. */
export async function unpackFromDebian(suite: 'testing' | 'trixie', names: readonly string[]): Promise<string> {
  const folder = join(cacheDirectory, `${names[0]}-${suite}`);
  const work = `${folder}.${process.pid}`; // another process may install it too
  try {
    if (!existsSync(folder)) await unpackDebianPackages(suite, names, work);
    if (!existsSync(folder)) renameSync(work, folder);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return join(folder, 'tree');
}
