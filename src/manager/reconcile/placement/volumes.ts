import { ShoalError } from '../../../model/errors.js';
import { isEnabled } from '../../../model/feature-level.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { localVolumesOf, volumePlacementOf } from '../../../model/service/local-volumes.js';
import type { Node, OperationInit, Service, Task, TaskSpec } from '../../../model/types.js';
import { isDesiredUp } from '../../../scheduler/nodes.js';
import { type Replica, VolumeLocations, type VolumeRequirements } from '../../../scheduler/volume-locations.js';
import type { View } from '../../../store/view.js';
import type { ReconcileContext } from '../context.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { mayStillRun } from '../slots/slot.js';
import { isTaskRunning } from '../slots/task-state.js';

// Where the data of a local volume lies is known from the tasks that ran with it. The store has the latest tasks of each slot; when the last of them
// leaves it, a `VolumeLocation` takes their place.

/** By name of a service: the volumes of others that share its namespaces, and so run where it does. */
export function volumesOfCompanions(view: View): ReadonlyMap<string, readonly string[]> {
  const volumes = new Map<string, readonly string[]>();
  for (const { Spec } of view.list('Service')) {
    const name = namespaceService(Spec?.TaskTemplate?.ContainerSpec?.OptionLabels ?? {});
    if (name === undefined || volumePlacementOf(Spec?.Labels ?? {}) === 'ignore') continue;
    volumes.set(name, [...(volumes.get(name) ?? []), ...localVolumesOf(Spec?.TaskTemplate ?? null)]);
  }
  return volumes;
}

/** The volumes that decide where tasks of the service go; undefined if none does. A global service has its own on each node. */
export function volumeRequirementsOf(
  { context, service, isGlobal }: ServiceReconciler,
  spec: TaskSpec,
  companions: ReadonlyMap<string, readonly string[]>,
): VolumeRequirements | undefined {
  const volumes = withCompanions(localVolumesOf(spec), companions.get(service.Spec?.Name ?? ''));
  if (volumes.length === 0 || isGlobal || !isEnabled('volume-locations', context.view.cluster())) return undefined;
  const placement = volumePlacementOf(service.Spec?.Labels ?? {});
  if (placement === 'ignore') return undefined;
  return { serviceName: service.Spec?.Name ?? '', volumes, sharesVolumes: placement === 'shared' };
}

function withCompanions(volumes: readonly string[], others: readonly string[] = []): readonly string[] {
  return others.length === 0 ? volumes : [...new Set([...volumes, ...others])];
}

/** Where the data of all local volumes lies. */
export function volumeLocationsOf({ view, plan, nodes }: ReconcileContext): VolumeLocations {
  const locations = new VolumeLocations();
  const rejoined = rejoinedNodes(view);
  for (const { replica, volume, nodeID: usedOn, index, task } of recordedData(view)) {
    const nodeID = rejoined.get(usedOn) ?? usedOn;
    const isInUse =
      task !== undefined && isTaskRunning(task) && plan.willBeDesiredUp(task) && nodes.isReachable(nodeID);
    locations.recordData(replica, volume, { nodeID, index, isInUse });
  }
  for (const task of view.list('Task')) {
    const volumes = keptVolumesOf(view, task);
    if (volumes.length > 0 && !hasRun(task) && mayStillRun(task, nodes))
      locations.recordPlaced({ serviceName: task.ServiceName, slot: task.Slot }, volumes, task.NodeID);
  }
  return locations;
}

/** By id of a node that is down: the node as which its machine has joined again, as after a restore. It has the volumes still. */
function rejoinedNodes(view: View): ReadonlyMap<string, string> {
  const machineOf = ({ Description, Status }: Node) => `${Description?.Hostname} ${Status?.Addr}`;
  const ready = new Map<string, string>();
  for (const node of view.list('Node')) if (node.Status?.State === 'ready') ready.set(machineOf(node), node.ID);
  const rejoined = new Map<string, string>();
  for (const node of view.list('Node')) {
    const successor = node.Status?.State === 'down' ? ready.get(machineOf(node)) : undefined;
    if (successor !== undefined) rejoined.set(node.ID, successor);
  }
  return rejoined;
}

/** What is known of a replica's copy of a volume, from one of its tasks or from a record. The one with the highest index counts. */
interface RecordedData {
  replica: Replica;
  volume: string;
  /** '': given up. */
  nodeID: string;
  index: number;
  task?: Task;
}

function* recordedData(view: View): Iterable<RecordedData> {
  for (const { ServiceName, Slot, Volume, NodeID, TaskIndex } of view.list('VolumeLocation'))
    yield { replica: { serviceName: ServiceName, slot: Slot }, volume: Volume, nodeID: NodeID, index: TaskIndex };
  for (const task of view.list('Task')) {
    if (!hasRun(task)) continue;
    const replica = { serviceName: task.ServiceName, slot: task.Slot };
    for (const volume of keptVolumesOf(view, task))
      yield { replica, volume, nodeID: task.NodeID, index: task.CreatedIndex, task };
  }
}

/** The task's volumes whose data is not to be lost; none before it has a node. */
function keptVolumesOf(view: View, task: Task): readonly string[] {
  const volumes = localVolumesOf(task.Spec);
  if (volumes.length === 0 || task.NodeID === '' || task.TargetNodeID !== '') return [];
  const labels = view.get('Service', task.ServiceID)?.Spec?.Labels ?? task.ServiceLabels;
  return volumePlacementOf(labels) === 'ignore' ? [] : volumes;
}

