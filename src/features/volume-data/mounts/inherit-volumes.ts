import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { OperationInit, Service, Task, Volume } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import { type View, wholeView } from '../../../store/view.js';
import { hasBackupsOrCopies } from './track-mounts.js';
import { latestTasksOf, writableMountsOf } from './writable-mounts.js';

/**
 * The stack that takes over a volume of a stack without services, as after a renaming; undefined if there is none. It must be the only one that
 * mounts the volume, and have all of it writable, which only an admin can grant: so it gains no access.
 */
export function heirOfVolume(view: View, volume: Volume): string | undefined {
  const [all, owner] = [wholeView(view), volume.Owner?.Stack];
  if (!owner) return undefined;
  const uses = [...all.tasksOfNode(volume.NodeID)].filter(isDesiredUp).flatMap((task) =>
    mountedVolumesOf(all, task)
      .filter(({ name }) => name === nameOfVolume(volume))
      .map(({ isWhole }) => ({ isWhole, stack: all.get('Service', task.ServiceID)?.Spec?.Labels[stackLabel] })),
  );
  const stacks = new Set(uses.flatMap(({ stack }) => stack ?? []));
  const creator = volume.Description?.Labels[stackLabel] ?? '';
  if (stacks.has(creator)) return creator === owner ? undefined : creator; // it is deployed again
  if (stacks.size !== 1 || [...all.list('Service')].some((service) => stackOf(service) === owner)) return undefined;
  return uses.find(({ isWhole, stack }) => stack && isWhole)?.stack;
}

/** Its named volumes, and its host directories by the names of their records. `isWhole`: all of it is writable. */
function mountedVolumesOf(view: View, task: Task): { name: string; isWhole: boolean }[] {
  const named = namedVolumesOf(view, task).map(({ mount }) => ({
    name: mount.Source,
    isWhole: !mount.ReadOnly && !mount.VolumeOptions?.Subpath,
  }));
  const directories = writableMountsOf(view, task).filter(({ kind }) => kind === 'directory');
  return [...named, ...directories.map(({ source }) => ({ name: directoryVolumeName(source), isWhole: true }))];
}

/** Backups and copies have only the volumes of their own stack. */
export function inheritVolumes(view: View, service: Service): OperationInit[] {
  const Stack = stackOf(service);
  if (Stack === '' || !service.Spec?.TaskTemplate?.ContainerSpec?.Mounts.length) return [];
  return [...latestTasksOf(view, service).values()].flatMap((task) =>
    mountedVolumesOf(view, task).flatMap(({ name }) => {
      const volume = view.volumeOn(task.NodeID, name);
      if (!volume || volume.Owner?.Stack === Stack) return [];
      const isWanted = hasBackupsOrCopies(view, service) || volume.Description?.Labels[stackLabel] === Stack;
      if (!isWanted || heirOfVolume(view, volume) !== Stack) return [];
      return updateIfUnchanged('Volume', {
        ...volume,
        Owner: { Stack, ServiceName: task.ServiceName, Slot: task.Slot },
      });
    }),
  );
}
