import type { Controller, FeatureController } from '../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { isUnderWay, replicaOf } from '../../../manager/volumes/changes.js';
import { hasOtherMountAt, tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { hasRun, volumeOfData } from '../../../manager/volumes/replica-data.js';
import { namedMountsOf } from '../../../manager/volumes/task-volumes.js';
import { removeVolume } from '../../../manager/volumes/volume-operations.js';
import { isEnabled } from '../../../model/feature-level.js';
import { newID } from '../../../model/ids.js';
import { clusterSetting } from '../../../model/labels/cluster-setting.js';
import type { Node, OperationInit, Service, Task, Volume, VolumeLocation } from '../../../model/types.js';
import { directoryVolumeName, isDirectoryName, parseAnonymousName } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { managedDirectoriesOf } from '../../../model/volume/directories.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { Change, View } from '../../../store/view.js';
import { backupLabelsOf } from '../backups/settings.js';
import { liveTasksOf, replicaName } from '../changes/group.js';
import { workOf } from '../changes/progress.js';
import { volumeDataLabels } from '../labels.js';
import { copiesAskedBy } from '../standby/settings.js';
import { trackMounts } from './track-mounts.js';
import { supportsAliases } from './writable-mounts.js';

/** A dry run has no nodes that would report volumes. */
export const createMountController: FeatureController = ({ monotonic_ms }) => monotonic_ms && mountController;

/** Gives anonymous volumes and managed directories a `Volume` with an alias and a `VolumeLocation`, so that all other code takes them for named volumes. */
export const mountController: Controller = {
  name: 'volume aliases',
  concerns,
  plan(view, now, random) {
    if (!isEnabled('volume-recovery', view.cluster())) return { transactions: [] };
    for (const step of [trackServices, updateLocations, createTargetDirectories, followMachines, removeUnusedAliases]) {
      const Operations = oncePerObject(step(view, () => newID(random)));
      if (Operations.length > 0)
        return { transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }], wakeAt: now };
    }
    return { transactions: [] };
  },
};

const hasDirectories = (service: Service | undefined) => managedDirectoriesOf(service?.Spec?.Labels).length > 0;

function concerns({ kind, before, after }: Change, view: View): boolean {
  const stateOf = (node?: Node) => `${supportsAliases(node)} ${node?.Status?.State} ${node?.SuccessorID}`;
  if (kind === 'Node') return stateOf(before as Node | undefined) !== stateOf(after as Node | undefined);
  if (kind === 'Service') return view.count('Volume') > 0 || hasDirectories(after as Service | undefined);
  if (kind !== 'Task') return kind === 'Cluster' || kind.startsWith('Volume');
  const [was, task] = [before as Task | undefined, after as Task | undefined];
  if (task === undefined || !hasRun(task) || (was !== undefined && hasRun(was))) return false;
  return view.count('Volume') > 0 || hasDirectories(view.get('Service', task.ServiceID));
}

/** Replicas may share a directory, and one transfer may read several volumes. */
function oncePerObject(operations: readonly OperationInit[]): OperationInit[] {
  const keyOf = ({ Volume, VolumeWork, VolumeLocation, ID }: OperationInit) =>
    Volume ? `${Volume.NodeID}/${Volume.Description?.Name}` : ((VolumeWork ?? VolumeLocation)?.ID ?? ID);
  return [...new Map(operations.map((operation) => [keyOf(operation), operation])).values()];
}

function trackServices(view: View, newID: () => string): OperationInit[] {
  const ownerOf = (volume: Volume) =>
    volume.Description?.Anonymous ? volume.Owner?.ServiceName : parseAnonymousName(nameOfVolume(volume))?.serviceName;
  const withAnonymous = new Set([...view.list('Volume')].map(ownerOf));
  return [...view.list('Service')]
    .filter((service) => (withAnonymous.has(service.Spec?.Name) || hasDirectories(service)) && tracksData(service))
    .flatMap((service) => trackMounts(view, service, newID));
}

const changesUnderWay = (view: View) => [...view.list('VolumeChange')].filter(isUnderWay);

const implicitLocations = (view: View) =>
  [...view.list('VolumeLocation')].filter(
    ({ Volume, ServiceName }) => isDirectoryName(Volume) || parseAnonymousName(Volume)?.serviceName === ServiceName,
  );

const volumeAt = (view: View, location: VolumeLocation) =>
  volumeOfData(view, { replica: replicaOf(location), source: location.Volume, nodeID: location.NodeID });

