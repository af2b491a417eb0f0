import { UserSpaceDataPlane, type UserSpaceDataPlaneOptions } from '../../network/user-space/user-space-data-plane.js';

/** Keeps the ports that are served in user space open, with their last routes and their connections, while the daemon replaces its worker. */
export class PortKeeper {
  #latest: UserSpaceDataPlane | undefined;
  #kept: UserSpaceDataPlane | undefined;

  /** The data plane for a worker, which closes it. */
  open(options: UserSpaceDataPlaneOptions): UserSpaceDataPlane {
    this.#latest = this.#kept?.share(options.loopbackAccess, options.limitations) ?? new UserSpaceDataPlane(options);
    return this.#latest;
  }

  /** If `replace` starts no worker, the ports close at its end. */
  async keepDuring<T>(replace: () => Promise<T>): Promise<T> {
    const kept = this.#latest?.share();
    this.#kept = kept;
    try {
      return await replace();
    } finally {
      this.#kept = undefined;
      await kept?.close();
    }
  }
}
