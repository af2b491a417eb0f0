import { isDeepStrictEqual } from 'node:util';
import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { isTaskRunning } from '../../../manager/reconcile/slots/task-state.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay, copyInPlaceOn } from '../../../manager/volumes/changes.js';
import { hostDirectoriesOf, managedDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { hasOtherMountAt, tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { mustNotStartEmpty } from '../../../manager/volumes/lost-data.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { namedMountsOf, namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { removeVolume } from '../../../manager/volumes/volume-operations.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { factsOf } from '../../../model/reasons/reasons.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type {
  Node,
  OperationInit,
  Service,
  Task,
  Volume,
  VolumeCopy,
  VolumeLocation,
  VolumeWork,
} from '../../../model/types.js';
import {
  directoryVolumeName,
  isDirectoryName,
  isImplicitName,
  parseAnonymousName,
} from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { Change, View } from '../../../store/view.js';
import { backedUpPathsOf } from '../backups/host-paths.js';
import { backupLabels, optedOut } from '../backups/labels.js';
import { liveTasksOf, replicaName } from '../changes/group.js';
import { workOf } from '../changes/progress.js';
import { waitsForVolumeNode } from './empty-volumes.js';
import { inheritVolumes } from './inherit-volumes.js';
import { isLastRecord, updateDirectoryAliases } from './project-directories.js';
import { justRemovedServices, recordingSteps } from './record-contents.js';
import { retireLeftovers, retireVolumes } from './retire-volumes.js';
import { hasBackupsOrCopies, implicitLocations, type MountPlan, trackUnplacedPaths, volumeAt } from './track-mounts.js';

/** A dry run has no nodes that would report volumes. */
export const createMountController: FeatureController = ({ monotonic_ms }) => monotonic_ms && new MountController();

/** Gives anonymous volumes and managed directories a `Volume` with an alias and a `VolumeLocation`, so that all other code takes them for named volumes. */
export class MountController implements Controller {
  readonly name = 'volume aliases';
  /** A change that makes a volume worth keeping may also replace its task. */
  readonly isUrgent = true;
  /** The names of the services whose tasks are to be looked at; undefined: all. */
  #changed: Set<string> | undefined;

  concerns(change: Change, view: View): boolean {
    const services = affectedServices(change, view);
    if (services === 'all') this.#changed = undefined;
    else for (const name of services ?? []) this.#changed?.add(name);
    return services !== undefined;
  }

  plan(view: View, now: number, random: Random): ControllerPlan {
    const services = this.#changed
      ? [...this.#changed].flatMap((name) => view.byName('Service', name) ?? [])
      : [...view.list('Service')];
    const planning = { view, now, newID: () => newID(random) };
    const removed = justRemovedServices(view);
    const forEach = (some: Service[], step: (service: Service) => OperationInit[]) => () =>
      some.filter(tracksData).flatMap(step);
    for (const step of [
      ...recordingSteps(planning).map((step) => forEach([...services, ...removed], step)),
      forEach(services, (service) => inheritVolumes(view, service)),
      () => services.flatMap((service) => trackUnplacedPaths(planning, service)),
      retireVolumes,
      updateDirectoryAliases,
      updateLocations,
      createTargetDirectories,
      followMachines,
      removeUnusedAliases,
      retireLeftovers,
    ]) {
      const Operations = oncePerObject(step(planning));
      if (Operations.length > 0)
        return { transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }], wakeAt: now };
    }
    this.#changed = new Set();
    return { transactions: [] };
  }
}

