import { complete } from '../../model/encoding/codec.js';
import type { ServiceSpec, Task, VolumeContents } from '../../model/types.js';
import { cleanPath, hostPathOf, isSystemPath } from '../../model/volume/directories.js';
import { hostMountsOf, isUnpinned } from '../../model/volume/host-mounts.js';
import { isUnpinnedTarget, mountedKeptVolumes } from '../../model/volume/kept-volumes.js';
import { uploadOf } from '../../model/volume/project-mounts.js';
import { isNamedVolume, requestedDriverOf, storageOf, type VolumeDriver } from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';
import { hostPathOn, kindsOf, mayBeData } from './host-directories.js';
import { hasOtherMountAt, keptMountsOf } from './implicit-mounts.js';
import { expandedMount, namedVolumesOf } from './task-volumes.js';

/** A place outside its container where a task has data. */
export interface DataMount {
  /** `driver`: a volume whose data is not in the engine's own directory. */
  kind: 'named' | 'anonymous' | 'directory' | 'driver';
  /** The engine's name of the volume, or the host path. */
  source: string;
  target: string;
  isWritable: boolean;
  /** Other nodes may have the same data under that source: it is on a file server, or with a plugin. */
  isShared: boolean;
  /** The `directory` is a single file. */
  isFile?: true;
  /** The `directory` is not the service's own: it is in `shoal.volume.unpinned`, or every node has it. */
  isDisposable?: true;
}

/** What a node has found in the task's anonymous volume. */
export function contentsOfVolume(view: View, task: Task, name: string): VolumeContents | undefined {
  return wholeView(view).volumeOn(task.NodeID, name)?.Description?.Contents;
}

/**
 * What data the task has, for every guard. Without tmpfs mounts, sockets, devices, configuration files, and anonymous volumes that have only an image's
 * files or a cache. A host path counts until a node reports that it is none of that; an anonymous volume, once its node has reported it.
 */
export function dataMountsOf(view: View, task: Task): DataMount[] {
  const spec = view.get('Service', task.ServiceID)?.Spec ?? ({ Labels: task.ServiceLabels } as ServiceSpec);
  const mounts: DataMount[] = [];
  const addVolume = (data: Omit<DataMount, 'isShared'>, driver: VolumeDriver) => {
    const isPlain = driver.Driver === 'local' && Object.keys(driver.Options).length === 0;
    const storage = storageOf(driver);
    if (storage !== 'memory')
      mounts.push({ ...data, kind: isPlain ? data.kind : 'driver', isShared: storage !== 'local' });
  };
  for (const written of task.Spec?.ContainerSpec?.Mounts ?? []) {
    const mount = expandedMount(view, task, written);
    const driver = view.volumeOn(task.NodeID, mount.Source)?.Description ?? requestedDriverOf(mount);
    const [path, target, isWritable] = [hostPathOf(mount, driver), cleanPath(mount.Target), !mount.ReadOnly];
    if (path === undefined && isNamedVolume(mount))
      addVolume({ kind: 'named', source: mount.Source, target, isWritable }, driver);
    if (path === undefined || isSystemPath(path) || !mayBeData(view, { path, upload: uploadOf(task.Spec!, target) }))
      continue;
    const kinds = kindsOf(view, path);
    const isFile = kinds.has('data-file');
    const kind = hostPathOn(view, task.NodeID, path)?.Kind ?? 'unknown';
    const own = hostMountsOf(task.Spec).find((one) => one.target === target);
    const isDisposable = own ? isUnpinned(spec, own) : hostPathOf(written) !== undefined;
    mounts.push({
      kind: 'directory',
      source: path,
      target,
      isWritable,
      isShared: kind === 'unknown' ? kinds.has('shared') : kind === 'shared',
      ...(isFile && { isFile }),
      ...(isDisposable && { isDisposable }),
    });
  }
  for (const { Source, Target } of mountedKeptVolumes(task))
    mounts.push({ kind: 'anonymous', source: Source, target: Target, isWritable: true, isShared: false });
  for (const { Description, Owner } of view.volumesOfNode(task.NodeID)) {
    if (Description?.Anonymous?.TaskID !== task.ID || Description.Anonymous.ReadOnly) continue;
    if ((Owner?.ServiceName || task.ServiceName) !== task.ServiceName) continue; // borrowed with `volumes_from`
    const target = cleanPath(Description.Anonymous.Target);
    if (['image', 'scratch'].includes(contentsOfVolume(view, task, Description.Name) ?? '')) continue;
    if (isUnpinnedTarget(spec, target) || hasOtherMountAt(task.Spec, target)) continue;
    if (!mounts.some((mount) => mount.target === target))
      addVolume({ kind: 'anonymous', source: Description.Name, target, isWritable: true }, Description);
  }
  return mounts;
}

/** Whether the task has data that its successor on another node would not have, or an anonymous volume that may not be reported yet. */
export const hasDataOnNode = (view: View, task: Task): boolean =>
  task.Spec?.ContainerSpec?.Mounts.some(({ Type, Source }) => Type === 'volume' && Source === '') ||
  namedVolumesOf(view, task).some(({ storage }) => storage === 'folder') || // nobody knows whether other nodes have it
  dataMountsOf(view, task).some(({ kind, isWritable, isShared }) => !isShared && (isWritable || kind !== 'directory'));

/** What data a new task of the service would have, with the anonymous volumes that it would take over. */
export function dataOfService(view: View, spec: ServiceSpec): DataMount[] {
  return dataMountsOf(view, { ...futureTask(spec, 1), KeptVolumes: { Mounts: keptMountsOf(view, spec.Name) } });
}

/** A task of the slot as the spec would make it, before it has a node. */
export function futureTask({ Name, Labels, TaskTemplate }: ServiceSpec, Slot: number): Task {
  return complete('Task', { ServiceName: Name, ServiceLabels: Labels, Spec: TaskTemplate, Slot });
}
