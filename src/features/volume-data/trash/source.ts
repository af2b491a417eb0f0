import type { TrashPlan, TrashSource } from '../../../api/objects/trash-source.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { unrecordedProjectMountsOf } from '../../../manager/volumes/host-directories.js';
import { isCopyReported } from '../../../manager/volumes/standby.js';
import { hasUnreportedVolumes } from '../../../manager/volumes/task-volumes.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { OperationInit, Service, TrashEntry, VolumeCopy, VolumeDescription } from '../../../model/types.js';
import { isOldCopy, isRemovedVolume, keepsItsName, volumeNamesOf } from '../../../model/volume/copies.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { type View, wholeView } from '../../../store/view.js';
import { discardObstacle, warningsOfDiscard } from '../api/copies.js';
import { describeMove } from '../api/describe-move.js';
import { planReplacementWithinStacks } from '../api/move-rights.js';
import { requireNoOldWriter } from '../api/promotions.js';
import { replicasWith } from '../changes/obstacles.js';
import { isOnReadyNode, mayBeTheLast, removeCopy } from '../changes/old-copies.js';
import { planPromotion } from '../changes/plan-replacement.js';
import { workIDOf } from '../changes/progress.js';
import { creationOfChange, report_ms_max } from '../changes/steps.js';

export const shownNameOf = ({ Name, Alias }: VolumeDescription): string => Alias?.Directory || Name;

export function entryOfCopy(view: View, copy: VolumeCopy): TrashEntry {
  const names = copy.Volumes.map(shownNameOf);
  return complete('TrashEntry', {
    ID: copy.ID,
    Name: names[0],
    Kind: 'volume',
    Stack: copy.Stack,
    Node: nodeNameByID(view, copy.NodeID),
    SizeBytes: copy.Size || undefined,
    RemovedAt: copy.CreatedAt,
    ExpiresAt: mayBeTheLast(wholeView(view), copy) ? '' : copy.ExpiresAt,
    Contents: names.length > 1 ? names : [],
  });
}

const oldCopiesIn = (view: View) => [...view.list('VolumeCopy')].filter((copy) => isOldCopy(copy) && !copy.IsDiscarded);

/** Removed volumes, and the data that moves, promotions, restores and updates have left behind. A restore is a promotion. */
export const volumeTrash: TrashSource = {
  list: (view) => oldCopiesIn(view).map((copy) => entryOfCopy(view, copy)),

  /** Held volumes are left out: their services take them back. */
  companionsOf(view, { Kind, Name, RemovedAt }) {
    const removed = oldCopiesIn(view)
      .filter((copy) => isRemovedVolume(copy) && !copy.Retired!.IsHeld)
      .filter(({ Stack, Retired }) =>
        Kind === 'stack' ? Stack === Name : Kind === 'service' && Retired!.ServiceName === Name,
      )
      .filter(({ StateAt }) => Date.parse(StateAt) >= Date.parse(RemovedAt))
      .sort((a, b) => Date.parse(a.StateAt) - Date.parse(b.StateAt));
    // Later copies of a volume are those of later deployments.
    const byVolume = Map.groupBy(removed, (copy) => `${copy.NodeID}/${volumeNamesOf(copy)}`);
    return Array.from(byVolume.values(), ([first]) => entryOfCopy(view, first!));
  },

  planRestore(api, context, view, entries) {
    const copies = entries.map(({ ID }) => wholeView(view).get('VolumeCopy', ID)!);
    // Such a volume has no companions. Nodes may share its data, so that the expiry on any of them would delete it.
    if (copies[0]!.Volumes.some(keepsItsName)) {
      const alike = oldCopiesIn(wholeView(view)).filter(({ Volumes }) =>
        Volumes.some((one) => keepsItsName(one) && one.Name === entries[0]!.Name),
      );
      return { operations: alike.map(removeCopy), warnings: [] };
    }
    const untouched = copies.filter((copy) => canStayInPlace(wholeView(view), copy));
    const changes = copies.flatMap((copy) => {
      if (untouched.includes(copy)) return [];
      const obstacle = restoreObstacle(view, copy, api.clock.now());
      if (obstacle) throw new ShoalError('failed-precondition', obstacle);
      return planReplacementWithinStacks(context.caller, view, copy, (all) =>
        planPromotion(all, { copy }, api.clock.now(), api.random),
      );
    });
    for (const change of changes) requireNoOldWriter(wholeView(view), change);
    return {
      operations: [
        ...untouched.flatMap((copy) => cancelRemoval(wholeView(view), copy)),
        ...changes.flatMap((change) => creationOfChange(view, change)),
      ],
      warnings: changes.flatMap((change) => {
        const { Volumes, HostPaths, FromNode, Warnings } = describeMove(view, change);
        const replaced = Volumes.map(
          (name) => `the present ${HostPaths[name] ?? name} on ${FromNode} goes to the trash`,
        );
        return [...(FromNode ? replaced : []), ...Warnings];
      }),
    };
  },

  planPurge(view, entries) {
    const all = wholeView(view);
    const plan: TrashPlan & { kept: TrashEntry[] } = { operations: [], warnings: [], kept: [] };
    for (const entry of entries) {
      const copy = all.get('VolumeCopy', entry.ID)!;
      const obstacle = discardObstacle(all, copy);
      if (obstacle) plan.kept.push(entry);
      else plan.operations.push(updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true }));
      plan.warnings.push(
        ...(obstacle ? [`${entry.Name} on ${entry.Node} stays: ${obstacle}`] : warningsOfDiscard(view, copy)),
      );
    }
    return plan;
  },
};