/** Undefined if the change needs no plan. */
function affectedServices({ kind, before, after }: Change, view: View): string[] | 'all' | undefined {
  const differs = <T>(read: (object: T) => unknown) =>
    !before || !after || !isDeepStrictEqual(read(before as T), read(after as T));
  const object = after ?? before;
  switch (kind) {
    case 'Cluster':
    case 'NodePaths':
      return 'all';
    case 'Node':
      return differs<Node>((one) => [one.Status?.State, one.Spec?.Availability, one.SuccessorID]) ? 'all' : undefined;
    case 'Service': {
      if (!differs<Service>(({ Spec }) => Spec))
        return view.count('VolumeLocation') > 0 && differs<Service>((one) => one.UpdateStatus?.State) ? [] : undefined;
      if (!after && namedMountsOf((before as Service).Spec?.TaskTemplate).length > 0) return 'all'; // others may inherit them
      // Its mounts may contain those of other services.
      const hasHostMounts = [before, after].some(
        (one) => hostMountsOf((one as Service)?.Spec?.TaskTemplate).length > 0,
      );
      return hasHostMounts ? 'all' : [(object as Service).Spec?.Name ?? ''];
    }
    case 'Task': {
      const task = object as Task;
      if (waitsForVolumeNode(task) && differs(waitsForVolumeNode)) return [];
      return differs<Task>(({ Status, DesiredState }) => [Status?.State, DesiredState]) && mayNeedAlias(view, task)
        ? [task.ServiceName]
        : undefined;
    }
    case 'Volume': {
      const { Description, Owner, NodeID } = object as Volume;
      const name = Description?.Name ?? '';
      const isRelevant = Description?.Anonymous || isImplicitName(name) || copyInPlaceOn(view, NodeID, name);
      return isRelevant ? [Owner?.ServiceName ?? ''] : undefined;
    }
    case 'VolumeLocation':
      return [(object as VolumeLocation).ServiceName];
    case 'VolumeChange':
      return [];
    case 'VolumeCopy':
      return [(object as VolumeCopy).Retired?.ServiceName ?? ''];
    case 'VolumeWork':
      return ['create', 'install'].includes((object as VolumeWork).Action) ? [] : undefined;
    default:
      return undefined;
  }
}

function mayNeedAlias(view: View, task: Task): boolean {
  const { ID, NodeID, ServiceID, KeptVolumes } = task;
  const stack = view.get('Service', ServiceID)?.Spec?.Labels[stackLabel];
  if (stack && namedVolumesOf(view, task).some(({ volume }) => (volume?.Owner?.Stack || stack) !== stack)) return true;
  const spec = view.get('Service', ServiceID)?.Spec;
  if (KeptVolumes || hostDirectoriesOf(view, spec).length + backedUpPathsOf(view, spec).length > 0) return true;
  return [...view.volumesOfNode(NodeID)].some(({ Description }) => Description?.Anonymous?.TaskID === ID);
}

/** Replicas may share a directory, and one transfer may read several volumes. */
function oncePerObject(operations: readonly OperationInit[]): OperationInit[] {
  const keyOf = ({ Volume, VolumeWork, VolumeCopy, VolumeLocation, Task, ID }: OperationInit) =>
    Volume
      ? `${Volume.NodeID}/${Volume.Description?.Name}`
      : ((VolumeWork ?? VolumeCopy ?? VolumeLocation ?? Task)?.ID ?? ID);
  return [...new Map(operations.map((operation) => [keyOf(operation), operation])).values()];
}

function updateLocations({ view }: MountPlan): OperationInit[] {
  const changing = new Set(changesUnderWay(view).flatMap(({ Uses }) => Uses.map(replicaName)));
  return implicitLocations(view).flatMap((location): OperationInit[] => {
    const [service, volume] = [view.byName('Service', location.ServiceName), volumeAt(view, location)];
    const isChanging = changing.has(replicaName(location));
    if (!isChanging && isObsolete(view, location, service))
      return [{ Action: 'remove', Kind: 'VolumeLocation', ID: location.ID, ExpectedVersion: location.Version?.Index }];
    if (!volume || !service || isDirectoryName(location.Volume)) return [];
    // A change replaces its tasks, also if it fails, so their anonymous volumes are kept from its start.
    const IsKept = isChanging || shouldKeep(view, location, service);
    if (IsKept !== Boolean(location.IsKept)) return [updateIfUnchanged('VolumeLocation', { ...location, IsKept })];
    const IsMissing = isMissing(view, volume, service, location.TaskIndex);
    return IsMissing === volume.IsMissing ? [] : [updateIfUnchanged('Volume', { ...volume, IsMissing })];
  });
}

