import { changesUnderWay, replacesData, replicaOf } from '../../../manager/volumes/changes.js';
import { nodeOfData, rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { currentData, volumeLocationID, volumeOfData } from '../../../manager/volumes/replica-data.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { copiesFor } from '../../../manager/volumes/unused-copies.js';
import { isRehearsal } from '../../../model/recovery.js';
import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { ProtectedVolumes, Service, Volume } from '../../../model/types.js';
import { isDirectoryName } from '../../../model/volume/aliases.js';
import { copyVolumeName, copyVolumeNames, volumeNamesOf } from '../../../model/volume/copies.js';
import { historyOf } from '../../../model/volume/generations.js';
import { differsFromRequest } from '../../../model/volume/requests.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { formerCopyID } from '../changes/endings.js';

/** By id of a node: the volumes that no prune may remove there, and the generations that it is to store. */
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
  const located = new Map(current.map(({ id, volume }) => [id, volume]));
  for (const service of view.list('Service'))
    for (const volume of volumesNeededBy(view, service, located)) protect(volume.NodeID, [nameOfVolume(volume)]);
  for (const { ID, ServiceName, IsKept, Volume: source } of view.list('VolumeLocation')) {
    // That of a removed service is about to become an old copy.
    const isAnonymous = located.get(ID)?.Description?.Alias?.Volume;
    const volume = (view.byName('Service', ServiceName) || isAnonymous) && located.get(ID);
    // A kept anonymous volume would otherwise be removed with its first container. A directory has only its marker to protect.
    if (volume && (IsKept || isDirectoryName(source))) protect(volume.NodeID, [nameOfVolume(volume)]);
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

/** Also those of running tasks: after a crash or a reboot there may be no daemon to protect them in time. `located`: by `volumeLocationID`. */
function volumesNeededBy(
  view: View,
  { ID, Spec, ScaleStatus }: Service,
  located: ReadonlyMap<string, Volume | undefined>,
): Volume[] {
  if (Spec === null || volumePlacementOf(Spec.Labels) === 'ignore') return [];
  const tasks = [...view.tasksOfService(ID)].filter(({ DesiredState }) => DesiredState !== 'remove');
  // Future tasks count: the next run of a job, that of a global service on a drained node, and the one that wakes an idle service.
  const slots = new Set(isGlobal(Spec.Mode) ? [0] : tasks.map(({ Slot }) => Slot));
  if (ScaleStatus?.State === 'idle') slots.add(1);
  const users = [
    ...[...slots].map((Slot) => ({ ServiceName: Spec.Name, Slot, Spec: Spec.TaskTemplate })),
    ...tasks.filter((task) => isDesiredUp(task) && task.Slot !== 0),
  ];
  return users.flatMap((user) =>
    namedMountsOf(user.Spec).flatMap((mount) => {
      const own = located.get(volumeLocationID(mount.Source, replicaOf(user)));
      // Restored managers do not know yet under which node its machine is back. One that a recovery replaces does not come back.
      const isReplaced = [...view.list('Recovery')].some(({ Nodes }) => Nodes.some(({ ID }) => ID === own?.NodeID));
      if (own && !isReplaced && view.get('Node', own.NodeID)?.VolumeCheck)
        return [...view.volumesNamed(nameOfVolume(own))];
      if (own !== undefined) return own;
      const found = copiesFor(view, mount.Source, replicaOf(user), user.Spec);
      // The owner is asked to remove a volume with other options, and all but one of several unused ones.
      if (found.length > 1 && user.Slot !== 0) return [];
      return found.filter(({ Description }) => !differsFromRequest(Description!, mount));
    }),
  );
}
