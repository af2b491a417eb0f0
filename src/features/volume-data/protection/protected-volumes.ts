import { changesUnderWay, replacesData } from '../../../manager/volumes/changes.js';
import { nodeOfData, rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { currentData, volumeOfData } from '../../../manager/volumes/replica-data.js';
import { hasUnlocatedData } from '../../../manager/volumes/reported-volumes.js';
import { isRehearsal } from '../../../model/recovery.js';
import type { ProtectedVolumes } from '../../../model/types.js';
import { copyVolumeName, copyVolumeNames, volumeNamesOf } from '../../../model/volume/copies.js';
import { historyOf } from '../../../model/volume/generations.js';
import { isGeneratedName, nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { formerCopyID } from '../changes/endings.js';
import { MountIndex } from '../mounts/mount-index.js';

/**
 * By id of a node: the volumes that no prune may remove there, and the generations that it is to store. Protected are all copies, and every volume
 * that a service mounts or has ever mounted, except for anonymous volumes that end with their container.
 */
export function protectedVolumes(view: View): ReadonlyMap<string, ProtectedVolumes> {
  const byNode = new Map<string, ProtectedVolumes>();
  const on = (nodeID: string) => byNode.getOrInsertComputed(nodeID, () => ({ Names: [], Generations: [] }));
  const protect = (nodeID: string, names: string[]) => {
    for (const name of names)
      on(nodeID).Names.push(name, view.volumeOn(nodeID, name)?.Description?.Alias?.Volume || name);
  };
  for (const copy of view.list('VolumeCopy')) {
    // The loss of one of these only fails the work that fills it.
    if (copy.IsDiscarded || copy.Purpose === 'incoming' || copy.Purpose === 'staged') continue;
    const names = volumeNamesOf(copy);
    protect(copy.NodeID, [...copyVolumeNames(copy.ID, names), ...(copy.IsInPlace ? names : [])]);
    // Its machine may have joined again before its former node counts as down.
    for (const { NodeID } of view.volumesNamed(copyVolumeName(copy.ID)))
      protect(NodeID, copyVolumeNames(copy.ID, names));
  }
  for (const change of changesUnderWay(view)) {
    const names = volumeNamesOf(change);
    if (replacesData(change)) protect(change.ToNodeID, copyVolumeNames(formerCopyID(change), names));
    protect(change.FromNodeID, names);
    // Early, so that the target starts no container for it while the tasks are stopped.
    if (change.Phase !== 'waiting') protect(change.ToNodeID, names);
  }
  const rejoined = rejoinedNodes(view);
  const current = [...currentData(view)].map(([id, data]) => {
    return { id, ...data, volume: volumeOfData(view, { ...data, nodeID: nodeOfData(view, data, rejoined) }) };
  });
  const mounts = new MountIndex(view);
  for (const volume of view.list('Volume')) {
    const [{ NodeID, Owner, Description }, name] = [volume, nameOfVolume(volume)];
    const isAnonymous = Description?.Anonymous || Description?.Alias?.Volume;
    if (((Owner?.ServiceName || Owner?.Stack) && !isAnonymous) || mounts.isMountedByName(name)) protect(NodeID, [name]);
    if (hasUnlocatedData(view, volume)) protect(NodeID, [name]); // its node may be away when the task ends
  }
  for (const { id, volume, source, nodeID } of current) {
    // A kept anonymous volume would otherwise be removed with its first container.
    if (volume && view.get('VolumeLocation', id)?.IsKept) protect(volume.NodeID, [nameOfVolume(volume)]);
    // Nodes report a volume with a generated name only while a container has it.
    if (isGeneratedName(source) && mounts.isMountedByName(source)) protect(nodeID, [source]);
  }
  for (const [volume, uses] of Map.groupBy(current, (data) => data.volume)) {
    // The real cluster would take what a rehearsal has left on a machine for its newest data.
    if (!volume?.Generation || isRehearsal(view.cluster())) continue;
    on(volume.NodeID).Generations.push({
      ClusterID: view.cluster()!.ID,
      Volume: nameOfVolume(volume),
      Index: volume.Generation,
      HistoryStartedAt: historyOf(volume),
      Uses: uses.map(({ replica, source }) => ({
        ServiceName: replica.serviceName,
        Slot: replica.slot,
        Sources: [source],
      })),
    });
  }
  for (const list of byNode.values()) list.Names = [...new Set(list.Names)].sort();
  return byNode;
}