/** Where a service has opted out of backups, a volume of unreported contents is kept only until a task runs with it again. */
function shouldKeep(view: View, location: VolumeLocation, service: Service): boolean {
  if (location.Contents) return true;
  const isWanted = hasBackupsOrCopies(view, service) || !volumeAt(view, location)?.Description?.Alias;
  const hasOptedOut = !isWanted && backupLabels.times.read(service.Spec?.Labels) === optedOut;
  if (!hasOptedOut) return location.IsKept || isWanted;
  // In a restored cluster, the tasks of lost nodes are still on record as running.
  if (view.get('Node', location.NodeID)?.Status?.State === 'down') return Boolean(location.IsKept);
  const tasks = liveTasksOf(view, { ...location, Sources: [] });
  return Boolean(location.IsKept) && (tasks.length === 0 || !tasks.every(isTaskRunning));
}

/** Nodes report an anonymous volume only while a task's container has it. So only a task that was rejected for it shows that it is gone. */
function isMissing(view: View, volume: Volume, service: Service, taskIndex: number): boolean {
  const engineName = volume.Description?.Alias?.Volume;
  if (!engineName) return volume.IsMissing;
  if (view.volumeOn(volume.NodeID, engineName)) return false;
  const lacksIt = ({ CreatedIndex, Status }: Task) =>
    CreatedIndex > taskIndex && factsOf(Status, 'volume-missing')?.volume === engineName;
  return volume.IsMissing || [...view.tasksOfService(service.ID)].some(lacksIt);
}

function isObsolete(view: View, location: VolumeLocation, service: Service | undefined): boolean {
  const { TaskTemplate } = service?.Spec ?? {};
  const [volume, node] = [volumeAt(view, location), view.get('Node', location.NodeID)];
  const alias = volume?.Description?.Alias;
  if (!alias && namedMountsOf(TaskTemplate).some(({ Source }) => Source === location.Volume)) return false;
  const target = parseAnonymousName(location.Volume)?.target;
  if (target === undefined)
    return (
      service !== undefined &&
      !hostDirectoriesOf(view, service.Spec).some(({ path }) => directoryVolumeName(path) === location.Volume) &&
      !(node && alias?.ProjectPath && isLastRecord(view, location, alias.Directory))
    );
  // Such a volume is retired instead.
  const isRetirable = location.Contents || (!service && location.IsKept);
  if (isRetirable && volume && !volume.IsMissing) return false;
  const previous = service?.PreviousSpec;
  const isForRollback = location.IsKept && previous && !hasOtherMountAt(previous.TaskTemplate, target);
  if (service && (!tracksData(service) || (hasOtherMountAt(TaskTemplate, target) && !isForRollback))) return true;
  if (service && volume && volume.Owner?.Stack !== stackOf(service)) return true;
  if (!alias || view.volumeOn(location.NodeID, alias.Volume)) return false;
  return !location.IsKept || (service === undefined && !mustNotStartEmpty(view, volume));
}

/** A change waits until its target has reported the volumes. For a directory, the work that has created it is that report. */
function createTargetDirectories({ view, newID }: MountPlan): OperationInit[] {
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
function followMachines({ view, newID }: MountPlan): OperationInit[] {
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
function removeUnusedAliases({ view }: MountPlan): OperationInit[] {
  const aliases = [...view.list('Volume')].filter(({ Description }) => Description?.Alias);
  if (aliases.length === 0) return [];
  const rejoined = rejoinedNodes(view);
  const located = new Set(
    implicitLocations(view)
      .flatMap((location) => [location, { ...location, NodeID: rejoined.get(location.NodeID)?.ID ?? '' }])
      .map((location) => volumeAt(view, location)),
  );
  const managed = new Set([...view.list('Service')].flatMap(({ Spec }) => managedDirectoriesOf(view, Spec)));
  const changing = new Set(changesUnderWay(view).flatMap(volumeNamesOf));
  const isUsed = (volume: Volume) => {
    const name = nameOfVolume(volume);
    if (located.has(volume) || volume.SupersededBy) return true;
    if (volume.IsGivenUp) return copyInPlaceOn(view, volume.NodeID, name) !== undefined;
    const { Directory } = volume.Description!.Alias!;
    const savesIt = (one: Service) =>
      stackOf(one) === volume.Owner?.Stack && backedUpPathsOf(view, one.Spec).includes(Directory);
    return (
      changing.has(name) || (!volume.IsUnwritten && (managed.has(Directory) || [...view.list('Service')].some(savesIt)))
    );
  };
  return aliases.filter((volume) => !isUsed(volume)).map(removeVolume);
}