/** A task of a job may end before anything is reported of its start. */
function hasRun({ Status }: Task): boolean {
  return Boolean(Status?.RunningAt) || Status?.State === 'complete';
}

export function volumeLocationID(volume: string, { serviceName, slot }: Replica): string {
  return `${volume}/${serviceName}.${slot}`;
}

/** By id of a task that is removed from the store: the operations that record where its volumes are, unless a later task of the slot still tells. */
export function recordLocations(view: View, removed: Iterable<Task>): Map<string, OperationInit[]> {
  const newest = new Map<string, Task>();
  const removedIDs = new Set<string>();
  const services = new Set<string>();
  const take = (task: Task) => {
    for (const volume of hasRun(task) ? keptVolumesOf(view, task) : []) {
      const id = volumeLocationID(volume, { serviceName: task.ServiceName, slot: task.Slot });
      if (task.CreatedIndex >= (newest.get(id)?.CreatedIndex ?? 0)) newest.set(id, task);
    }
  };
  for (const task of removed) {
    if (localVolumesOf(task.Spec).length === 0) continue;
    removedIDs.add(task.ID);
    services.add(task.ServiceID);
    take(task);
  }
  const operations = new Map<string, OperationInit[]>();
  if (newest.size === 0 || !isEnabled('volume-locations', view.cluster())) return operations;
  for (const id of services) for (const task of view.tasksOfService(id)) if (!removedIDs.has(task.ID)) take(task);
  for (const [id, task] of newest) {
    const isKnown = (view.get('VolumeLocation', id)?.TaskIndex ?? 0) >= task.CreatedIndex;
    if (!removedIDs.has(task.ID) || isKnown || view.get('Node', task.NodeID) === undefined) continue;
    const replica = { serviceName: task.ServiceName, slot: task.Slot };
    const volume = id.slice(0, id.lastIndexOf('/'));
    const operation = writeLocation(view, { replica, volume, nodeID: task.NodeID, index: task.CreatedIndex });
    operations.set(task.ID, [...(operations.get(task.ID) ?? []), operation]);
  }
  return operations;
}

function writeLocation(view: View, { replica, volume, nodeID, index }: RecordedData): OperationInit {
  const ID = volumeLocationID(volume, replica);
  const before = view.get('VolumeLocation', ID);
  const VolumeLocation = {
    ID,
    Volume: volume,
    ServiceName: replica.serviceName,
    Slot: replica.slot,
    NodeID: nodeID,
    TaskIndex: index,
  };
  if (before === undefined) return { Action: 'create', VolumeLocation };
  return { Action: 'update', ExpectedVersion: before.Version?.Index ?? 0, VolumeLocation };
}

/** The current data of each replica, by `volumeLocationID`. */
function newestData(view: View): ReadonlyMap<string, RecordedData> {
  const newest = new Map<string, RecordedData>();
  for (const data of recordedData(view)) {
    const id = volumeLocationID(data.volume, data.replica);
    if (data.index > (newest.get(id)?.index ?? -1)) newest.set(id, data);
  }
  return newest;
}

/** The volumes with the current data of replicas that lies on the node, each with the names of their services. Global services have data on every node. */
export function volumesOfNode(view: View, nodeID: string): ReadonlyMap<string, readonly string[]> {
  const volumes = new Map<string, readonly string[]>();
  if (rejoinedNodes(view).has(nodeID)) return volumes;
  for (const { replica, volume, nodeID: usedOn } of newestData(view).values()) {
    if (usedOn !== nodeID || replica.slot === 0) continue;
    volumes.set(volume, [...new Set([...(volumes.get(volume) ?? []), replica.serviceName])].sort());
  }
  return volumes;
}

/**
 * Gives up the data that tasks of the service wait for, so that they start on any node with empty volumes. Other services that used the same data,
 * and have no task running with it, follow them. Throws `failed-precondition` if no task waits.
 */
export function giveUpVolumes(view: View, service: Service): OperationInit[] {
  const name = service.Spec?.Name ?? '';
  const waiting = [...view.tasksOfService(service.ID)].filter((task) => task.NodeID === '' && isDesiredUp(task));
  const companions = volumesOfCompanions(view).get(name);
  const newest = newestData(view);
  const isInUse = ({ task, nodeID }: RecordedData) =>
    task !== undefined &&
    isTaskRunning(task) &&
    isDesiredUp(task) &&
    view.get('Node', nodeID)?.Status?.State === 'ready';
  const givenUp = new Set<RecordedData>();
  for (const { Slot: slot, Spec } of waiting) {
    for (const volume of withCompanions(localVolumesOf(Spec), companions)) {
      const own = newest.get(volumeLocationID(volume, { serviceName: name, slot }));
      if (own?.nodeID) givenUp.add(own);
      for (const data of newest.values()) {
        const isSameCopy = data.volume === volume && (own?.nodeID ? data.nodeID === own.nodeID : data.nodeID !== '');
        if (isSameCopy && data.replica.serviceName !== name && !isInUse(data)) givenUp.add(data);
      }
    }
  }
  if (givenUp.size === 0 || !isEnabled('volume-locations', view.cluster()))
    throw new ShoalError('failed-precondition', `no task of ${name} waits for a volume`);
  return [...givenUp].map((data) => writeLocation(view, { ...data, nodeID: '' }));
}
