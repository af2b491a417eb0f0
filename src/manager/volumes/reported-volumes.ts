import { isDeepStrictEqual } from 'node:util';
import { volumePlacementOf } from '../../model/service/local-volumes.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { isDesiredUp, isFinal } from '../../model/task/task-states.js';
import type { OperationInit, Task, Volume, VolumeDescription, VolumeOwner, VolumeReport } from '../../model/types.js';
import { copyLabel, volumeNamesOf } from '../../model/volume/copies.js';
import { generationIn } from '../../model/volume/generations.js';
import { nameOfVolume, storageOf } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { changesUnderWay, copyInPlaceOn, replicaOf } from './changes.js';
import { followGenerations } from './follow-generations.js';
import { mustNotStartEmpty, waitsOnLoss } from './lost-data.js';
import {
  currentData,
  hasRun,
  volumeLocationID,
  volumeOfData,
  volumesWithCurrentData,
  writeLocation,
} from './replica-data.js';
import { contentsOfVolume, dataMountsOf } from './service-data.js';
import { namedVolumesOf, volumeNamesByNode } from './task-volumes.js';
import { removeVolume } from './volume-operations.js';

/** The next operations that make the store agree with a node's report; none if it does. */
export function applyVolumeReport(
  view: View,
  NodeID: string,
  report: VolumeReport,
  newID: () => string,
): OperationInit[] {
  const Volumes = report.Volumes.filter((volume) => generationIn(volume) === undefined);
  const operations = [
    ...requestCheckOfCopies(view, NodeID, report),
    ...recordVolumes(view, NodeID, { ...report, Volumes }, newID),
  ];
  return operations.length > 0 ? operations : followGenerations(view, NodeID, report, newID);
}

/** A machine that joins with copies, as after `node rm` or a restore of the managers, may have the last one. Only those on record are protected. */
function requestCheckOfCopies(view: View, nodeID: string, { Volumes }: VolumeReport): OperationInit[] {
  const [node, [recorded]] = [view.get('Node', nodeID), view.volumesOfNode(nodeID)];
  if (node === undefined || node.VolumeCheck || recorded !== undefined || !waitsOnLoss(view)) return [];
  const hasUnknown = Volumes.some(({ Labels }) => Labels[copyLabel] && !view.get('VolumeCopy', Labels[copyLabel]));
  return hasUnknown ? [updateIfUnchanged('Node', { ...node, VolumeCheck: 'optional' })] : [];
}

function recordVolumes(view: View, NodeID: string, report: VolumeReport, newID: () => string): OperationInit[] {
  const operations = operationsOnAbsent(view, NodeID, report);
  if (report.Volumes.length === 0) return operations;
  const users = usersOn(view, NodeID);
  for (const Description of report.Volumes) {
    const known = view.volumeOn(NodeID, Description.Name);
    if (Description.Alias || (known?.Description?.Alias && !known.IsMissing)) continue; // aliases are the leader's
    const task = view.get('Task', Description.Anonymous?.TaskID ?? '');
    const user = task?.NodeID === NodeID ? userOf(view, task) : users.get(Description.Name);
    const Owner = ownerOf(Description, known?.Owner, user?.owner);
    // Managers that are restored to a time before `--start-empty` must not go back to what was given up.
    const isNewData = user?.hasGivenUp && (known === undefined || (known.IsGivenUp && user.isRunning));
    const generation = isNewData && waitsOnLoss(view) && { Generation: view.index };
    if (known === undefined) {
      const IsUnwritten = user !== undefined && !user.hasRun && Description.Anonymous === null;
      const heir = user === undefined ? heirOf(view, NodeID, Description) : undefined;
      const outdated = heir && { SupersededBy: heir.Generation, IsGivenUp: true };
      operations.push({
        Action: 'create',
        Volume: { ID: newID(), NodeID, Description, Owner, IsUnwritten, ...generation, ...outdated },
      });
      continue;
    }
    const [IsGivenUp, IsUnwritten] = [known.IsGivenUp && !user?.isRunning, known.IsUnwritten && !user?.hasRun];
    const volume = { ...known, Description, Owner, IsMissing: false, IsGivenUp, IsUnwritten, ...generation };
    if (known.IsMissing) volume.HasReappeared = true;
    else if (known.HasReappeared && user?.isRunning) volume.HasReappeared = false;
    if (!isDeepStrictEqual(volume, known)) operations.push(updateIfUnchanged('Volume', volume));
  }
  return operations;
}

/** The volume that has replaced this one while its machine was lost, if that has now joined as another node. The node then sets the outdated one aside. */
function heirOf(view: View, nodeID: string, volume: VolumeDescription): Volume | undefined {
  const hostname = view.get('Node', nodeID)?.Description?.Hostname ?? '';
  const heir = [...view.volumesNamed(volume.Name)].find(
    ({ LostHosts, IsGivenUp }) => !IsGivenUp && !LostHosts[nodeID] && Object.values(LostHosts).includes(hostname),
  );
  if (heir === undefined || storageOf(volume) !== 'local') return undefined;
  const isArriving = changesUnderWay(view).some(
    (change) => change.ToNodeID === nodeID && volumeNamesOf(change).includes(volume.Name),
  );
  return isArriving ? undefined : heir;
}

