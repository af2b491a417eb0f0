import { isTakingOver } from '../../../manager/reconcile/placement/compose-takeover.js';
import { isPaused, isUpdating } from '../../../manager/reconcile/policy.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay, copyInPlaceOn, replicaOf } from '../../../manager/volumes/changes.js';
import { hasOtherMountAt, tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { backupsOfVolume, copiesOfVolume, mustNotStartEmpty } from '../../../manager/volumes/lost-data.js';
import { hasRun, writeLocation } from '../../../manager/volumes/replica-data.js';
import { leavesDataIn } from '../../../manager/volumes/reported-volumes.js';
import { isStandby, lastStateOf, standbysIn } from '../../../manager/volumes/standby.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { keptOfSeries, trashExpiryOf } from '../../../model/trash.js';
import type {
  KeptContents,
  OperationInit,
  RetiredVolumeInit,
  Service,
  Task,
  Volume,
  VolumeCopy,
  VolumeCopyInit,
  VolumeLocation,
} from '../../../model/types.js';
import { parseAnonymousName } from '../../../model/volume/aliases.js';
import { keepsItsName, volumeNamesOf } from '../../../model/volume/copies.js';
import { historyOf } from '../../../model/volume/generations.js';
import { isReplaceable, isUnpinnedTarget, mountedKeptVolumes, suitsImage } from '../../../model/volume/kept-volumes.js';
import { isSameDriver } from '../../../model/volume/requests.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { mayRun } from '../changes/group.js';
import { awaitsNextTask, isOnReadyNode, removeCopy } from '../changes/old-copies.js';
import { removeWork, workIDOf } from '../changes/progress.js';
import { mayLeaveBehind, stopBeforeLeaving } from './empty-volumes.js';
import { MountIndex } from './mount-index.js';
import { engineNameOf, implicitLocations, type MountPlan, volumeAt } from './track-mounts.js';
import { latestTasksOf } from './writable-mounts.js';

// Shoal deletes the data of an anonymous volume only as a copy in the trash that has expired.

/** The next changes that turn the kept volumes which no task gets any more into old copies. */
export function retireVolumes(planning: MountPlan): OperationInit[] {
  const { view } = planning;
  const index = new MountIndex(view);
  const changing = new Set(changesUnderWay(view).flatMap(volumeNamesOf));
  const held = [...view.list('VolumeCopy')].filter(
    ({ Retired, Volumes }) => Retired?.IsHeld || (Retired && Volumes.some(keepsItsName)),
  );
  // Nodes may share a plugin's data, so a name that is taken on one is taken on all.
  const taken = new Set([...changing, ...held.filter((copy) => hasSuccessor(view, copy)).flatMap(volumeNamesOf)]);
  const ended = held.flatMap((copy) => tendHold(index, copy, taken, planning.now));
  if (ended.length > 0) return ended;
  return implicitLocations(view).flatMap((location) => {
    const { ServiceName, IsKept, Contents, NodeID } = location;
    const [volume, service] = [IsKept && volumeAt(view, location), view.byName('Service', ServiceName)];
    if (!volume || volume.IsMissing || !view.get('Node', NodeID) || changing.has(nameOfVolume(volume))) return [];
    if (copyInPlaceOn(view, NodeID, nameOfVolume(volume))?.Retired) return [];
    if (isTakingOver(view.get('ComposeTakeover', volume.Owner?.Stack ?? ''))) return []; // it may go back to Compose
    const isOver = service
      ? Contents && (isReplaced(index, service, location, volume) || mayLeaveBehind(index, service, location))
      : isDeletedWithService(location, volume);
    if (!isOver) return service ? stopBeforeLeaving(index, service, location) : [];
    if (index.isMountedByName(engineNameOf(volume))) return releaseLocation(view, location);
    const mayHaveData =
      !isReplaceable(Contents?.Kind) ||
      (Contents?.Kind === 'empty' && view.get('Node', NodeID)!.Status?.State === 'down');
    const IsUnexpected = mayHaveData && wouldKeep(service, parseAnonymousName(location.Volume)?.target ?? '', Contents);
    const copy = newCopy(planning, volume, { ServiceName, IsHeld: !service, IsUnexpected });
    // The volume is written in either case, so that a simultaneous removal of it conflicts.
    return service
      ? [copy, releaseLocation(view, location), giveUp(volume), ...retireCopies(planning, IsUnexpected ? [] : [volume])]
      : [copy, updateIfUnchanged('Volume', volume)];
  });
}

/** Whether the service's next task is meant to get such a volume. Any other loss was named when the service was changed. */
export function wouldKeep(service: Service | undefined, target: string, contents?: KeptContents | null): boolean {
  if (!service || !tracksData(service) || isUnpinnedTarget(service.Spec, target)) return false;
  const spec = service.Spec!.TaskTemplate;
  return !hasOtherMountAt(spec, target) && (!contents || suitsImage(contents, spec));
}

/** The real volume that a move or restore has filled stays like a named one until its contents are on record. */
export const isDeletedWithService = ({ IsKept, Contents }: VolumeLocation, volume: Volume): boolean =>
  Boolean(IsKept && (Contents || volume.Description?.Alias?.Volume));

/** Whether the replica has run without the volume, and no rollback is to get it back. */
function isReplaced(index: MountIndex, service: Service, location: VolumeLocation, volume: Volume): boolean {
  const { Spec, PreviousSpec, UpdateStatus } = service;
  if (isUpdating(UpdateStatus) || isPaused(UpdateStatus)) return false;
  const { target } = parseAnonymousName(location.Volume)!;
  const isCovered = hasOtherMountAt(Spec?.TaskTemplate, target);
  if (isCovered && PreviousSpec && !hasOtherMountAt(PreviousSpec.TaskTemplate, target)) return false;
  const tasks = [location.Slot, 0].flatMap((slot) => index.tasksOfSlot(service, slot));
  const hasIt = (task: Task) =>
    task.CreatedIndex <= location.TaskIndex || mountedKeptVolumes(task).some(({ Target }) => Target === target);
  if (volume.IsGivenUp || tasks.some((task) => mayRun(task) && hasIt(task))) return false;
  const latest = tasks.filter(hasRun).sort((a, b) => b.CreatedIndex - a.CreatedIndex)[0];
  return latest !== undefined && !hasIt(latest);
}

/** Whether somebody has deleted a volume that keeps its name, and has created another under that name. */
function hasSuccessor(view: View, { NodeID, Volumes: [removed], Histories }: VolumeCopy): boolean {
  const volume = keepsItsName(removed!) && view.volumeOn(NodeID, removed!.Name);
  if (!volume) return false;
  return !isSameDriver(volume.Description!, removed!) || historyOf(volume) !== Histories[removed!.Name];
}

/** A volume that is used again stops being a copy. One that is discarded is handed to its node for removal. */
function tendHold(index: MountIndex, copy: VolumeCopy, taken: ReadonlySet<string>, now: number): OperationInit[] {
  const { view } = index;
  const [Retired, [name = '']] = [copy.Retired!, volumeNamesOf(copy)];
  const volume = view.volumeOn(copy.NodeID, name);
  const isBack = !Retired.TaskIndex && !copy.IsDiscarded && view.byName('Service', Retired.ServiceName);
  const isTaken = Retired.TaskIndex > 0 && usersOfLeftover(view, copy.NodeID, name).some(hasRun);
  const works = (['set-aside', 'remove'] as const).flatMap((one) => view.get('VolumeWork', workIDOf(copy, one)) ?? []);
  if (isBack || isTaken || taken.has(name) || index.isMountedByName(volume ? engineNameOf(volume) : name))
    return [removeCopy(copy), ...works.map(removeWork)];
  if (!copy.IsDiscarded) {
    // Its seven days begin when no task is to get it any more.
    const ExpiresAt = awaitsNextTask(view, copy) ? '' : copy.ExpiresAt || trashExpiryOf(new Date(now).toISOString());
    return ExpiresAt === copy.ExpiresAt ? [] : [updateIfUnchanged('VolumeCopy', { ...copy, ExpiresAt })];
  }
  if (!copy.IsInPlace) return [];
  // One that keeps its name is removed without being set aside, even if that has been ordered.
  const IsInPlace = !copy.Volumes.some(keepsItsName);
  const released = updateIfUnchanged('VolumeCopy', { ...copy, IsInPlace, Retired: { ...Retired, IsHeld: false } });
  const location = volume && implicitLocations(view).find((one) => volumeAt(view, one) === volume);
  if (!volume || !location) return [released, ...works.map(removeWork)];
  // If its service is deployed again, it waits for a restore.
  if (backupsOfVolume(view, copy.NodeID, name).length > 0 && mustNotStartEmpty(view, volume))
    return [released, updateIfUnchanged('Volume', { ...volume, IsMissing: true })];
  const earlier = retireCopies({ view, now: Date.parse(copy.StateAt) }, [volume]);
  return [released, releaseLocation(view, location), giveUp(volume), ...earlier];
}

/** The tasks that run with an anonymous volume that is not kept, or are about to. */
export function usersOfLeftover(view: View, nodeID: string, name: string): Task[] {
  const reportedID = view.volumeOn(nodeID, name)?.Description?.Anonymous?.TaskID;
  return [...view.tasksOfNode(nodeID)]
    .filter(({ ID, KeptVolumes }) => ID === reportedID || KeptVolumes?.Mounts.some(({ Source }) => Source === name))
    .filter((task) => isDesiredUp(task) && mayRun(task) && view.get('Service', task.ServiceID));
}

/** Holds the data that an ended task has left in a volume that was not kept: that of a job or a global service, or one that was written too late to notice. */
export function retireLeftovers(planning: MountPlan): OperationInit[] {
  const { view } = planning;
  const index = new MountIndex(view);
  const volumes = [...view.list('Volume')];
  const aliased = new Set(volumes.map(({ Description }) => Description?.Alias?.Volume));
  const held = new Set(
    [...view.list('VolumeCopy')].flatMap(({ Volumes }) => Volumes.map(({ Name, Alias }) => Alias?.Volume || Name)),
  );
  // After a takeover that was undone, its volumes belong to Compose again.
  for (const { Err, Containers } of view.list('ComposeTakeover'))
    if (Err !== '') for (const mount of Containers.flatMap(({ Data }) => Data)) aliased.add(mount.split(':')[0]);
  for (const volume of volumes) {
    const [name, mount] = [nameOfVolume(volume), volume.Description?.Anonymous];
    const task = mount && !aliased.has(name) && view.get('Task', mount.TaskID);
    if (!task || !leavesDataIn(view, task, name) || index.isMountedByName(name)) continue;
    if (held.has(name) || usersOfLeftover(view, volume.NodeID, name).length > 0) continue;
    const { ServiceName, CreatedIndex: TaskIndex } = task;
    const service = view.get('Service', task.ServiceID);
    const isKeepable = service !== undefined && tracksData(service) && !task.JobIteration;
    if (isKeepable && latestTasksOf(view, service).get(task.Slot) === task) continue; // it may yet be kept
    const IsUnexpected = isKeepable && wouldKeep(service, mount.Target);
    const copy = newCopy(planning, volume, { ServiceName, TaskIndex, IsHeld: true, IsUnexpected });
    // Its node's report is then applied again, and may no longer have the volume.
    return [copy, updateIfUnchanged('Volume', volume), ...discardMiddleRuns(view, task, mount.Target, planning.now)];
  }
  return [];
}

/** Makes room for what the task leaves at `target`, if it is a run of a job that repeats by itself. */
function discardMiddleRuns(view: View, task: Task, target: string, now: number): OperationInit[] {
  const service = view.get('Service', task.ServiceID);
  if (!service || !task.JobIteration || !(service.ScheduleStatus || task.Status?.State === 'failed')) return [];
  const earlier = [...view.list('VolumeCopy')].filter(
    ({ Retired, IsDiscarded, NodeID, Volumes }) =>
      Retired?.ServiceName === task.ServiceName &&
      !IsDiscarded &&
      NodeID === task.NodeID &&
      Volumes[0]!.Anonymous?.Target === target &&
      Retired.TaskIndex > service.SpecVersion,
  );
  const kept = keptOfSeries([...earlier, undefined], (copy) => (copy ? Date.parse(copy.StateAt) : now));
  return earlier.flatMap((copy) =>
    kept.includes(copy) ? [] : updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true }),
  );
}

