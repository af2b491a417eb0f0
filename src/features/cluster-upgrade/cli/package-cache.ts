import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { ServerArchitecture } from '../../../cli/packaging/runtime.js';
import { type Build, installedBuild } from '../../../model/build.js';
import type { PackedInstallation } from '../package/pack.js';

/** Debian packages for other machines. Each is made once, when the first machine of its architecture needs it. */
export class PackageCache {
  readonly #packages = new Map<string, Promise<PackedInstallation>>();

  get(architecture: string, make = packClient): Promise<PackedInstallation> {
    if (!this.#packages.has(architecture)) this.#packages.set(architecture, make(architecture));
    return this.#packages.get(architecture)!;
  }

  async remove(): Promise<void> {
    for (const made of await Promise.allSettled(this.#packages.values()))
      if (made.status === 'fulfilled') await made.value.remove();
  }
}

async function packClient(architecture: string): Promise<PackedInstallation> {
  const { buildServerPackage } = await import('../../../cli/packaging/server-package.js');
  return measureDeb(await buildServerPackage(architecture as ServerArchitecture), architecture, installedBuild());
}

export async function measureDeb(
  { path, remove }: Omit<PackedInstallation, 'Package'>,
  Architecture: string,
  build: Build,
): Promise<PackedInstallation> {
  const content = await readFile(path);
  const measured = { SHA256: createHash('sha256').update(content).digest('hex'), Size: content.length };
  return { path, remove, Package: { Kind: 'deb', Architecture, ...build, ...measured } };
}
