import type { Task } from '../../model/types.js';
import { boundDirectoryOf } from '../../model/volume/directories.js';
import { mountsConflict } from '../../model/volume/overlap.js';
import { storageOf } from '../../model/volume/storage.js';
import { labelNames } from '../../worker/container/labels.js';
import type { ContainerMount, ContainerSummary, ListedContainer } from '../../worker/engine/container.js';
import type { Engine } from '../../worker/engine/engine.js';
import { type DataUser, isPredecessor, isUnmanaged } from './predecessors.js';

export interface Overlap {
  container: ListedContainer;
  /** The task's volume or host path. */
  volume: string;
}

export const taskOf = ({ labels }: Pick<ContainerSummary, 'labels'>): string => labels[labelNames.taskID] ?? '';

/** The data that the task's container `own` must not share with `candidates`. Only its predecessors count. */
export async function findOverlaps(
  engine: Engine,
  task: Task,
  own: ListedContainer,
  candidates: readonly ListedContainer[],
): Promise<Overlap[]> {
  const users = candidates.flatMap((container) => container.mounts.map((mount) => ({ container, mount })));
  const precedes = (other: DataUser, mount: ContainerMount) => isPredecessor(task, { container: own, mount }, other);
  // Listing volumes waits for every volume plugin.
  if (!own.mounts.some((mount) => users.some((other) => precedes(other, mount)))) return [];
  const volumes = new Map((await engine.volumes.list()).map((volume) => [volume.Name, volume]));
  const located = (mount: ContainerMount) => {
    const volume = task.ExclusivePaths && volumes.get(mount.source);
    return { ...mount, source: (volume && boundDirectoryOf(volume)) ?? mount.source };
  };
  return own.mounts.flatMap((mount) => {
    const volume = volumes.get(mount.source);
    if (volume === undefined && !task.ExclusivePaths?.Paths.includes(mount.source)) return [];
    const isShared = volume !== undefined && storageOf(volume) === 'shared';
    return users
      .filter(({ container }) => !isShared || (task.ExclusivePaths && isUnmanaged(container)))
      .filter((other) => precedes(other, mount) && mountsConflict(located(mount), located(other.mount)))
      .map(({ container }) => ({ container, volume: mount.source }));
  });
}
