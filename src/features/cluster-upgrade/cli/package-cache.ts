import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { userCacheDirectory } from '../../../cli/base/files/cache-directory.js';
import type { ServerArchitecture } from '../../../cli/packaging/runtime.js';
import { type Build, installedBuild } from '../../../model/build.js';
import { measureFile, type PackedInstallation } from '../package/pack.js';

/** Debian packages for other machines. Each is made once, when the first machine of its architecture needs it. */
export class PackageCache {
  readonly #packages = new Map<string, Promise<PackedInstallation>>();

  get(architecture: string, make = packClient): Promise<PackedInstallation> {
    return this.#packages.getOrInsertComputed(architecture, make);
  }

  async remove(): Promise<void> {
    for (const made of await Promise.allSettled(this.#packages.values()))
      if (made.status === 'fulfilled') await made.value.remove();
  }
}

/**
 * Making a package takes ten seconds of CPU time, so the user's cache directory keeps the last one of each architecture. A command checks and uses
 * its own copy, since another may be writing there. A cache that cannot be read or written only costs that time.
 */
async function packClient(architecture: string): Promise<PackedInstallation> {
  const { buildServerPackage } = await import('../../../cli/packaging/server-package.js');
  const { installationDigest } = await import('../../../cli/packaging/tree.js');
  const cached = join(userCacheDirectory({ HOME: homedir(), ...process.env })!, `${basename(architecture)}.deb`);
  const [build, digest] = [installedBuild(), installationDigest()];
  const stampOf = ({ Package }: PackedInstallation) => `${digest} ${Package.SHA256}`;

  const stamp = await readFile(`${cached}.stamp`, 'utf8').catch(() => '');
  const copy = stamp.startsWith(digest)
    ? await writeTemporaryDeb((path) => copyFile(cached, path), architecture, build).catch(() => undefined)
    : undefined;
  if (copy && stampOf(copy) === stamp) return copy;
  await copy?.remove();

  const made = await measureDeb(await buildServerPackage(architecture as ServerArchitecture), architecture, build);
  await mkdir(dirname(cached), { recursive: true, mode: 0o700 })
    .then(() => copyFile(made.path, cached))
    .then(() => writeFile(`${cached}.stamp`, stampOf(made)))
    .catch(() => {});
  return made;
}

export async function writeTemporaryDeb(
  write: (path: string) => Promise<void>,
  architecture: string,
  build: Build,
): Promise<PackedInstallation> {
  const directory = await mkdtemp(join(tmpdir(), 'shoal-package-'));
  const file = { path: join(directory, 'shoal.deb'), remove: () => rm(directory, { recursive: true, force: true }) };
  await write(file.path).catch(async (error) => {
    await file.remove();
    throw error;
  });
  return measureDeb(file, architecture, build);
}

async function measureDeb(
  { path, remove }: Omit<PackedInstallation, 'Package'>,
  Architecture: string,
  build: Build,
): Promise<PackedInstallation> {
  return { path, remove, Package: { Kind: 'deb', Architecture, ...build, ...(await measureFile(path)) } };
}