/** The standby copies and old copies of removed data would otherwise stay for ever, as the last ones. */
export function retireCopies(
  { view, now }: Pick<MountPlan, 'view' | 'now'>,
  removed: readonly Volume[],
): OperationInit[] {
  const heirs = new Map<VolumeCopy, Volume>();
  for (const volume of removed.filter(({ IsGivenUp }) => !IsGivenUp)) {
    const [{ NodeID }, name] = [volume, nameOfVolume(volume)];
    const standbys = standbysIn(view).filter((one) => one.SourceNodeID === NodeID && volumeNamesOf(one).includes(name));
    for (const copy of [...copiesOfVolume(view, NodeID, name), ...standbys]) heirs.set(copy, volume);
  }
  return [...heirs].flatMap(([copy, heir]) => {
    const stays = (one: Volume | undefined) => one !== undefined && !one.IsGivenUp && !removed.includes(one);
    if (copy.Retired || volumeNamesOf(copy).some((name) => stays(view.volumeOn(heir.NodeID, name)))) return [];
    const isHeirAtHand = !heir.IsMissing && isOnReadyNode(view, heir);
    if (isStandby(copy) && isHeirAtHand) return updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true });
    return updateIfUnchanged('VolumeCopy', {
      ...copy,
      Purpose: 'replaced',
      SourceNodeID: '',
      HeirNodeID: heir.NodeID,
      StateAt: lastStateOf(copy),
      MayBeNewer: undefined,
      ExpiresAt: trashExpiryOf(new Date(now).toISOString()),
      Retired: { ServiceName: heir.Owner?.ServiceName },
    });
  });
}

