import { factsOf, hasReason } from '../../model/reasons/reasons.js';
import { isJob } from '../../model/service/service-mode.js';
import { containerName } from '../../model/task/task-names.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Mount, Node, ServiceSpec, Task } from '../../model/types.js';
import { hostMountsOf, isTemplatedPath, isUnpinned } from '../../model/volume/host-mounts.js';
import {
  allowsOverlap,
  describeSource,
  isHeldBack,
  mountsConflict,
  parseSecondWriter,
  type SecondWriter,
  volumeOverlapLabel,
} from '../../model/volume/overlap.js';
import { requestedStorageOf, storageOf } from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';
import { type DataMount, dataMountsOf, futureTask } from './service-data.js';
import { commonSoleData, soleDataOf } from './sole-writer.js';
import { namedMountsOf, namedVolumesOf } from './task-volumes.js';

const reasonFor = (volume: string) =>
  `two tasks must not use the writable local ${describeSource(volume)} concurrently`;

const soleReasonFor = ({ source, isShared }: DataMount) =>
  `two tasks must not use the ${isShared ? 'shared' : 'replicated'} ${describeSource(source)} concurrently`;

/** Why the successor may start only once the other task of its slot has ended; '' if their volumes do not demand that. */
export function overlapReason(view: View, successor: Task, other: Task | undefined): string {
  const sole = other && commonSoleData(view, successor, other);
  if (sole) return soleReasonFor(sole);
  if (other?.NodeID !== successor.NodeID || !successor.Spec?.ContainerSpec?.Mounts.length) return '';
  // The node goes by the labels that the task was created with.
  const labels = view.get('Service', successor.ServiceID)?.Spec?.Labels ?? {};
  if (allowsOverlap(labels) && allowsOverlap(successor.ServiceLabels)) return '';
  const others = namedVolumesOf(view, other);
  const common =
    namedVolumesOf(view, successor).find(
      ({ mount, storage }) => storage !== 'shared' && others.some((one) => conflicts(mount, one.mount)),
    )?.mount.Source ?? commonPathOf(view, successor, other);
  return common === undefined ? '' : reasonFor(common);
}

/** The host paths that only one task of a slot may use at a time. */
function exclusiveDirectoriesOf(view: View, task: Task) {
  if (!view.get('Service', task.ServiceID)) return [];
  return dataMountsOf(view, task)
    .filter(({ kind, isShared, isDisposable }) => kind === 'directory' && !isShared && !isDisposable)
    .map(({ source, target, isWritable }) => ({ source, target, isReadOnly: !isWritable }));
}

function commonPathOf(view: View, successor: Task, other: Task): string | undefined {
  const others = exclusiveDirectoriesOf(view, other);
  return exclusiveDirectoriesOf(view, successor).find((own) => others.some((one) => mountsConflict(own, one)))?.source;
}

/** What the node needs for its own check of a task that is placed there. */
export function exclusivePathsOf(
  view: View,
  task: Task,
  NodeID: string,
  hasKeptVolumes: boolean,
): Pick<Task, 'ExclusivePaths'> {
  const hasMounts = hasKeptVolumes || task.Spec?.ContainerSpec?.Mounts.length;
  if (!hasMounts) return {};
  return { ExclusivePaths: { Paths: exclusiveDirectoriesOf(view, { ...task, NodeID }).map(({ source }) => source) } };
}

/** A node goes by what was true when the task was placed. Since then the path may have turned out to be no data, or a label may allow the overlap. */
function mayShareNow(view: View, task: Task, volume: string): boolean {
  if (allowsOverlap(view.get('Service', task.ServiceID)?.Spec?.Labels ?? {})) return true;
  return (
    Boolean(task.ExclusivePaths?.Paths.includes(volume)) &&
    !exclusiveDirectoriesOf(view, task).some(({ source }) => source === volume)
  );
}

export function isHeldNeedlessly(view: View, task: Task): boolean {
  const awaited = isHeldBack(task) ? factsOf(task.Status, 'volume-in-use')?.volume : undefined;
  return awaited !== undefined && hasReason(task.Status, 'unmanaged-predecessor') && mayShareNow(view, task, awaited);
}

