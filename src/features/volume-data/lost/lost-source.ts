import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { replacesData } from '../../../manager/volumes/changes.js';
import { isBroughtAlong, rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { isUnconfirmed } from '../../../manager/volumes/sole-writer.js';
import { removeVolume } from '../../../manager/volumes/volume-operations.js';
import type { OperationInit, VolumeChange, VolumeUse } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { type View, wholeView } from '../../../store/view.js';
import { mayRun, replicaName } from '../changes/group.js';

// What promotions and restores need to know of a source that is down, removed or reinstalled.

export function hasRejoinedWithData(view: View, change: VolumeChange): boolean {
  const successor = rejoinedNodes(view).get(change.FromNodeID);
  if (successor === undefined) return false;
  const isBack = (name: string) => isBroughtAlong(view, view.volumeOn(successor.ID, name), change.FromNodeID);
  return volumeNamesOf(change).some(isBack);
}

/** Removed or reinstalled: it has no old copy to set aside, and that order would hit what was restored onto its machine. */
export function isSourceGone(view: View, change: VolumeChange): boolean {
  if (!replacesData(change)) return false;
  const isReinstalled = rejoinedNodes(view).has(change.FromNodeID) && !hasRejoinedWithData(view, change);
  return isReinstalled || view.get('Node', change.FromNodeID) === undefined;
}

/** For a change that is done: gives up the volumes that start empty, and forgets those of a source that is gone. */
export function releaseLostVolumes(view: View, change: VolumeChange): OperationInit[] {
  const isGone = isSourceGone(view, change);
  return [...change.EmptyVolumes, ...(isGone ? volumeNamesOf(change) : [])]
    .flatMap((name) => view.volumeOn(change.FromNodeID, name) ?? [])
    .map((one) =>
      isGone || one.IsMissing ? removeVolume(one) : updateIfUnchanged('Volume', { ...one, IsGivenUp: true }),
    );
}

/** The services whose tasks may still accept writes on the node, which is down. Only a lease ends a task that managers do not reach. */
export function unconfirmedWriters(view: View, nodeID: string, uses: readonly VolumeUse[]): string[] {
  if (!isUnconfirmed(view, view.get('Node', nodeID))) return [];
  const replicas = new Set(uses.map(replicaName));
  const tasks = [...wholeView(view).tasksOfNode(nodeID)].filter(
    (task) =>
      replicas.has(replicaName(task)) &&
      !task.Spec?.LeaseMilliseconds &&
      (mayRun(task) || task.Status?.State === 'orphaned'),
  );
  return [...new Set(tasks.map(({ ServiceName }) => ServiceName))].sort();
}