export const newCopy = (planning: MountPlan, volume: Volume, Retired: RetiredVolumeInit): OperationInit => ({
  Action: 'create',
  VolumeCopy: retiredCopyOf(planning, volume, Retired),
});

/** The copy as which a volume goes to the trash. */
export function retiredCopyOf({ now, newID }: MountPlan, volume: Volume, Retired: RetiredVolumeInit): VolumeCopyInit {
  const [{ NodeID, Owner, Description }, StateAt] = [volume, new Date(now).toISOString()];
  const copy = { ID: newID(), NodeID, Stack: Owner?.Stack, Volumes: [Description!], StateAt, Retired };
  const Histories = { [nameOfVolume(volume)]: historyOf(volume) };
  return { ...copy, Histories, ExpiresAt: trashExpiryOf(StateAt), Purpose: 'replaced', IsInPlace: true };
}

export const giveUp = (volume: Volume): OperationInit => updateIfUnchanged('Volume', { ...volume, IsGivenUp: true });

/** It stays on record, so that the tasks which had the volume do not bring it back. */
const releaseLocation = (view: View, location: VolumeLocation) =>
  writeLocation(view, {
    replica: replicaOf(location),
    source: location.Volume,
    nodeID: '',
    isLocal: true,
    index: location.TaskIndex,
  });
