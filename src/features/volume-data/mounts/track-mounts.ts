import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { replicaOf } from '../../../manager/volumes/changes.js';
import { hostDirectoriesOf, hostPathOn, usesDirectory } from '../../../manager/volumes/host-directories.js';
import { hasOtherMountAt } from '../../../manager/volumes/implicit-mounts.js';
import {
  dataOfTask,
  hasRun,
  volumeLocationID,
  volumeOfData,
  writeLocation,
} from '../../../manager/volumes/replica-data.js';
import { contentsOfVolume } from '../../../manager/volumes/service-data.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type {
  OperationInit,
  Service,
  Task,
  Volume,
  VolumeAliasInit,
  VolumeContents,
  VolumeLocation,
} from '../../../model/types.js';
import {
  anonymousVolumeName,
  directoryVolumeName,
  isDirectoryName,
  parseAnonymousName,
  slotTemplate,
} from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { backedUpPathsOf, usesPath } from '../backups/host-paths.js';
import { backupLabelsOf } from '../backups/settings.js';
import { copiesAskedBy } from '../standby/settings.js';
import { hasWorkEnded } from '../work/states.js';
import { directoryAlias } from './project-directories.js';
import { isCurrentTask, latestTasksOf, stableNameOf, type WritableMount, writableMountsOf } from './writable-mounts.js';

/** A copy's volume has a prefix too, and is a directory, whose name has at most 255 bytes. */
const nameLength_max = 200;

interface TrackedMount {
  /** As in a `VolumeLocation`. */
  source: string;
  name: string;
  /** Undefined: the engine's volume has that name. */
  Alias: VolumeAliasInit | undefined;
  contents?: VolumeContents | undefined;
}

export interface MountPlan {
  view: View;
  now: number;
  newID(): string;
}

export const hasBackupsOrCopies = (view: View, service: Service): boolean =>
  backupLabelsOf(view, service.Spec) !== undefined || copiesAskedBy(service) > 0;

/** The next changes that record the managed directories and anonymous volumes of the service's replicas. */
export function trackMounts(planning: MountPlan, service: Service, hasAnonymous: boolean): OperationInit[] {
  const { view } = planning;
  const isStateful = hasBackupsOrCopies(view, service) || hostDirectoriesOf(view, service.Spec).length > 0;
  // Every service is looked at when a node comes or goes, and most have no data.
  const mayHaveData = ({ KeptVolumes, Spec }: Task) => KeptVolumes || Spec?.ContainerSpec?.Mounts.length;
  if (!isStateful && !hasAnonymous && ![...view.tasksOfService(service.ID)].some(mayHaveData)) return [];
  // An empty volume is no reason to overrule the owner's update order.
  const mayOverlap = service.Spec?.UpdateConfig?.Order === 'start-first';
  return [...latestTasksOf(view, service).values()].flatMap((task) => {
    const hasData = isStateful || task.KeptVolumes || dataOfTask(view, task).some(({ isLocal }) => isLocal);
    return trackedMountsOf(view, service, task)
      .filter(({ contents }) => hasData || (contents && !(mayOverlap && ['unknown', 'empty'].includes(contents))))
      .flatMap((mount) => trackMount(planning, service, task, mount));
  });
}

/** Gives a `Volume` to the paths that backups include, but that keep no replica on its node. Only the node's report tells whether one is a file. */
export function trackUnplacedPaths({ view, newID }: MountPlan, service: Service): OperationInit[] {
  const [{ Spec }, Stack] = [service, stackOf(service)];
  const paths = backedUpPathsOf(view, Spec).filter(
    (path) => !hostDirectoriesOf(view, Spec).some((one) => one.path === path),
  );
  return paths.flatMap((path) => {
    const Description = aliasedVolume(directoryVolumeName(path), Stack, directoryAlias(view, path));
    return [...view.tasksOfService(service.ID)]
      .filter((task) => hasRun(task) && isCurrentTask(view, task) && usesPath(task, path))
      .filter(
        ({ NodeID }) =>
          view.get('Node', NodeID) && hostPathOn(view, NodeID, path) && !view.volumeOn(NodeID, Description.Name),
      )
      .map(({ NodeID }) => ({ Action: 'create', Volume: { ID: newID(), NodeID, Description, Owner: { Stack } } }));
  });
}

function aliasedVolume(Name: string, stack: string, Alias: VolumeAliasInit) {
  const Labels: Record<string, string> = stack === '' ? {} : { [stackLabel]: stack };
  return { Name, Driver: 'local', Scope: 'local', Labels, Alias };
}

/** Whether the task's anonymous volume can get a name of its replica. */
export const isTrackable = (task: Task, mount: WritableMount): boolean =>
  mount.kind === 'anonymous' && task.JobIteration === null && stableNameOf(task, mount).length <= nameLength_max;

