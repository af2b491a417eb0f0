import { posix } from 'node:path';
import { hostPathOn, managedDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { futureTask } from '../../../manager/volumes/service-data.js';
import { volumePlacementLabel, volumePlacementOf } from '../../../model/service/local-volumes.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import type { ServiceSpec, Task, VolumeUse } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isPathWithin, labelledDirectoriesOf, volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import type { View } from '../../../store/view.js';
import { coveredPathsOf } from '../backups/host-paths.js';
import { savedPathsOf } from './aliased-volumes.js';
import { dataFileAdvice } from './host-files.js';
import { latestTasksOf, stableNameOf, type WritableMount, writableMountsOf } from './writable-mounts.js';

type Replica = Pick<VolumeUse, 'ServiceName' | 'Slot'>;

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

/** The writable mounts that copies of a service with this spec leave out. */
function unmanagedMounts(view: View, spec: ServiceSpec): WritableMount[] {
  if (!spec.TaskTemplate?.ContainerSpec?.Mounts.length) return [];
  const names = managedDirectoriesOf(view, spec).map(directoryVolumeName);
  const service = view.byName('Service', spec.Name);
  const [latest] = service ? latestTasksOf(view, service).values() : [];
  const task = { ...futureTask(spec, 1), NodeID: latest?.NodeID ?? '' };
  const isCovered = ({ isFile, target }: WritableMount) => isFile && coveredPathsOf(spec.Labels).includes(target);
  return leftOutMounts(view, task, names).filter((mount) => mount.kind !== 'named' && !isCovered(mount));
}

/** The targets of SQLite databases that are backed up as single files. Their journals lie beside them in the container, where the mount does not reach. */
export function databasesWithoutJournal(view: View, spec: ServiceSpec): string[] {
  const databases = savedPathsOf(view, spec).filter((path) =>
    [...view.volumesNamed(directoryVolumeName(path))].some(({ NodeID }) => hostPathOn(view, NodeID, path)?.IsSQLite),
  );
  return hostMountsOf(spec.TaskTemplate)
    .filter(
      ({ path, target, isWritable }) =>
        isWritable && databases.includes(path) && !coveredPathsOf(spec.Labels).includes(target),
    )
    .map(({ target }) => target);
}

export const leftOutOfSpec = (view: View, operation: string, spec: ServiceSpec): string[] =>
  unmanagedMounts(view, spec).map((mount) => leftOutWarning(operation, spec, mount));

/** The mounts that a dump may lack: it stands for the data of one mount, but hardly for that of several. Only a `task` that has run has anonymous volumes. */
export function undumpedMounts(view: View, spec: ServiceSpec, task: Task): WritableMount[] {
  const mounts = writableMountsOf(view, task).filter(
    (one, _, all) =>
      one.kind !== 'anonymous' || !all.some((other) => other !== one && isPathWithin(one.target, other.target)),
  );
  return mounts.length < 2 ? [] : mounts.filter(({ target }) => !coveredPathsOf(spec.Labels).includes(target));
}

type NamedSpec = Pick<ServiceSpec, 'Name' | 'Labels'> & Partial<ServiceSpec>;

export const leftOutWarning = (operation: string, spec: NamedSpec, mount: WritableMount): string =>
  `${operation} leaves out ${mount.target} of ${spec.Name}: ${describeLeftOut(spec, mount)}`;

export function describeLeftOut({ Labels, Mode }: NamedSpec, { kind, source, isFile }: WritableMount): string {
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
  return what[kind] + why;
}
