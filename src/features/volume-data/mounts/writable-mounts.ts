import { hasOtherMountAt } from '../../../manager/volumes/implicit-mounts.js';
import { hasRun } from '../../../manager/volumes/replica-data.js';
import { expandedMount } from '../../../manager/volumes/task-volumes.js';
import type { Service, Task, VolumeContents } from '../../../model/types.js';
import { anonymousVolumeName } from '../../../model/volume/aliases.js';
import { cleanPath, hostPathOf, isSystemPath } from '../../../model/volume/directories.js';
import { isUnpinnedTarget, mountedKeptVolumes } from '../../../model/volume/kept-volumes.js';
import { isNamedVolume, requestedDriverOf, storageOf, type VolumeDriver } from '../../../model/volume/storage.js';
import { type View, wholeView } from '../../../store/view.js';
import { holdsNoData, isDataFile } from './host-files.js';

/** What a node has found in the task's anonymous volume. */
export function contentsOfVolume(view: View, task: Task, name: string): VolumeContents | undefined {
  return wholeView(view).volumeOn(task.NodeID, name)?.Description?.Contents;
}

/** A place outside its container where a task can keep data. */
export interface WritableMount {
  /** `driver`: a volume whose data is not in the engine's own directory. */
  kind: 'named' | 'anonymous' | 'directory' | 'driver';
  /** The engine's name of the volume, or the host path. */
  source: string;
  target: string;
  /** The `directory` is a single file. */
  isFile?: true;
}

/** Without tmpfs mounts, sockets, devices, and anonymous volumes that have only an image's files or a cache. Anonymous volumes are known once the task's node has reported them. */
export function writableMountsOf(view: View, task: Task): WritableMount[] {
  const mounts: WritableMount[] = [];
  const addVolume = (kind: WritableMount['kind'], source: string, target: string, driver: VolumeDriver) => {
    const isPlain = driver.Driver === 'local' && Object.keys(driver.Options).length === 0;
    if (storageOf(driver) !== 'memory') mounts.push({ kind: isPlain ? kind : 'driver', source, target });
  };
  for (const written of task.Spec?.ContainerSpec?.Mounts.filter(({ ReadOnly }) => !ReadOnly) ?? []) {
    const mount = expandedMount(view, task, written);
    const driver = view.volumeOn(task.NodeID, mount.Source)?.Description ?? requestedDriverOf(mount);
    const [path, target] = [hostPathOf(mount, driver), cleanPath(mount.Target)];
    if (path === undefined && isNamedVolume(mount)) addVolume('named', mount.Source, target, driver);
    if (path !== undefined && !isSystemPath(path) && !holdsNoData(view, task, path, target))
      mounts.push({
        kind: 'directory',
        source: path,
        target,
        ...(isDataFile(view, path) && { isFile: true }),
      });
  }
  for (const { Source, Target } of mountedKeptVolumes(task))
    mounts.push({ kind: 'anonymous', source: Source, target: Target });
  for (const { Description, Owner } of view.volumesOfNode(task.NodeID)) {
    if (Description?.Anonymous?.TaskID !== task.ID || Description.Anonymous.ReadOnly) continue;
    if ((Owner?.ServiceName || task.ServiceName) !== task.ServiceName) continue; // borrowed with `volumes_from`
    const target = cleanPath(Description.Anonymous.Target);
    if (['image', 'scratch'].includes(contentsOfVolume(view, task, Description.Name) ?? '')) continue;
    if (isUnpinnedTarget(view.get('Service', task.ServiceID)?.Spec, target)) continue;
    if (!hasOtherMountAt(task.Spec, target) && !mounts.some((mount) => mount.target === target))
      addVolume('anonymous', Description.Name, target, Description);
  }
  return mounts;
}

export const stableNameOf = ({ ServiceName, Slot }: Task, { target }: WritableMount): string =>
  anonymousVolumeName(ServiceName, Slot, target);

/** By slot: the newest task that has run. */
export function latestTasksOf(view: View, service: Service): ReadonlyMap<number, Task> {
  const tasks = [...view.tasksOfService(service.ID)].filter(hasRun).sort((a, b) => a.CreatedIndex - b.CreatedIndex);
  return new Map(tasks.map((task) => [task.Slot, task]));
}
