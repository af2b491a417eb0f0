import { volumePlacementOf } from '../../model/service/local-volumes.js';
import type { OperationInit, Task, Volume } from '../../model/types.js';
import { isDirectoryName } from '../../model/volume/aliases.js';
import { isNamedVolume, storageOf } from '../../model/volume/storage.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';
import { namedVolumesOf, volumeNamesByNode } from './task-volumes.js';

// Nodes say which volumes they have, but not which of two with one name has a replica's current data. That is known from the tasks that ran with them.
// The store has the latest tasks of each slot; when the last of them leaves it, a `VolumeLocation` takes their place.

/** What is known of a replica's copy of a volume, from one of its tasks or from a record. The one with the highest index counts. */
export interface ReplicaData {
  replica: Replica;
  /** As in the mount, where it may be a template. */
  source: string;
  /** '': given up. */
  nodeID: string;
  /** False if the volume on that node only mounts data that is elsewhere. */
  isLocal: boolean;
  index: number;
  task?: Task;
}

export function* recordedData(view: View): Iterable<ReplicaData> {
  for (const { ServiceName, Slot, Volume, NodeID, TaskIndex } of view.list('VolumeLocation')) {
    const data = { replica: { serviceName: ServiceName, slot: Slot }, source: Volume, nodeID: NodeID };
    const reported = volumeOfData(view, data)?.Description;
    yield { ...data, isLocal: !reported || storageOf(reported) === 'local', index: TaskIndex };
  }
  for (const task of view.list('Task')) if (hasRun(task)) yield* dataOfTask(view, task);
}

/** The data that the task has, or will have, unless its service ignores where that is. */
export function dataOfTask(view: View, task: Task): ReplicaData[] {
  if (!task.Spec?.ContainerSpec?.Mounts.some(isNamedVolume) || task.NodeID === '' || task.TargetNodeID !== '')
    return [];
  const labels = view.get('Service', task.ServiceID)?.Spec?.Labels ?? task.ServiceLabels;
  if (volumePlacementOf(labels) === 'ignore') return [];
  const replica = { serviceName: task.ServiceName, slot: task.Slot };
  return namedVolumesOf(view, task).map(({ source, storage }) => ({
    replica,
    source,
    nodeID: task.NodeID,
    isLocal: storage === 'local',
    index: task.CreatedIndex,
    task,
  }));
}

/** The task that tells of the data. A directory is known only from its record, so it has the one that runs in its slot, if any. */
export function taskOfData(view: View, { task, source, replica, nodeID }: ReplicaData): Task | undefined {
  if (task || !isDirectoryName(source)) return task;
  return [...view.tasksOfService(view.byName('Service', replica.serviceName)?.ID ?? '')].find(
    ({ Slot, NodeID, Status }) => Slot === replica.slot && NodeID === nodeID && Status?.State === 'running',
  );
}

/** A task of a job may end before anything is reported of its start. */
export function hasRun({ Status }: Task): boolean {
  return Boolean(Status?.RunningAt) || Status?.State === 'complete';
}

/** The volume that has the data, if its node has reported it. */
export function volumeOfData(
  view: View,
  { replica, source, nodeID }: Pick<ReplicaData, 'replica' | 'source' | 'nodeID'>,
): Volume | undefined {
  return view.volumeOn(nodeID, volumeNamesByNode(view, source, replica)(nodeID));
}

/** The reported volumes that have the current data of a replica, or this part of it. */
export function volumesWithCurrentData(
  view: View,
  data: Iterable<ReplicaData> = currentData(view).values(),
): Set<Volume> {
  return new Set([...data].flatMap((one) => volumeOfData(view, one) ?? []));
}

export function volumeLocationID(source: string, { serviceName, slot }: Replica): string {
  return `${source}/${serviceName}.${slot}`;
}

/** The current data of each replica, by `volumeLocationID`. */
export function currentData(view: View): ReadonlyMap<string, ReplicaData> {
  const newest = new Map<string, ReplicaData>();
  for (const data of recordedData(view)) {
    const id = volumeLocationID(data.source, data.replica);
    if (data.index > (newest.get(id)?.index ?? -1)) newest.set(id, data);
  }
  return newest;
}

/** By id of a task that is removed from the store: the operations that record where its volumes are, unless a later task of the slot still tells. */
export function recordLocations(view: View, removed: Iterable<Task>): Map<string, OperationInit[]> {
  const newest = new Map<string, ReplicaData>();
  const removedIDs = new Set<string>();
  const services = new Set<string>();
  const take = (task: Task) => {
    for (const data of hasRun(task) ? dataOfTask(view, task) : []) {
      const id = volumeLocationID(data.source, data.replica);
      if (data.index >= (newest.get(id)?.index ?? 0)) newest.set(id, data);
    }
  };
  for (const task of removed) {
    if (!task.Spec?.ContainerSpec?.Mounts.some(isNamedVolume)) continue;
    removedIDs.add(task.ID);
    services.add(task.ServiceID);
    take(task);
  }
  const operations = new Map<string, OperationInit[]>();
  if (newest.size === 0) return operations;
  for (const id of services) for (const task of view.tasksOfService(id)) if (!removedIDs.has(task.ID)) take(task);
  for (const [id, data] of newest) {
    const taskID = data.task!.ID;
    const isKnown = (view.get('VolumeLocation', id)?.TaskIndex ?? 0) >= data.index;
    if (!removedIDs.has(taskID) || !data.isLocal || isKnown || view.get('Node', data.nodeID) === undefined) continue;
    operations.getOrInsert(taskID, []).push(writeLocation(view, data));
  }
  return operations;
}

export function writeLocation(view: View, { replica, source, nodeID, index }: ReplicaData): OperationInit {
  const ID = volumeLocationID(source, replica);
  const before = view.get('VolumeLocation', ID);
  const VolumeLocation = {
    ID,
    Volume: source,
    ServiceName: replica.serviceName,
    Slot: replica.slot,
    NodeID: nodeID,
    TaskIndex: index,
    ...(before?.IsKept && nodeID !== '' && { IsKept: true }),
    ...(before?.Contents && nodeID !== '' && { Contents: before.Contents }),
  };
  if (before === undefined) return { Action: 'create', VolumeLocation };
  return { Action: 'update', ExpectedVersion: before.Version?.Index ?? 0, VolumeLocation };
}