/** A volume that somebody removed frees its replicas to start anywhere, unless it can be recovered. One with data that has disappeared otherwise is kept, as missing. */
function operationsOnAbsent(view: View, nodeID: string, report: VolumeReport): OperationInit[] {
  const present = new Set(report.Volumes.map(({ Name }) => Name));
  // A former node of the data has copies on record too.
  const isAwaited = (volume: Volume | undefined) =>
    volume !== undefined && mustNotStartEmpty(view, volume) && volumesWithCurrentData(view).has(volume);
  const removedNames = new Set(report.Removed.filter((name) => !isAwaited(view.volumeOn(nodeID, name))));
  const removed = new Set<Volume | undefined>();
  const operations: OperationInit[] = [];
  for (const volume of view.volumesOfNode(nodeID)) {
    const name = nameOfVolume(volume);
    if (present.has(name) || volume.Description?.Alias) continue;
    // Nodes report it only while it has a container, which a prune may remove before the volume is in the trash.
    if (hasUnlocatedData(view, volume) && !copyInPlaceOn(view, nodeID, name)) continue;
    // The node itself removes a volume after a move, which restored managers may not know of.
    const mayHaveMoved = volume.IsUnconfirmed && (volume.IsMissing || view.get('Node', nodeID)?.VolumeCheck);
    if (removedNames.has(name) && !mayHaveMoved) removed.add(volume);
    if (removed.has(volume) || !hadData(volume)) operations.push(removeVolume(volume));
    else if (!volume.IsMissing && !report.IsIncomplete)
      operations.push(updateIfUnchanged('Volume', { ...volume, IsMissing: true }));
  }
  if (removed.size === 0) return operations;
  const givenUp = [...currentData(view).values()].filter((data) => {
    const hasCreatedAgain = data.task !== undefined && !isFinal(data.task.Status?.State ?? '');
    return data.nodeID === nodeID && !hasCreatedAgain && removed.has(volumeOfData(view, data));
  });
  return [...givenUp.map((data) => writeLocation(view, { ...data, nodeID: '' })), ...operations];
}

/** Whether the task has written data to the anonymous volume that must outlast its container. */
export const leavesDataIn = (view: View, task: Task, name: string): boolean =>
  ['data', 'mixed'].includes(contentsOfVolume(view, task, name) ?? '') &&
  volumePlacementOf(view.get('Service', task.ServiceID)?.Spec?.Labels ?? task.ServiceLabels) !== 'ignore' &&
  dataMountsOf(view, task).some(({ kind, source }) => kind === 'anonymous' && source === name);

/** No location records the anonymous volume of a job or a global service: it goes to the trash when its task ends. */
export function hasUnlocatedData(view: View, volume: Volume): boolean {
  const task = view.get('Task', volume.Description?.Anonymous?.TaskID ?? '');
  if (!task || (task.Slot !== 0 && !task.JobIteration)) return false;
  return leavesDataIn(view, task, nameOfVolume(volume));
}

function hadData({ Description, Owner, IsGivenUp, IsUnwritten }: Volume): boolean {
  if (Description === null || Description.Anonymous !== null || IsGivenUp || IsUnwritten) return false;
  return Boolean(Owner?.ServiceName) && storageOf(Description) === 'local';
}

interface User {
  owner: VolumeOwner;
  hasRun: boolean;
  isRunning: boolean;
  /** The data that its replica had before. */
  hasGivenUp?: boolean;
}

function userOf(view: View, task: Task): User {
  return {
    owner: { Stack: task.ServiceLabels[stackLabel] ?? '', ServiceName: task.ServiceName, Slot: task.Slot },
    hasRun: hasRun(task),
    // The task of a removed service may not have been told to stop yet.
    isRunning:
      task.Status?.State === 'running' && isDesiredUp(task) && view.get('Service', task.ServiceID) !== undefined,
  };
}

/** By name of a volume on the node: the first replica that mounted it, and whether any task has run, or runs, with it. */
function usersOn(view: View, nodeID: string): ReadonlyMap<string, User> {
  const users = new Map<string, User>();
  for (const { Volume, ServiceName, Slot, NodeID } of view.list('VolumeLocation')) {
    if (NodeID !== nodeID) continue;
    const name = volumeNamesByNode(view, Volume, { serviceName: ServiceName, slot: Slot })(nodeID);
    const Stack = view.byName('Service', ServiceName)?.Spec?.Labels[stackLabel] ?? '';
    if (!users.has(name)) users.set(name, { owner: { Stack, ServiceName, Slot }, hasRun: true, isRunning: false });
  }
  for (const task of [...view.tasksOfNode(nodeID)].sort((a, b) => a.CreatedIndex - b.CreatedIndex)) {
    for (const { mount, source } of namedVolumesOf(view, task)) {
      const user = userOf(view, task);
      const first = users.get(mount.Source) ?? user;
      users.set(mount.Source, {
        ...first,
        hasGivenUp: view.get('VolumeLocation', volumeLocationID(source, replicaOf(task)))?.NodeID === '',
        hasRun: first.hasRun || user.hasRun,
        isRunning: first.isRunning || user.isRunning,
      });
    }
  }
  return users;
}

function ownerOf(
  { Labels }: VolumeDescription,
  known: VolumeOwner | null | undefined,
  user: VolumeOwner | undefined,
): VolumeOwner {
  const first = known?.ServiceName ? known : user;
  return {
    Stack: known?.Stack || Labels[stackLabel] || first?.Stack || '',
    ServiceName: first?.ServiceName ?? '',
    Slot: first?.Slot ?? 0,
  };
}
