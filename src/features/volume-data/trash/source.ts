import type { TrashPlan, TrashSource } from '../../../api/objects/trash-source.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { TrashEntry, VolumeCopy, VolumeDescription } from '../../../model/types.js';
import { isOldCopy, isRemovedVolume, volumeNamesOf } from '../../../model/volume/copies.js';
import { type View, wholeView } from '../../../store/view.js';
import { isOfLostVolume, useOfCopy, warningsOfDiscard } from '../api/copies.js';
import { describeMove } from '../api/describe-move.js';
import { planReplacementWithinStacks } from '../api/move-rights.js';
import { requireNoOldWriter } from '../api/promotions.js';
import { mayBeTheLast } from '../changes/old-copies.js';
import { planPromotion } from '../changes/plan-replacement.js';
import { creationOfChange } from '../changes/steps.js';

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
    const changes = entries.map(({ ID }) => {
      const copy = wholeView(view).get('VolumeCopy', ID)!;
      if (copy.Retired?.IsHeld) throw heldError(view, copy);
      return planReplacementWithinStacks(context.caller, view, copy, (all) =>
        planPromotion(all, { copy }, api.clock.now(), api.random),
      );
    });
    for (const change of changes) requireNoOldWriter(wholeView(view), change);
    return {
      operations: changes.flatMap((change) => creationOfChange(view, change)),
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
      const loss = `it may be all that is left of data in use. To delete it anyway: shoal volume discard --force ${copy.ID}`;
      const obstacle = useOfCopy(all, copy) ?? (isOfLostVolume(all, copy) ? loss : undefined);
      if (obstacle) plan.kept.push(entry);
      else plan.operations.push(updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true }));
      plan.warnings.push(
        ...(obstacle ? [`${entry.Name} on ${entry.Node} stays: ${obstacle}`] : warningsOfDiscard(view, copy)),
      );
    }
    return plan;
  },
};

function heldError(view: View, { NodeID, Retired, Volumes }: VolumeCopy): ShoalError {
  const { Name } = Volumes[0]!;
  const user = Retired!.TaskIndex
    ? 'mount it by that name in a service'
    : `restore or deploy the service ${Retired!.ServiceName}`;
  return new ShoalError(
    'failed-precondition',
    `the anonymous volume ${Name} is still in place on ${nodeNameByID(view, NodeID)}. To take it out of the trash, ${user}`,
  );
}
