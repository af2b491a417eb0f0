import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay, copyInPlaceOn } from '../../../manager/volumes/changes.js';
import { unrecordedProjectMountsOf } from '../../../manager/volumes/host-directories.js';
import { hasOtherMountAt } from '../../../manager/volumes/implicit-mounts.js';
import { currentData, type ReplicaData, volumeOfData, writeLocation } from '../../../manager/volumes/replica-data.js';
import { namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { removeVolume } from '../../../manager/volumes/volume-operations.js';
import { complete } from '../../../model/encoding/codec.js';
import { previousLevel, supportedLevelOf } from '../../../model/feature-level.js';
import { nodesSatisfying } from '../../../model/node/constraints.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { OperationInit, Task, Volume } from '../../../model/types.js';
import { directoryVolumeName, isInStackDirectory, parseAnonymousName } from '../../../model/volume/aliases.js';
import { copyLabel, keepsItsName, volumeNamesOf } from '../../../model/volume/copies.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { projectPathOf } from '../../../model/volume/project-mounts.js';
import { isPlainVolume, nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { liveTasksOf, mayRun } from '../changes/group.js';
import { MountIndex } from '../mounts/mount-index.js';
import { giveUp, retireCopies, retiredCopyOf } from '../mounts/retire-volumes.js';
import type { MountPlan } from '../mounts/track-mounts.js';
import { wordsOf } from '../move-words.js';

// A removed volume becomes a copy, which its node sets aside as soon as it can. Until then no task with that name is placed there.

/** Stand-ins for the project directories that no record locates. Only the removed services in the trash tell of them. */
export function unrecordedDirectoriesOf(view: View, Stack: string): Volume[] {
  const found: Volume[] = [];
  const mounts = [...view.list('TrashedObject')]
    .flatMap((one) => (one.Stack === Stack && one.Service?.Spec) || [])
    .flatMap((spec) => unrecordedProjectMountsOf(spec).map((mount) => ({ spec, ...mount })))
    .sort((a, b) => a.path.length - b.path.length);
  for (const { spec, path, target, upload } of mounts) {
    const Alias = {
      Directory: path,
      ProjectPath: projectPathOf(spec.Labels, target),
      IsFile: upload?.isFile || undefined,
    };
    const overlaps = ({ Description }: Volume, other = Description?.Alias?.Directory) =>
      other && (isPathWithin(other, path) || isPathWithin(path, other));
    for (const { ID: NodeID, CreatedAt } of nodesSatisfying(view.list('Node'), spec.TaskTemplate)) {
      if ([...view.volumesOfNode(NodeID), ...found].some((one) => one.NodeID === NodeID && overlaps(one))) continue;
      const Description = { Name: directoryVolumeName(path), Driver: 'local', Alias };
      found.push(complete('Volume', { NodeID, CreatedAt, Description, Owner: { Stack, ServiceName: spec.Name } }));
    }
  }
  return found;
}

const dataIn = (view: View, volume: Volume): ReplicaData[] =>
  [...currentData(view).values()].filter((data) => volumeOfData(view, data) === volume);

/** Why the volume cannot be removed. It completes a sentence that begins with the volume. */
export function removalObstacle(view: View, volume: Volume): string | undefined {
  const { Name, Labels, Alias, Anonymous } = volume.Description!;
  if (Labels[copyLabel]) return `is part of a copy. To delete that: shoal volume discard ${Labels[copyLabel]}`;
  if (Anonymous) return 'is an anonymous volume that is removed with its container';
  if (!isPlainVolume(volume.Description!) && supportedLevelOf(view.get('Node', volume.NodeID) ?? {}) === previousLevel)
    return 'is on a node that must be upgraded first';
  if (Alias?.Directory && !isInStackDirectory(Alias)) return 'is a path of the host that Shoal did not create';
  const change = changesUnderWay(view).find(
    (one) => [one.FromNodeID, one.ToNodeID].includes(volume.NodeID) && volumeNamesOf(one).includes(Name),
  );
  if (change) return `is in use by a ${wordsOf(change).noun}`;
  const keeper = keepsItsName(volume.Description!) ? new MountIndex(view).serviceMounting(Name) : undefined;
  const user = usersOf(view, volume)[0]?.ServiceName ?? keeper;
  return user && `is in use by the service ${user}: remove that service or its mount first`;
}

/** The tasks that are to run with the volume, including those that wait for its node. */
function usersOf(view: View, volume: Volume): Task[] {
  const { Name, Alias } = volume.Description!;
  const target = parseAnonymousName(Name)?.target;
  const mountsIt = (task: Task) =>
    Alias?.Directory
      ? hostMountsOf(task.Spec).some(({ path }) => isPathWithin(path, Alias.Directory))
      : namedVolumesOf(view, task).some(({ mount }) => mount.Source === Name) ||
        Boolean(task.KeptVolumes?.Mounts.some(({ Source }) => Source === (Alias?.Volume || Name)));
  const ofReplicas = dataIn(view, volume)
    .flatMap(({ replica }) => liveTasksOf(view, { ServiceName: replica.serviceName, Slot: replica.slot, Sources: [] }))
    .filter((task) => (target ? !hasOtherMountAt(task.Spec, target) : mountsIt({ ...task, NodeID: volume.NodeID })));
  return [...[...view.tasksOfNode(volume.NodeID)].filter(mountsIt), ...ofReplicas].filter(
    (task) => isDesiredUp(task) && mayRun(task) && view.get('Service', task.ServiceID),
  );
}

/** `sizeOf`: in bytes; 0 if it is not known. `copyIDs`: of the copies that the volumes become. */
export function planRemoval(
  planning: MountPlan,
  volumes: readonly Volume[],
  sizeOf: (volume: Volume) => number,
): { operations: OperationInit[]; copyIDs: Map<Volume, string> } {
  const { view } = planning;
  const [operations, copyIDs] = [retireCopies(planning, volumes), new Map<Volume, string>()];
  for (const volume of volumes) {
    const IsHeld = keepsItsName(volume.Description!) && !volume.IsMissing;
    // The index is above that of every task so far, so no task that has yet to end brings the location back.
    for (const data of IsHeld ? [] : dataIn(view, volume))
      operations.push(writeLocation(view, { ...data, nodeID: '', index: view.index }));
    if (!IsHeld && view.get('Volume', volume.ID))
      operations.push(volume.IsMissing ? removeVolume(volume) : giveUp(volume));
    if (volume.IsMissing) continue;
    const hold = IsHeld && { IsHeld, TaskIndex: view.index };
    const copy = {
      ...retiredCopyOf(planning, volume, { ServiceName: volume.Owner?.ServiceName, ...hold }),
      Size: sizeOf(volume),
    };
    const known = copyInPlaceOn(view, volume.NodeID, nameOfVolume(volume));
    copyIDs.set(volume, known?.ID ?? copy.ID!);
    if (known === undefined) operations.push({ Action: 'create', VolumeCopy: copy });
    // A held volume would go to the next service of its name.
    else if (known.Retired?.IsHeld)
      operations.push(updateIfUnchanged('VolumeCopy', { ...known, ...copy, ID: known.ID }));
  }
  return { operations, copyIDs };
}