/** Whether its node has not been told of the removal, and no replica has been freed to start elsewhere. */
function canStayInPlace(view: View, copy: VolumeCopy): boolean {
  const isOrdered = copy.Error !== '' || view.get('VolumeWork', workIDOf(copy, 'set-aside'));
  if (!copy.IsInPlace || !isRemovedVolume(copy) || copy.Retired!.IsHeld || isOrdered) return false;
  return replicasWith(view, copy.Volumes[0]!.Name, copy.NodeID).length === 0;
}

function cancelRemoval(view: View, copy: VolumeCopy): OperationInit[] {
  const volume = view.volumeOn(copy.NodeID, copy.Volumes[0]!.Name);
  return [removeCopy(copy), ...(volume ? [updateIfUnchanged('Volume', { ...volume, IsGivenUp: false })] : [])];
}

function restoreObstacle(view: View, copy: VolumeCopy, now: number): string | undefined {
  const { ID, NodeID, Retired, Volumes, IsInPlace, UpdatedAt } = copy;
  const [all, name, node] = [wholeView(view), shownNameOf(Volumes[0]!), nodeNameByID(view, NodeID)];
  if (Retired?.IsHeld) {
    const user = Retired.TaskIndex
      ? 'mount it by that name in a service'
      : `restore or deploy the service ${Retired.ServiceName}`;
    return `the anonymous volume ${name} is still in place on ${node}. To take it out of the trash, ${user}`;
  }
  const isKnown =
    !IsInPlace &&
    isOnReadyNode(all, copy) &&
    now - Date.parse(UpdatedAt) > report_ms_max &&
    !hasUnreportedVolumes(all.get('Node', NodeID));
  if (isKnown && !isCopyReported(all, copy, NodeID))
    return `${node} no longer has the data of ${name}. If a disk is missing there, bring it back. To give the data up: "shoal trash empty ${ID}"`;
  // A promotion stops only the tasks whose data is on record.
  const Directory = Volumes[0]!.Alias?.Directory;
  const writes = ({ Spec }: Service) =>
    unrecordedProjectMountsOf(Spec!).some(({ path }) => isPathWithin(path, Directory!));
  const writer =
    Directory &&
    [...view.tasksOfNode(NodeID)]
      .filter(isDesiredUp)
      .flatMap(({ ServiceID }) => view.get('Service', ServiceID) ?? [])
      .find(writes);
  return writer ? `${writer.Spec!.Name} uses ${name} on ${node}: stop that service first` : undefined;
}
