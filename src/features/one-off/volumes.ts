import { hostDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { hasOtherMountAt, implicitMounts, tracksData } from '../../manager/volumes/implicit-mounts.js';
import { volumeLocationID } from '../../manager/volumes/replica-data.js';
import { namedVolumesOf } from '../../manager/volumes/task-volumes.js';
import { complete } from '../../model/encoding/codec.js';
import { ShoalError } from '../../model/errors.js';
import { nodesSatisfying } from '../../model/node/constraints.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { isDesiredUp, isFinal } from '../../model/task/task-states.js';
import { joinedNames } from '../../model/text.js';
import type { Mount, Service, Task } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
import { cleanPath, isPathWithin, isSystemPath } from '../../model/volume/directories.js';
import { requestedStorageOf } from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';
import { type WritableMount, writableMountsOf } from '../volume-data/mounts/writable-mounts.js';
import type { VolumeMode } from './terms.js';

/** What a one-off task gets of its service's data. */
export interface DataAccess {
  mounts: Mount[];
  /** The anonymous volumes of the replica's running task. */
  kept: Mount[];
  /** The only node that it may run on; '' leaves that to the scheduler, which knows where named volumes are. */
  nodeID: string;
  /** It may write because nothing else uses the data, so that must stay so. */
  isExclusive: boolean;
  notices: string[];
}

const holdsData = (mount: Mount): boolean =>
  mount.Type === 'bind'
    ? !isSystemPath(cleanPath(mount.Source))
    : mount.Type === 'volume' && requestedStorageOf(mount) !== 'memory';

/**
 * `replica`: the task whose data it gets, without an ID if none has run. `givenNodeID`: that of `--node`, or ''. Without a `mode` the data is writable
 * only while the service is scaled to 0 and no other service has it.
 */
export function planDataAccess(
  view: View,
  service: Service,
  replica: Task,
  givenNodeID: string,
  mode: VolumeMode | undefined,
): DataAccess {
  const { Name, Mode, TaskTemplate: template } = service.Spec!;
  const given = template!.ContainerSpec!.Mounts;
  if (mode === 'none') {
    const mounts = given.filter((mount) => !holdsData(mount));
    return { mounts, kept: [], nodeID: givenNodeID, isExclusive: false, notices: [] };
  }
  const all = wholeView(view); // an admin may have given it a volume of another stack
  const writable = writableMountsOf(all, { ...replica, Spec: template });
  const kept = writable
    .filter(({ kind, target }) => kind === 'anonymous' && isDesiredUp(replica) && !hasOtherMountAt(template, target))
    .map(({ source, target }) => complete('Mount', { Type: 'volume', Source: source, Target: target }));
  const anonymous = new Set([...kept, ...(implicitMounts(all).get(Name) ?? [])].flatMap(({ Target }) => Target || []));
  const ofImage = [...anonymous]
    .filter((path) => !given.some(({ Target }) => cleanPath(Target) === path))
    .map((Target) => complete('Mount', { Type: 'volume', Target }));
  const mounts = [...given, ...ofImage];
  const data = mounts.filter(
    (mount) => holdsData(mount) && (mount.Source !== '' || anonymous.has(cleanPath(mount.Target))),
  );
  const nodeID = chooseNode(all, service, replica, givenNodeID, data);
  const isScaledAway = Mode?.Replicated?.Replicas === 0 && !service.ScaleStatus && !service.ScheduleStatus;
  const isStopped = isScaledAway || service.Stop?.Phase === 'stopped';
  const isFree = isStopped && !isUsedByOthers(all, Name, writable, nodeID);
  const isWritable = mode === 'share' || (mode === undefined && isFree);
  const paths = data.filter(({ ReadOnly }) => !ReadOnly).map(({ Target }) => Target);
  const isDefault = mode === undefined && paths.length > 0;
  const notice = `Mounting ${joinedNames(paths, 'and')} read-only, because other tasks may be using the data. To allow writes, add: --volumes share`;
  return {
    mounts: mounts.map((mount) => (data.includes(mount) ? existingMount(mount, isWritable) : mount)),
    kept,
    nodeID,
    isExclusive: isDefault && isFree,
    notices: isDefault && !isFree ? [notice] : [],
  };
}

/** A host directory that is missing is not created: the data is elsewhere then. */
function existingMount(mount: Mount, isWritable: boolean): Mount {
  const BindOptions = mount.BindOptions && { ...mount.BindOptions, CreateMountpoint: false };
  return { ...mount, BindOptions, ReadOnly: mount.ReadOnly || !isWritable };
}

function chooseNode(view: View, service: Service, replica: Task, givenNodeID: string, data: readonly Mount[]): string {
  const { Name, TaskTemplate } = service.Spec!;
  const local = data.filter((mount) => mount.Type === 'bind' || requestedStorageOf(mount) !== 'shared');
  if (local.length === 0) return givenNodeID;
  if (givenNodeID && replica.NodeID && givenNodeID !== replica.NodeID) {
    const message = `the data of ${Name} is on node ${nodeNameByID(view, replica.NodeID)}. To run without it, add: --volumes none`;
    throw new ShoalError('failed-precondition', message);
  }
  const known = replica.NodeID || givenNodeID;
  if (known !== '') return known;
  const isLocated = (source: string) =>
    view.get('VolumeLocation', volumeLocationID(source, { serviceName: Name, slot: replica.Slot }))?.NodeID;
  const sources = [
    ...local.map(({ Source }) => Source),
    ...hostDirectoriesOf(view, service.Spec).map(({ path }) => directoryVolumeName(path)),
  ];
  const isTracked = (mount: Mount) =>
    tracksData(service) &&
    (sources.some(isLocated) || (mount.Type === 'volume' && requestedStorageOf(mount) === 'local'));
  const untracked = local.find((mount) => !mount.ReadOnly && !isTracked(mount));
  if (untracked === undefined || nodesSatisfying(view.list('Node'), TaskTemplate).length < 2) return '';
  throw new ShoalError(
    'failed-precondition',
    `${Name} has no task that shows which node has its data in ${untracked.Source}: name that node with --node`,
  );
}

function isUsedByOthers(view: View, serviceName: string, own: readonly WritableMount[], nodeID: string): boolean {
  if (own.length === 0) return false;
  const overlaps = (other: WritableMount, task: Task) =>
    own.some(({ kind, source }) => {
      if (kind !== 'directory' || other.kind !== 'directory') return source === other.source;
      return (
        [task.NodeID, ''].includes(nodeID) && (isPathWithin(source, other.source) || isPathWithin(other.source, source))
      );
    });
  return [...view.list('Task')]
    .filter(
      (task) =>
        task.ServiceName !== serviceName &&
        task.Spec?.ContainerSpec?.Mounts.length &&
        !isFinal(task.Status?.State ?? ''),
    )
    .some((task) => writableMountsOf(view, task).some((mount) => overlaps(mount, task)));
}

/** For a task that has a node, such as a migration before the service's first start. */
export function newVolumeNotices(view: View, task: Task): string[] {
  return namedVolumesOf(wholeView(view), task)
    .filter(({ volume, storage }) => storage === 'local' && (!volume || volume.IsUnwritten))
    .map(
      ({ mount }) => `The volume ${mount.Source} is new on node ${nodeNameByID(view, task.NodeID)}: it has no data yet`,
    );
}
