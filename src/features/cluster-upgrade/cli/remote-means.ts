import { PackageCache } from './package-cache.js';
import { RealUpgradeMeans } from './real-means.js';

/** For a client outside the cluster. No node is its own, so the manager that it talks to gets a package like every other. */
export class RemoteUpgradeMeans extends RealUpgradeMeans {
  readonly #packages = new PackageCache();
  /** By node ID. A node is described before it gets a package. */
  readonly #architectures = new Map<string, string>();

  override async overview() {
    return { ...(await super.overview()), NodeID: '' };
  }

  override async describe(nodeID: string) {
    const installation = await super.describe(nodeID);
    this.#architectures.set(nodeID, installation.Architecture);
    return installation;
  }

  protected override packageFor(nodeID: string) {
    return this.#packages.get(this.#architectures.get(nodeID)!);
  }

  override removePackage() {
    return this.#packages.remove();
  }
}
