import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { namedMountsOf, namedVolumesOf } from '../../../manager/volumes/task-volumes.js';
import { isEnabled } from '../../../model/feature-level.js';
import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { OperationInit, Service, Volume } from '../../../model/types.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import { type View, wholeView } from '../../../store/view.js';
import { hasBackupsOrCopies } from './track-mounts.js';
import { latestTasksOf } from './writable-mounts.js';

/**
 * The stack that takes over a volume of a stack without services, as after a renaming; undefined if there is none. It must be the only one that
 * mounts the volume, and have all of it writable, which only an admin can grant: so it gains no access.
 */
export function heirOfVolume(view: View, volume: Volume): string | undefined {
  const [all, owner] = [wholeView(view), volume.Owner?.Stack];
  if (!owner || !isEnabled('data-guard', all.cluster())) return undefined;
  const uses = [...all.tasksOfNode(volume.NodeID)].filter(isDesiredUp).flatMap((task) =>
    namedVolumesOf(all, task)
      .filter(({ mount }) => mount.Source === nameOfVolume(volume))
      .map(({ mount }) => ({ mount, stack: all.get('Service', task.ServiceID)?.Spec?.Labels[stackLabel] })),
  );
  const stacks = new Set(uses.flatMap(({ stack }) => stack ?? []));
  const creator = volume.Description?.Labels[stackLabel] ?? '';
  if (stacks.has(creator)) return creator === owner ? undefined : creator; // it is deployed again
  if (stacks.size !== 1 || [...all.list('Service')].some((service) => stackOf(service) === owner)) return undefined;
  return uses.find(({ mount, stack }) => stack && !mount.ReadOnly && !mount.VolumeOptions?.Subpath)?.stack;
}

/** Backups and copies have only the volumes of their own stack. */
export function inheritVolumes(view: View, service: Service): OperationInit[] {
  const Stack = stackOf(service);
  if (Stack === '' || namedMountsOf(service.Spec?.TaskTemplate).length === 0) return [];
  return [...latestTasksOf(view, service).values()].flatMap((task) =>
    namedVolumesOf(view, task).flatMap(({ volume }) => {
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
