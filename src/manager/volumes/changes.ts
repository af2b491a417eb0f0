import type { Task, VolumeChange, VolumeCopy } from '../../model/types.js';
import type { Replica } from '../../scheduler/volume-locations.js';
import type { View } from '../../store/view.js';

// What the planning of tasks asks about moves of volumes, which src/features/volume-data/ carries out.

const holdingPhases: readonly string[] = ['preparing', 'stopping', 'finishing', 'installing'];

export function isUnderWay({ Phase }: VolumeChange): boolean {
  return Phase !== 'done' && Phase !== 'failed';
}

/** Whether the change decides which tasks its replicas have, and none of them may start. */
export function holdsTasks({ Phase }: VolumeChange): boolean {
  return holdingPhases.includes(Phase);
}

export const replicaOf = ({ ServiceName, Slot }: Pick<Task, 'ServiceName' | 'Slot'>): Replica => ({
  serviceName: ServiceName,
  slot: Slot,
});

export function volumeNamesOf({ Volumes }: Pick<VolumeCopy, 'Volumes'>): string[] {
  return Volumes.map(({ Name }) => Name);
}

function changeOf(view: View, replica: Replica, matches: (change: VolumeChange) => boolean): VolumeChange | undefined {
  for (const change of view.list('VolumeChange')) {
    const isUsed = change.Uses.some((use) => use.ServiceName === replica.serviceName && use.Slot === replica.slot);
    if (isUsed && matches(change)) return change;
  }
  return undefined;
}

export function holdingChangeOf(view: View, replica: Replica): VolumeChange | undefined {
  return changeOf(view, replica, holdsTasks);
}

/** The node that the replica may use although it is drained or paused: its data is to leave, or could not. */
export function deferredNodeOf(view: View, replica: Replica): string | undefined {
  return changeOf(view, replica, ({ DefersDrain }) => DefersDrain)?.FromNodeID;
}

/** By id of a node: the names under which it has, or may have, something else than current data. */
export function closedVolumes(view: View): { nodeID: string; names: string[] }[] {
  const closed = [...view.list('VolumeCopy')]
    .filter(({ IsInPlace }) => IsInPlace)
    .map((copy) => ({ nodeID: copy.NodeID, names: volumeNamesOf(copy) }));
  for (const change of view.list('VolumeChange')) {
    if (isUnderWay(change)) closed.push({ nodeID: change.ToNodeID, names: volumeNamesOf(change) });
    if (holdsTasks(change)) closed.push({ nodeID: change.FromNodeID, names: volumeNamesOf(change) });
  }
  return closed;
}
