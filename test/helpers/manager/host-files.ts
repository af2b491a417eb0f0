import { mountedPaths, storeReport } from '../../../src/features/host-paths/stored-paths.js';
import type { HostPath, OperationInit } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';

/** What the nodes of a harness have at host paths. */
export class HostFiles {
  readonly #found = new Map<string, Pick<HostPath, 'Kind' | 'Fingerprint'>>();

  set(nodeID: string, path: string, Kind: HostPath['Kind'], Fingerprint = ''): void {
    this.#found.set(nodeID + path, { Kind, Fingerprint });
  }

  /** The news of all nodes that are up. */
  reports(view: View, silentIDs: ReadonlySet<string> = new Set()): OperationInit[] {
    const paths = [...mountedPaths(view)];
    if (paths.length === 0) return [];
    return [...view.list('Node')].flatMap(({ ID, Status }) => {
      const report = paths.map((Path) => ({ Path, Kind: 'missing' as const, ...this.#found.get(ID + Path) }));
      return Status?.State === 'ready' && !silentIDs.has(ID) ? storeReport(view, ID, report, paths) : [];
    });
  }
}