export function secondWritersOn(view: View, { ID, Description, Status }: Node): (SecondWriter & { task: Task })[] {
  const reported = Description?.Limitations.find(({ Code }) => Code === 'second-writer');
  if (reported === undefined || Status?.State !== 'ready') return [];
  return reported.Subjects.map(parseSecondWriter).flatMap((writer) => {
    const task = view.get('Task', writer.taskID);
    return task?.NodeID === ID && !mayShareNow(wholeView(view), task, writer.volume) ? { ...writer, task } : [];
  });
}

export const awaitsUnmanagedContainer = (view: View, task: Task): boolean =>
  isDesiredUp(task) && hasReason(task.Status, 'unmanaged-predecessor') && !isHeldNeedlessly(view, task);

/** The same, where the successor's node has found what the store does not show: a volume that is not reported yet, or one of `volumes_from`. */
export function reportedOverlapReason(successor: Task, other: Task): string {
  if (!isHeldBack(successor) || successor.NodeID !== other.NodeID) return '';
  const awaited = factsOf(successor.Status, 'volume-in-use');
  if (awaited === undefined) return successor.Status!.Err;
  return awaited.container === containerName(other) ? reasonFor(awaited.volume) : '';
}

function conflicts(a: Mount, b: Mount): boolean {
  return a.Source === b.Source && !(a.ReadOnly && b.ReadOnly);
}

/** The volume or host path for which tasks with the specification will start only after those before them on their node, as it is written there. */
export function exclusiveVolumeOf(view: View, spec: ServiceSpec): string | undefined {
  if (allowsOverlap(spec.Labels)) return undefined;
  const mounts = namedMountsOf(spec.TaskTemplate);
  if (!spec.TaskTemplate?.ContainerSpec?.Mounts.length) return undefined;
  const tasks = [...view.tasksOfService(view.byName('Service', spec.Name)?.ID ?? '')];
  const running = tasks.filter(({ Status }) => Status?.State === 'running');
  const others = [...mounts, ...running.flatMap(({ Spec }) => namedMountsOf(Spec))];
  const isExclusive = (mount: Mount) => others.some((other) => conflicts(mount, other));
  const volume = mounts.find(
    (mount) => !isOfOneTask(mount.Source) && isExclusive(mount) && !isShared(view, mount, running),
  );
  if (volume !== undefined) return volume.Source;
  // Before a task has run, nobody knows whether a path is a configuration file.
  const inUse = running.flatMap((task) => exclusiveDirectoriesOf(view, task));
  return hostMountsOf(spec.TaskTemplate)
    .filter((mount) => mount.isWritable && !isOfOneTask(mount.path) && !isUnpinned(spec, mount))
    .find(({ path, target }) =>
      inUse.some((one) =>
        isTemplatedPath(path)
          ? one.target === target
          : mountsConflict(one, { source: path, target, isReadOnly: false }),
      ),
    )?.path;
}

function isOfOneTask(source: string): boolean {
  return /\{\{[^}]*\.Task\.(?:ID|Name)\b/.test(source);
}

/** By the volumes that running tasks have for the mount; else by those of its name; else by what it would create. */
function isShared(view: View, mount: Mount, running: readonly Task[]): boolean {
  const used = running.flatMap((task) => namedVolumesOf(view, task)).filter(({ source }) => source === mount.Source);
  if (used.length > 0) return used.every(({ storage }) => storage === 'shared');
  const named = [...view.volumesNamed(mount.Source)];
  if (named.length === 0) return requestedStorageOf(mount) === 'shared';
  return named.every(({ Description }) => Description !== null && storageOf(Description) === 'shared');
}

/** Says so where start-first is asked for, and will not apply. */
export function overlapWarnings(view: View, spec: ServiceSpec): string[] {
  const affected = [
    ...(spec.UpdateConfig?.Order === 'start-first' ? ['updates'] : []),
    ...(spec.RollbackConfig?.Order === 'start-first' ? ['rollbacks'] : []),
  ];
  if (affected.length === 0 || isJob(spec.Mode)) return [];
  const volume = exclusiveVolumeOf(view, spec);
  const shared = soleDataOf(view, futureTask(spec, 1), spec).find(({ isShared, isWritable }) => isShared && isWritable);
  const why = volume === undefined ? shared && soleReasonFor(shared) : reasonFor(volume);
  if (why === undefined) return [];
  return [
    `${affected.join(' and ')} of ${spec.Name} use stop-first instead of start-first: ${why}; ` +
      `if your application supports concurrent access, set the label ${volumeOverlapLabel}=allow`,
  ];
}
