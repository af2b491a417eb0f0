import type { RequestContext } from '../../../api/http/request-context.js';
import type { TrashPlan, TrashSource } from '../../../api/objects/trash-source.js';
import { complete } from '../../../model/encoding/codec.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import { featureLevelOf, newestLevel } from '../../../model/feature-level.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { Runtime } from '../../../model/runtime.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import { slotName } from '../../../model/task/task-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { joinedNames } from '../../../model/text.js';
import type { VolumeCopy, VolumeDescription } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { type SavedFiles, savedFilesOf } from '../../../model/volume/saved-files.js';
import { type View, wholeView } from '../../../store/view.js';
import { planReplacementWithinStacks } from '../api/move-rights.js';
import { requireNoOldWriter } from '../api/promotions.js';
import { planRestore } from '../changes/plan-replacement.js';
import { creationOfChange } from '../changes/steps.js';
import { stableNameOf, writableMountsOf } from '../mounts/writable-mounts.js';

const isOfContainer = (view: View, id: string) => savedFilesOf(wholeView(view).get('VolumeCopy', id)!) !== undefined;

/** The files of containers are copies, which expire and are deleted like the others. They are restored in another way, and never as companions. */
export const withContainerFiles = (copies: TrashSource): TrashSource => ({
  ...copies,
  list: (view) => copies.list(view).map((one) => (isOfContainer(view, one.ID) ? { ...one, Kind: 'container' } : one)),
  planRestore: (api, context, view, entries) =>
    entries[0]!.Kind === 'container'
      ? planRestoreOfFiles(api, context, view, wholeView(view).get('VolumeCopy', entries[0]!.ID)!)
      : copies.planRestore(api, context, view, entries),
});

/** A volume, and the directory of the saved files that it gets. */
type Target = { volume: VolumeDescription; directory: string };

/**
 * Restores a container's files like a backup: into the mounts that its replica now has where they were, or else into a new volume. The entry stays,
 * since other files may belong elsewhere.
 */
function planRestoreOfFiles(
  { clock, random }: Pick<Runtime, 'clock' | 'random'>,
  { caller }: RequestContext,
  view: View,
  copy: VolumeCopy,
): TrashPlan {
  const [all, saved] = [wholeView(view), savedFilesOf(copy)!];
  if (featureLevelOf(all.cluster()) < newestLevel)
    throw new ShoalError('failed-precondition', "upgrade all managers before you restore a container's files");
  const planInto = (targets: readonly Target[], fromID: string, warnings: string[]): TrashPlan => {
    const Volumes = targets.map(({ volume }) => volume);
    const restore = complete('RestoreOrder', { SnapshotID: copy.ID, Sources: targets.map((one) => one.directory) });
    const [from, to] = [all.get('Node', fromID), all.get('Node', copy.NodeID)];
    const request = { volumes: Volumes, stack: copy.Stack, from, to, restore, stateAt: copy.StateAt };
    const plan = () => planRestore(all, request, clock.now(), random);
    const change = planReplacementWithinStacks(caller, view, { Volumes }, plan, 'restore');
    requireNoOldWriter(all, change);
    if (!saved.isWhole)
      warnings.push('the files were not copied from a stopped container, so its last writes may be missing');
    return { operations: creationOfChange(view, change), warnings };
  };
  const { targets, nodeID } = mountsFor(all, copy, saved);
  let obstacle = `${copy.Retired!.ServiceName} has no volume where the files were. Mount one there and restore them again, to put them in place`;
  try {
    const replaced = targets.map(({ volume: { Name, Alias }, directory }) => {
      const name = Alias?.Directory || Name;
      return `${name} gets the files of ${directory}, and what it has now goes to the trash`;
    });
    if (targets.length > 0) return planInto(targets, nodeID, replaced);
  } catch (error) {
    if (codeOf(error) !== 'failed-precondition' || nodeID === copy.NodeID) throw error;
    obstacle = messageOf(error);
  }
  const Labels = copy.Stack ? { [stackLabel]: copy.Stack } : {};
  const volume = complete('VolumeDescription', { Name: saved.name, Driver: 'local', Labels });
  const tops = joinedNames(saved.directories.slice(0, 5), 'and') || '/';
  const where = `the files of ${tops} go into the volume ${saved.name} on ${nodeNameByID(view, copy.NodeID)}, with their whole paths`;
  const earlier = [...all.volumesNamed(saved.name)].find(({ IsGivenUp }) => !IsGivenUp);
  return planInto([{ volume, directory: '/' }], earlier?.NodeID ?? '', [obstacle, where]);
}

function mountsFor(view: View, { Stack }: VolumeCopy, { name, directories }: SavedFiles) {
  const task = [...view.list('Task')]
    .filter((one) => `${one.ServiceName}.${slotName(one)}.files` === name && !one.OneOff && isDesiredUp(one))
    .findLast(({ ServiceLabels }) => (ServiceLabels[stackLabel] ?? '') === Stack);
  const targets = (task ? writableMountsOf(view, task) : []).flatMap((mount): Target | [] => {
    const { kind, source, target } = mount;
    const names = { anonymous: stableNameOf(task!, mount), directory: directoryVolumeName(source) };
    const volume = view.volumeOn(task!.NodeID, kind in names ? names[kind as keyof typeof names] : source)?.Description;
    return volume && kind !== 'driver' && directories.includes(target) ? { volume, directory: target } : [];
  });
  return { targets, nodeID: task?.NodeID ?? '' };
}
