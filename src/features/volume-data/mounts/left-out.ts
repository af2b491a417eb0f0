import { posix } from 'node:path';
import { hostPathOn, managedDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { backupsOfVolume } from '../../../manager/volumes/lost-data.js';
import { futureTask } from '../../../manager/volumes/service-data.js';
import { volumePlacementLabel, volumePlacementOf } from '../../../model/service/local-volumes.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { joinedNames } from '../../../model/text.js';
import type { Service, ServiceSpec, Task, VolumeUse } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import {
  cleanPath,
  isPathWithin,
  labelledDirectoriesOf,
  volumeDirectoriesLabel,
} from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from '../backups/labels.js';
import { dataFileAdvice } from './host-files.js';
import { heirOfVolume } from './inherit-volumes.js';
import { latestTasksOf, stableNameOf, type WritableMount, writableMountsOf } from './writable-mounts.js';

type Replica = Pick<VolumeUse, 'ServiceName' | 'Slot'>;

const coveredPathsOf = ({ Labels }: ServiceSpec) => backupLabels.covers.read(Labels)?.split(',').map(cleanPath) ?? [];

/** The writable mounts of the task whose data is in none of the volumes `names`. */
export function leftOutMounts(view: View, task: Task, names: readonly string[]): WritableMount[] {
  const mounts = writableMountsOf(view, task);
  const isIncluded = (path: string): boolean =>
    path !== '/' && (names.includes(directoryVolumeName(path)) || isIncluded(posix.dirname(path)));
  return mounts.filter((mount) => {
    if (mount.kind === 'directory') return !isIncluded(mount.source);
    return !names.includes(mount.source) && !(mount.kind === 'anonymous' && names.includes(stableNameOf(task, mount)));
  });
}

/** One for each writable mount of the replicas that an operation on the volumes `names` leaves out. `view`: the caller's. `nodeID`: where their tasks are to run. */
export function leftOutWarnings(
  view: View,
  operation: string,
  replicas: readonly Replica[],
  names: readonly string[],
  nodeID = '',
): string[] {
  const warnings = replicas.flatMap(({ ServiceName, Slot }) => {
    const service = view.byName('Service', ServiceName);
    if (!service?.Spec) return [];
    const global =
      Slot === 0 ? [...view.tasksOfService(service.ID)].findLast(({ NodeID }) => NodeID === nodeID) : undefined;
    const task = global ?? latestTasksOf(view, service).get(Slot) ?? futureTask(service.Spec, Slot);
    return leftOutMounts(view, task, names).map((mount) => leftOutWarning(operation, service.Spec!, mount));
  });
  return [...new Set(warnings)];
}

/** The writable mounts that backups and copies of a service with this spec leave out. */
export function unmanagedMounts(view: View, spec: ServiceSpec): WritableMount[] {
  if (!spec.TaskTemplate?.ContainerSpec?.Mounts.length) return [];
  const names = managedDirectoriesOf(view, spec).map(directoryVolumeName);
  const service = view.byName('Service', spec.Name);
  const [latest] = service ? latestTasksOf(view, service).values() : [];
  const task = { ...futureTask(spec, 1), NodeID: latest?.NodeID ?? '' };
  const isCovered = ({ isFile, target }: WritableMount) => isFile && coveredPathsOf(spec).includes(target);
  return leftOutMounts(view, task, names).filter((mount) => mount.kind !== 'named' && !isCovered(mount));
}

/** The targets of SQLite databases that are backed up as single files. Their journals lie beside them in the container, where the mount does not reach. */
export function databasesWithoutJournal(view: View, spec: ServiceSpec): string[] {
  const databases = managedDirectoriesOf(view, spec).filter((path) =>
    [...view.volumesNamed(directoryVolumeName(path))].some(({ NodeID }) => hostPathOn(view, NodeID, path)?.IsSQLite),
  );
  return hostMountsOf(spec.TaskTemplate)
    .filter(
      ({ path, target, isWritable }) =>
        isWritable && databases.includes(path) && !coveredPathsOf(spec).includes(target),
    )
    .map(({ target }) => target);
}

export const leftOutOfSpec = (view: View, operation: string, spec: ServiceSpec): string[] =>
  unmanagedMounts(view, spec).map((mount) => leftOutWarning(operation, spec, mount));

/** What the spec does not show: backups lack the volumes of other stacks. */
export function leftOutOfTasks(view: View, service: Service): string[] {
  const [spec, stack] = [service.Spec!, stackOf(service)];
  const isLeftOut = ({ NodeID }: Task, { kind, source }: WritableMount) => {
    const isDirectory = managedDirectoriesOf(view, spec).includes(source);
    if (stack === '' || (kind !== 'named' && !isDirectory)) return false;
    const name = isDirectory ? directoryVolumeName(source) : source;
    const volume = view.volumeOn(NodeID, name);
    if (!volume?.Owner || volume.Owner.Stack === stack || heirOfVolume(view, volume) === stack) return false;
    return !backupsOfVolume(view, NodeID, name).some(({ Location }) => Location);
  };
  const warnings = [...latestTasksOf(view, service).values()].filter(isDesiredUp).flatMap((task) =>
    writableMountsOf(view, task)
      .filter((mount) => isLeftOut(task, mount))
      .map((mount) => `${leftOutWarning('the backup', spec, mount)} (it does not belong to this stack)`),
  );
  return [...new Set(warnings)];
}

/** A dump stands for the data of one mount, but hardly for that of several. Only a `task` that has run has anonymous volumes. */
export function dumpWarnings(view: View, spec: ServiceSpec, task = futureTask(spec, 1)): string[] {
  const mounts = writableMountsOf(view, task).filter(
    (one, _, all) =>
      one.kind !== 'anonymous' || !all.some((other) => other !== one && isPathWithin(one.target, other.target)),
  );
  const names = mounts
    .filter(({ target }) => !coveredPathsOf(spec).includes(target))
    .map(({ kind, source, target }) => `${kind === 'anonymous' ? 'an anonymous volume' : source} at ${target}`);
  if (mounts.length < 2 || names.length === 0) return [];
  return [
    `the backup of ${spec.Name} has only the output of its command, and leaves out the files of ${joinedNames(names, 'and')}`,
  ];
}

export { futureTask };

export function leftOutWarning(
  operation: string,
  { Name, Labels, Mode }: Pick<ServiceSpec, 'Name' | 'Labels'> & Partial<ServiceSpec>,
  { kind, source, target, isFile }: WritableMount,
): string {
  const isManaged = labelledDirectoriesOf(Labels).some((path) => isPathWithin(source, path));
  const why = isGlobal(Mode)
    ? ' (a global service)'
    : volumePlacementOf(Labels) === 'ignore'
      ? ` (${volumePlacementLabel}=ignore)`
      : '';
  const advice = isManaged || why ? '' : `; an admin can include a directory with the label ${volumeDirectoriesLabel}`;
  const what = {
    named: `the volume ${source}`,
    anonymous: 'an anonymous volume',
    directory:
      isFile && !why
        ? `the single file ${source}; to include it, ${dataFileAdvice}`
        : `the host path ${source}${advice}`,
    driver: `the volume ${source}, which has a driver or options`,
  };
  return `${operation} leaves out ${target} of ${Name}: ${what[kind]}${why}`;
}
