import { isStillMounted } from '../../../manager/volumes/lost-data.js';
import { currentData, dataOfTask, type ReplicaData } from '../../../manager/volumes/replica-data.js';
import { namedVolumesOf, volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { runsWithoutData } from '../../../model/task/one-off.js';
import { containerName } from '../../../model/task/task-names.js';
import { isDesiredUp, isFinal } from '../../../model/task/task-states.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { Lease, Task, VolumeChange, VolumeUse } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { unlistedPathNamed, usesPath } from '../backups/host-paths.js';
import { isUnmanagedDirectory } from '../mounts/aliased-volumes.js';
import { isCurrentTask } from '../mounts/writable-mounts.js';

/** Volumes of one node, and replicas, that can only move together. Both lists are sorted. */
export interface MovingGroup {
  names: string[];
  uses: VolumeUse[];
}

export const replicaName = ({ ServiceName, Slot }: Pick<Task, 'ServiceName' | 'Slot'>): string =>
  `${ServiceName}.${Slot}`;

export const mayRun = ({ Status }: Task): boolean => !isFinal(Status?.State ?? '');

/** The replicas that have data on the node, or are about to, with the name of its volume. Volumes that a replica had once, and that are gone, do not count. */
function dataOn(view: View, nodeID: string): (ReplicaData & { name: string })[] {
  const all = [...currentData(view).values()].filter((data) => data.isLocal && data.nodeID !== '');
  const keyOf = ({ replica }: ReplicaData) => `${replica.serviceName}.${replica.slot}`;
  const byReplica = Map.groupBy(all, keyOf);
  // A volume that a replica no longer mounts must not take it away from the data that it has on another node.
  const isLeftBehind = (data: ReplicaData) =>
    byReplica.get(keyOf(data))!.some((other) => other.nodeID !== nodeID && isStillMounted(view, other)) &&
    !isStillMounted(view, data);
  const current = all.filter((data) => data.nodeID === nodeID && !isLeftBehind(data));
  const placed = [...view.tasksOfNode(nodeID)].filter(mayRun).flatMap((task) => dataOfTask(view, task));
  return [...current, ...placed]
    .filter(({ isLocal, source }) => isLocal && !isUnmanagedDirectory(view, source))
    .map((data) => ({ ...data, name: volumeNamesByNode(view, data.source, data.replica)(nodeID) }))
    .filter((data) => !view.volumeOn(nodeID, data.name)?.IsMissing || isStillMounted(view, data))
    .filter(({ name, task }) => view.volumeOn(nodeID, name) !== undefined || (task !== undefined && mayRun(task)));
}

/** The groups of all volumes on the node that replicas have data in. */
export function groupsOn(view: View, nodeID: string): MovingGroup[] {
  let groups: { names: Set<string>; uses: Map<string, VolumeUse> }[] = [];
  const join = (uses: VolumeUse[], names: string[]) => {
    const touched = groups.filter(
      (group) => names.some((name) => group.names.has(name)) || uses.some((use) => group.uses.has(replicaName(use))),
    );
    const joined = {
      names: new Set([...touched.flatMap((group) => [...group.names]), ...names]),
      uses: new Map(touched.flatMap((group) => [...group.uses])),
    };
    for (const use of uses) {
      const Sources = [...new Set([...(joined.uses.get(replicaName(use))?.Sources ?? []), ...use.Sources])].sort();
      joined.uses.set(replicaName(use), { ...use, Sources });
    }
    groups = [...groups.filter((group) => !touched.includes(group)), joined];
  };
  for (const { replica, source, name } of dataOn(view, nodeID))
    join([{ ServiceName: replica.serviceName, Slot: replica.slot, Sources: [source] }], [name]);
  const tasks = [...view.tasksOfNode(nodeID)].filter((task) => isDesiredUp(task) && task.TargetNodeID === '');
  for (const task of tasks.filter(({ NamespaceContainer }) => NamespaceContainer !== '')) {
    const pair = [task, ...tasks.filter((other) => containerName(other) === task.NamespaceContainer)];
    join(
      pair.map(({ ServiceName, Slot }) => ({ ServiceName, Slot, Sources: [] })),
      [],
    );
  }
  return groups
    .filter(({ names }) => names.size > 0)
    .map(({ names, uses }) => ({ names: [...names].sort(), uses: inOrder(uses) }));
}

export const groupOfVolume = (view: View, nodeID: string, name: string): MovingGroup =>
  groupOfVolumes(view, nodeID, [name]);

/** The volumes, with all that belongs to them on the node. `nodeID` may be ''. */
export function groupOfVolumes(view: View, nodeID: string, own: readonly string[]): MovingGroup {
  const all = nodeID === '' ? [] : groupsOn(view, nodeID);
  const groups = all.filter(({ names }) => names.some((name) => own.includes(name)));
  const uses = [...own.flatMap((name) => usesOfPath(view, nodeID, name)), ...groups.flatMap((group) => group.uses)];
  return {
    names: [...new Set([...own, ...groups.flatMap(({ names }) => names)])].sort(),
    uses: inOrder(new Map([...lendersOf(view, nodeID, uses), ...uses].map((use) => [replicaName(use), use]))),
  };
}

/** The replicas that stop for the restore of an unlisted host path. Their other data is no part of it. */
export function usesOfPath(view: View, nodeID: string, name: string): VolumeUse[] {
  const path = unlistedPathNamed(view, name);
  if (path === undefined) return [];
  const tasks = [...view.tasksOfNode(nodeID)].filter(
    (task) => task.Slot > 0 && usesPath(task, path) && isCurrentTask(view, task),
  );
  const located = [...view.list('VolumeLocation')].filter(({ Volume, NodeID }) => Volume === name && NodeID === nodeID);
  const uses = [
    ...tasks.map(({ ServiceName, Slot }) => ({ ServiceName, Slot, Sources: [] })),
    ...located.map(({ ServiceName, Slot }) => ({ ServiceName, Slot, Sources: [name] })),
  ];
  return inOrder(new Map(uses.map((use) => [replicaName(use), use])));
}

/** The replicas whose namespaces these are to share, and that wait for the node or are on it: they must not stay behind if it comes back. */
function lendersOf(view: View, nodeID: string, uses: readonly VolumeUse[]): VolumeUse[] {
  return uses.flatMap(({ ServiceName, Slot }) => {
    const labels = view.byName('Service', ServiceName)?.Spec?.TaskTemplate?.ContainerSpec?.OptionLabels;
    const lender = { ServiceName: namespaceService(labels ?? {}) ?? '', Slot, Sources: [] };
    return liveTasksOf(view, lender).some(({ NodeID }) => NodeID === '' || NodeID === nodeID) ? [lender] : [];
  });
}

/**
 * All that belongs to the volumes of the move by now. Shared namespaces show only while both tasks run: a replica that belongs to it by those alone
 * stays while it is restarted, unless it gets a task on another node.
 */
export function groupOfChange(view: View, change: VolumeChange): MovingGroup {
  const { names, uses: found } = groupOfVolumes(view, change.FromNodeID, volumeNamesOf(change));
  const isElsewhere = ({ NodeID, VolumeChangeID }: Task) =>
    NodeID !== '' && NodeID !== change.FromNodeID && VolumeChangeID !== change.ID;
  const staying = change.Uses.filter((use) => use.Sources.length === 0 && !liveTasksOf(view, use).some(isElsewhere));
  return { names, uses: inOrder(new Map([...staying, ...found].map((use) => [replicaName(use), use]))) };
}

function inOrder(uses: ReadonlyMap<string, VolumeUse>): VolumeUse[] {
  return [...uses].sort(([a], [b]) => compareCodeUnits(a, b)).map(([, use]) => use);
}

/** The tasks of the replica that are to run, on any node. Those of jobs are left to end. */
export function liveTasksOf(view: View, { ServiceName, Slot }: VolumeUse): Task[] {
  return [...view.tasksOfService(view.byName('Service', ServiceName)?.ID ?? '')].filter(
    (task) => task.Slot === Slot && task.JobIteration === null && isDesiredUp(task),
  );
}

/** The tasks on the node that have not ended, and mount one of the volumes or are of one of the replicas. */
export function tasksOfGroup(view: View, nodeID: string, { names, uses }: MovingGroup): Task[] {
  const replicas = new Set(uses.map(replicaName));
  const mountsOne = (task: Task) => namedVolumesOf(view, task).some(({ mount }) => names.includes(mount.Source));
  const isOfReplica = (task: Task) => replicas.has(replicaName(task)) && !runsWithoutData(task);
  return [...view.tasksOfNode(nodeID)].filter((task) => mayRun(task) && (isOfReplica(task) || mountsOne(task)));
}

/** A lease under which a task of one of the replicas may still run on the node. */
export function leaseOfGroup(view: View, nodeID: string, { uses }: MovingGroup): Lease | undefined {
  const replicas = new Set(uses.map(replicaName));
  return [...view.list('Lease')].find((lease) => lease.NodeID === nodeID && replicas.has(replicaName(lease)));
}