/** A change replaces its tasks, also if it fails, so their anonymous volumes are kept from its start. */
function updateLocations(view: View): OperationInit[] {
  const changing = new Set(changesUnderWay(view).flatMap(({ Uses }) => Uses.map(replicaName)));
  const keepsProtected = clusterSetting(volumeDataLabels.anonymous, view.cluster()) === 'keep';
  return implicitLocations(view).flatMap((location): OperationInit[] => {
    const [service, volume] = [view.byName('Service', location.ServiceName), volumeAt(view, location)];
    const isChanging = changing.has(replicaName(location));
    if (!isChanging && isObsolete(view, location, service))
      return [{ Action: 'remove', Kind: 'VolumeLocation', ID: location.ID, ExpectedVersion: location.Version?.Index }];
    if (location.IsKept || volume === undefined || isDirectoryName(location.Volume)) return [];
    const isProtected = backupLabelsOf(view, service?.Spec) !== undefined || copiesAskedBy(service) > 0;
    const IsKept = isChanging || (keepsProtected && isProtected) || !volume.Description?.Alias;
    return IsKept ? [updateIfUnchanged('VolumeLocation', { ...location, IsKept })] : [];
  });
}

function isObsolete(view: View, location: VolumeLocation, service: Service | undefined): boolean {
  const { Labels, TaskTemplate } = service?.Spec ?? {};
  if (namedMountsOf(TaskTemplate).some(({ Source }) => Source === location.Volume)) return false;
  const target = parseAnonymousName(location.Volume)?.target;
  if (target === undefined)
    return service !== undefined && !managedDirectoriesOf(Labels).map(directoryVolumeName).includes(location.Volume);
  if (service !== undefined && (!tracksData(service) || hasOtherMountAt(TaskTemplate, target))) return true;
  // Nodes report an anonymous volume only while a container has it, so also not between two tasks.
  const engineName = volumeAt(view, location)?.Description?.Alias?.Volume;
  if (engineName === undefined || view.volumeOn(location.NodeID, engineName) !== undefined) return false;
  return !location.IsKept || liveTasksOf(view, { ...location, Sources: [] }).length === 0;
}

/** A change waits until its target has reported the volumes. For a directory, the work that has created it is that report. */
function createTargetDirectories(view: View, newID: () => string): OperationInit[] {
  return changesUnderWay(view).flatMap((change) => {
    const { ToNodeID: NodeID, Stack, Volumes } = change;
    const work = workOf(view, change, change.Kind === 'move' ? 'create' : 'install');
    if (work?.Status?.State !== 'done' || view.get('Node', NodeID) === undefined) return [];
    return Volumes.filter(({ Name, Alias }) => Alias?.Directory && !view.volumeOn(NodeID, Name)).map((Description) => ({
      Action: 'create',
      Volume: { ID: newID(), NodeID, Description, Owner: { Stack }, IsUnwritten: true },
    }));
  });
}

/**
 * A machine that joins again reports no aliases. It has their data if it has kept its state directory, or another volume of the same replica.
 * rejoined-nodes.ts then treats the new aliases like reported volumes.
 */
function followMachines(view: View, newID: () => string): OperationInit[] {
  const rejoined = rejoinedNodes(view);
  return implicitLocations(view).flatMap((location) => {
    const [NodeID, volume] = [rejoined.get(location.NodeID)?.ID, volumeAt(view, location)];
    if (!NodeID || !volume?.Description?.Alias || view.volumeOn(NodeID, nameOfVolume(volume))) return [];
    const hasFollowed = (other: VolumeLocation) =>
      other.NodeID === NodeID && replicaName(other) === replicaName(location);
    if (!view.get('Node', location.NodeID)?.SuccessorID && ![...view.list('VolumeLocation')].some(hasFollowed))
      return [];
    return { Action: 'create', Volume: { ID: newID(), NodeID, Description: volume.Description, Owner: volume.Owner } };
  });
}

/** A restored directory stays for the first task of its service. An alias that is to be set aside stays until then. */
function removeUnusedAliases(view: View): OperationInit[] {
  const aliases = [...view.list('Volume')].filter(({ Description }) => Description?.Alias);
  if (aliases.length === 0) return [];
  const rejoined = rejoinedNodes(view);
  const located = new Set(
    implicitLocations(view)
      .flatMap((location) => [location, { ...location, NodeID: rejoined.get(location.NodeID)?.ID ?? '' }])
      .map((location) => volumeAt(view, location)),
  );
  const managed = new Set([...view.list('Service')].flatMap(({ Spec }) => managedDirectoriesOf(Spec?.Labels)));
  const inPlace = [...view.list('VolumeCopy')].filter(({ IsInPlace }) => IsInPlace);
  const changing = new Set(changesUnderWay(view).flatMap(volumeNamesOf));
  const isUsed = (volume: Volume) => {
    const name = nameOfVolume(volume);
    if (located.has(volume) || volume.SupersededBy) return true;
    if (volume.IsGivenUp)
      return inPlace.some((copy) => copy.NodeID === volume.NodeID && volumeNamesOf(copy).includes(name));
    return changing.has(name) || (!volume.IsUnwritten && managed.has(volume.Description!.Alias!.Directory));
  };
  return aliases.filter((volume) => !isUsed(volume)).map(removeVolume);
}
