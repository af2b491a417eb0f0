import { isUnderWay, replicaOf } from '../../../manager/volumes/changes.js';
import { nodeOfData, rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { currentData, volumeLocationID, volumeOfData } from '../../../manager/volumes/replica-data.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { copiesFor } from '../../../manager/volumes/unused-copies.js';
import { getOrAdd, groupBy } from '../../../model/collections.js';
import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { ProtectedVolumes, Service, Volume } from '../../../model/types.js';
import { copyVolumeName, volumeNamesOf } from '../../../model/volume/copies.js';
import { differsFromRequest } from '../../../model/volume/requests.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { formerCopyID } from '../changes/endings.js';

/** By id of a node: the volumes that no prune may remove there, and the generations that it is to store. */
export function protectedVolumes(view: View): ReadonlyMap<string, ProtectedVolumes> {
  const byNode = new Map<string, ProtectedVolumes>();
  const on = (nodeID: string) => getOrAdd(byNode, nodeID, () => ({ Names: [], Generations: [] }));
  const partsOf = (copyID: string, names: string[]) => [undefined, ...names].map((one) => copyVolumeName(copyID, one));
  for (const copy of view.list('VolumeCopy')) {
    // The loss of one of these only fails the work that fills it.
    if (copy.IsDiscarded || copy.Purpose === 'incoming' || copy.Purpose === 'staged') continue;
    const names = volumeNamesOf(copy);
    on(copy.NodeID).Names.push(...partsOf(copy.ID, names), ...(copy.IsInPlace ? names : []));
  }
  for (const change of [...view.list('VolumeChange')].filter(isUnderWay)) {
    const names = volumeNamesOf(change);
    on(change.FromNodeID).Names.push(...names);
    if (change.Phase !== 'waiting') on(change.ToNodeID).Names.push(...names, ...partsOf(formerCopyID(change), names));
  }
  const rejoined = rejoinedNodes(view);
  const current = [...currentData(view)].map(([id, data]) => {
    return { id, ...data, volume: volumeOfData(view, { ...data, nodeID: nodeOfData(view, data, rejoined) }) };
  });
  const located = new Map(current.map(({ id, volume }) => [id, volume]));
  for (const service of view.list('Service'))
    for (const volume of volumesNeededBy(view, service, located)) on(volume.NodeID).Names.push(nameOfVolume(volume));
  for (const [volume, uses] of groupBy(current, (data) => data.volume)) {
    if (!volume?.Generation) continue;
    on(volume.NodeID).Generations.push({
      ClusterID: view.cluster()!.ID,
      Volume: nameOfVolume(volume),
      Index: volume.Generation,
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

/** Also those of running tasks: after a crash or a reboot there may be no daemon to protect them in time. `located`: by `volumeLocationID`. */
function volumesNeededBy(
  view: View,
  { ID, Spec }: Service,
  located: ReadonlyMap<string, Volume | undefined>,
): Volume[] {
  if (Spec === null || volumePlacementOf(Spec.Labels) === 'ignore') return [];
  // A global service has no task on a drained node, and needs its volume there again.
  const users = isGlobal(Spec.Mode)
    ? [{ ServiceName: Spec.Name, Slot: 0, Spec: Spec.TaskTemplate }]
    : [...view.tasksOfService(ID)].filter(isDesiredUp);
  return users.flatMap((user) =>
    namedMountsOf(user.Spec).flatMap((mount) => {
      const own = located.get(volumeLocationID(mount.Source, replicaOf(user)));
      if (own !== undefined) return own;
      const found = copiesFor(view, mount.Source, replicaOf(user), user.Spec);
      // The owner is asked to remove a volume with other options, and all but one of several unused ones.
      if (found.length > 1 && user.Slot !== 0) return [];
      return found.filter(({ Description }) => !differsFromRequest(Description!, mount));
    }),
  );
}
