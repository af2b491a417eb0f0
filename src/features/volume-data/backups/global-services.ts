import { hasRun } from '../../../manager/volumes/replica-data.js';
import { namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, VolumeBackup, VolumeChange } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { MovingGroup } from '../changes/group.js';
import { mayRun } from '../changes/group.js';
import { writableMountsOf } from '../mounts/writable-mounts.js';
import { unlistedPathNamed, usesPath } from './host-paths.js';

// A global service has no slots, and its data never moves: each node's named volumes are backed up, and restored, by themselves.

export const isGlobalSubject = ({ ServiceName, Slot }: Pick<VolumeBackup, 'ServiceName' | 'Slot'>): boolean =>
  ServiceName !== '' && Slot === 0;

/** By ID of each node that the service is to run on: the volumes of its stack that its tasks have written there. */
export function globalVolumes(view: View, service: Service): Map<string, string[]> {
  const tasks = [...view.tasksOfService(service.ID)].sort((a, b) => a.CreatedIndex - b.CreatedIndex);
  const stack = stackOf(service);
  const found = new Map<string, string[]>();
  for (const [nodeID, ofNode] of Map.groupBy(tasks, ({ TargetNodeID, NodeID }) => TargetNodeID || NodeID)) {
    const task = ofNode.findLast(hasRun) ?? ofNode.at(-1)!;
    if (!ofNode.some((one) => isDesiredUp(one) || one.IsSuspended)) continue;
    const names = writableMountsOf(view, { ...task, NodeID: nodeID })
      .filter(({ kind, source }) => {
        const volume = kind === 'named' && view.volumeOn(nodeID, source);
        return volume && (stack === '' || (volume.Owner?.Stack ?? stack) === stack);
      })
      .map(({ source }) => source);
    found.set(nodeID, [...new Set(names)].sort());
  }
  return found;
}

/** The global services that mount one of the volumes on the node. */
export function globalUsers(view: View, nodeID: string, names: readonly string[]): Service[] {
  const paths = names.flatMap((name) => unlistedPathNamed(view, name) ?? []);
  const tasks = [...view.tasksOfNode(nodeID)].filter(
    (task) =>
      task.Slot === 0 &&
      (mayRun(task) || task.IsSuspended) &&
      (namedVolumesOf(view, task).some(({ mount }) => names.includes(mount.Source)) ||
        paths.some((path) => usesPath(task, path))),
  );
  return [...new Set(tasks.flatMap(({ ServiceID }) => view.get('Service', ServiceID) ?? []))].filter(
    ({ Spec }) => Spec?.Mode?.Global,
  );
}

/** A restore or promotion that leaves the volumes on their node stops the tasks of global services there too. */
export function withGlobalUses(
  view: View,
  group: MovingGroup,
  { Kind, FromNodeID, ToNodeID }: Pick<VolumeChange, 'Kind' | 'FromNodeID' | 'ToNodeID'>,
): MovingGroup {
  if (Kind === 'move' || FromNodeID !== ToNodeID) return group;
  const names = globalUsers(view, ToNodeID, group.names)
    .map(({ Spec }) => Spec!.Name)
    .sort();
  return {
    ...group,
    uses: [
      ...group.uses.filter(({ Slot }) => Slot !== 0),
      ...names.map((ServiceName) => ({ ServiceName, Slot: 0, Sources: [] })),
    ],
  };
}
