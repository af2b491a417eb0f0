import type { ChangePhase, Task, VolumeChange, VolumeCopy } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';

// What the planning of tasks asks about moves, promotions and restores of volumes, which src/features/volume-data/ carries out.

const holdingPhases: readonly ChangePhase[] = ['preparing', 'stopping', 'finishing', 'installing'];

export function isUnderWay({ Phase }: VolumeChange): boolean {
  return Phase !== 'done' && Phase !== 'failed';
}

export const changesUnderWay = (view: View): VolumeChange[] => [...view.list('VolumeChange')].filter(isUnderWay);

/** Whether it gives the volumes the data of a copy or a backup. */
export function replacesData({ Kind }: VolumeChange): boolean {
  return Kind === 'promotion' || Kind === 'restore';
}

/** Whether the change decides which tasks its replicas have, and none of them may start. */
export function holdsTasks({ Phase }: VolumeChange): boolean {
  return holdingPhases.includes(Phase);
}

export const replicaOf = ({ ServiceName, Slot }: Pick<Task, 'ServiceName' | 'Slot'>): Replica => ({
  serviceName: ServiceName,
  slot: Slot,
});

function changeOf(view: View, replica: Replica, matches: (change: VolumeChange) => boolean): VolumeChange | undefined {
  for (const change of view.list('VolumeChange')) {
    const isUsed = change.Uses.some((use) => use.ServiceName === replica.serviceName && use.Slot === replica.slot);
    if (isUsed && matches(change)) return change;
  }
  return undefined;
}

/** `nodeID`: of the slot of a global service. */
export function holdingChangeOf(view: View, replica: Replica, nodeID = ''): VolumeChange | undefined {
  return changeOf(view, replica, (change) => holdsTasks(change) && (replica.slot !== 0 || change.ToNodeID === nodeID));
}

/** Whether a change has taken the task's replica to another node since the task was created, or is about to. It may have no volume of its own. */
export function isLeftBehind(view: View, task: Task): boolean {
  const hasLeft = ({ FromNodeID, ToNodeID, Phase, Version }: VolumeChange) =>
    FromNodeID === task.NodeID &&
    ToNodeID !== FromNodeID &&
    (Phase === 'installing' || Phase === 'done') &&
    (Version?.Index ?? 0) > task.CreatedIndex;
  return changeOf(view, replicaOf(task), hasLeft) !== undefined;
}

/** The node that the replica may use although it is drained or paused: its data is to leave, or could not. */
export function deferredNodeOf(view: View, replica: Replica): string | undefined {
  return changeOf(view, replica, ({ DefersDrain }) => DefersDrain)?.FromNodeID;
}

/** The copy that has the volume's data under the volume's own name. */
export const copyInPlaceOn = (view: View, nodeID: string, name: string): VolumeCopy | undefined =>
  [...view.list('VolumeCopy')].find(
    (one) => one.IsInPlace && one.NodeID === nodeID && volumeNamesOf(one).includes(name),
  );

/** Names under which a node has, or may have, something else than current data. */
export interface ClosedVolumes {
  /** Undefined: every node. The volumes are about to be restored, and a task elsewhere would get empty ones. */
  nodeID: string | undefined;
  names: string[];
  /** The kind of the change. */
  kind: string;
}

export function closedVolumes(view: View): ClosedVolumes[] {
  const closed: ClosedVolumes[] = [...view.list('VolumeCopy')]
    .filter(({ IsInPlace, Retired }) => IsInPlace && !Retired?.IsHeld)
    .map((copy) => ({ nodeID: copy.NodeID, names: volumeNamesOf(copy), kind: 'move' }));
  for (const change of changesUnderWay(view)) {
    const { FromNodeID, ToNodeID, Kind: kind } = change;
    const close = (nodeID: string | undefined) => closed.push({ nodeID, names: volumeNamesOf(change), kind });
    if (FromNodeID !== ToNodeID) close(FromNodeID === '' ? undefined : ToNodeID);
    if (FromNodeID !== '' && holdsTasks(change)) close(FromNodeID);
  }
  return closed;
}