function trackedMountsOf(view: View, { Spec }: Service, task: Task): TrackedMount[] {
  const writable = writableMountsOf(view, task);
  const directories = hostDirectoriesOf(view, Spec)
    .filter(({ path }) => usesDirectory(task, path) || writable.some(({ source }) => source === path))
    .map(({ path }) => ({
      source: directoryVolumeName(path),
      name: directoryVolumeName(path),
      Alias: directoryAlias(view, path),
    }));
  const anonymous = writable.flatMap((mount): TrackedMount[] => {
    const name = stableNameOf(task, mount);
    if (!isTrackable(task, mount)) return [];
    if (hasOtherMountAt(Spec?.TaskTemplate, mount.target) || !view.volumeOn(task.NodeID, mount.source)) return [];
    const source = anonymousVolumeName(task.ServiceName, slotTemplate, mount.target);
    const contents = contentsOfVolume(view, task, mount.source);
    return [{ source, name, contents, Alias: mount.source === name ? undefined : { Volume: mount.source } }];
  });
  return [...directories, ...anonymous];
}

function trackMount(planning: MountPlan, service: Service, task: Task, mount: TrackedMount): OperationInit[] {
  const { view, newID } = planning;
  const { NodeID, ServiceName, Slot, CreatedIndex: index } = task;
  const { source, name: Name, Alias } = mount;
  const replica = { serviceName: ServiceName, slot: Slot };
  const [known, recorded] = [
    view.volumeOn(NodeID, Name),
    view.get('VolumeLocation', volumeLocationID(source, replica)),
  ];
  if ((recorded?.TaskIndex ?? -1) >= index) return [];
  // The former volume must be retired and set aside first: it has the same name.
  const isSame = recorded?.NodeID === NodeID && Alias?.Volume === known?.Description?.Alias?.Volume;
  if ((recorded?.Contents && !isSame && view.volumeOn(recorded.NodeID, Name)) || isBeingRetired(view, NodeID, Name))
    return [];
  if (!Alias?.Directory && known && known.Owner?.Stack !== stackOf(service)) return [];
  const previous = view.volumeOn(recorded?.NodeID ?? '', Name);
  const unused = [known, previous].find((one) => one && !one.Description?.Alias && !one.IsGivenUp);
  if (Alias?.Volume && recorded && unused) return setAside(planning, unused, NodeID);
  if (mount.contents && known?.IsGivenUp && known.Description?.Alias) return []; // it is about to be forgotten
  if (Alias && known && !known.Description?.Alias) return []; // the name is not free yet
  const location = writeLocation(view, { replica, source, nodeID: NodeID, isLocal: true, index });
  const Stack = stackOf(service);
  const Owner = known?.Owner?.ServiceName ? known.Owner : { Stack, ServiceName, Slot };
  const Description = Alias ? aliasedVolume(Name, Owner.Stack, Alias) : known?.Description;
  const generation = Alias?.Directory && recorded?.NodeID === '' && { Generation: view.index }; // after an empty start
  if (known === undefined)
    return [location, { Action: 'create', Volume: { ID: newID(), NodeID, Description, Owner, ...generation } }];
  const isOtherVolume = (Alias?.Volume ?? '') !== (known.Description?.Alias?.Volume ?? '');
  return [
    location,
    updateIfUnchanged('Volume', {
      ...known,
      Description,
      Owner,
      ...generation,
      IsUnwritten: false,
      IsGivenUp: false,
      IsMissing: Alias ? false : known.IsMissing,
    }),
    ...(isOtherVolume ? failReaders(view, NodeID, Name) : []),
  ];
}

const isBeingRetired = (view: View, nodeID: string, name: string) =>
  [...view.list('VolumeCopy')].some(
    (copy) => copy.Retired && copy.IsInPlace && copy.NodeID === nodeID && volumeNamesOf(copy).includes(name),
  );

/** A volume that a move or a restore has filled, and that the replica's next task did not get, becomes an old copy. */
function setAside({ now, newID }: MountPlan, volume: Volume, HeirNodeID: string): OperationInit[] {
  const { NodeID, Owner, Description } = volume;
  const StateAt = new Date(now).toISOString();
  const copy = { ID: newID(), NodeID, HeirNodeID, Stack: Owner?.Stack, Volumes: [Description!], StateAt };
  return [
    updateIfUnchanged('Volume', { ...volume, IsGivenUp: true }),
    { Action: 'create', VolumeCopy: { ...copy, Purpose: 'moved', IsInPlace: true } },
  ];
}

/** They would go on reading the volume of the former task. */
function failReaders(view: View, nodeID: string, name: string): OperationInit[] {
  const Err = `a new task has started with an empty anonymous volume in place of ${name}`;
  return [...view.list('VolumeWork')]
    .filter((work) => work.NodeID === nodeID && volumeNamesOf(work).includes(name) && !hasWorkEnded(work.Status))
    .filter(({ Action }) => ['send', 'keep', 'backup'].includes(Action))
    .map((work) => updateIfUnchanged('VolumeWork', { ...work, Status: { ...work.Status, State: 'failed', Err } }));
}

export const implicitLocations = (view: View): VolumeLocation[] =>
  [...view.list('VolumeLocation')].filter(
    ({ Volume, ServiceName }) => isDirectoryName(Volume) || parseAnonymousName(Volume)?.serviceName === ServiceName,
  );

export const volumeAt = (view: View, location: VolumeLocation): Volume | undefined =>
  volumeOfData(view, { replica: replicaOf(location), source: location.Volume, nodeID: location.NodeID });

export const engineNameOf = (volume: Volume): string => volume.Description?.Alias?.Volume || nameOfVolume(volume);
