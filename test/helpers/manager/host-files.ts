import { mountedPaths, storeReport } from '../../../src/features/host-paths/stored-paths.js';
import { isEnabled } from '../../../src/model/feature-level.js';
import type { HostPath, OperationInit } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';

/** What the nodes of a harness have at host paths. */
export class HostFiles {
  readonly #kinds = new Map<string, HostPath['Kind']>();

  set(nodeID: string, path: string, kind: HostPath['Kind']): void {
    this.#kinds.set(nodeID + path, kind);
  }

  /** The news of all nodes that are up. */
  reports(view: View, silentIDs: ReadonlySet<string> = new Set()): OperationInit[] {
    const paths = [...mountedPaths(view)];
    if (paths.length === 0 || !isEnabled('host-paths', view.cluster())) return [];
    return [...view.list('Node')].flatMap(({ ID, Status }) => {
      const report = paths.map((Path) => ({ Path, Kind: this.#kinds.get(ID + Path) ?? 'missing' }));
      return Status?.State === 'ready' && !silentIDs.has(ID) ? storeReport(view, ID, report, paths) : [];
    });
  }
}
