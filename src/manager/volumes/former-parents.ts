import { posix } from 'node:path';
import { stackLabel } from '../../model/service/stack-label.js';
import type { ServiceSpec } from '../../model/types.js';
import { directoryVolumeName, isDirectoryName } from '../../model/volume/aliases.js';
import { isPathWithin } from '../../model/volume/directories.js';
import type { View } from '../../store/view.js';

/**
 * The outermost project directory around `path` that a removed service of the stack has left. Services are removed and created one at a time, and the data
 * must keep one name meanwhile: a move under one name would leave the record of the other behind.
 */
export function parentOfRemovedService(view: View, spec: ServiceSpec, path: string): string | undefined {
  const parent = posix.dirname(path);
  if (parent === '/') return undefined;
  const name = directoryVolumeName(parent);
  const isLeft =
    [...view.volumesNamed(name)].some(
      ({ Description, Owner }) => Description?.Alias?.ProjectPath && Owner?.Stack === spec.Labels[stackLabel],
    ) &&
    [...view.list('VolumeLocation')].some(
      ({ Volume, ServiceName }) => Volume === name && !view.byName('Service', ServiceName),
    );
  return parentOfRemovedService(view, spec, parent) ?? (isLeft ? parent : undefined);
}

/** The recorded locations of project directories. */
function projectLocations(view: View) {
  return [...view.list('VolumeLocation')].flatMap((location) => {
    if (!isDirectoryName(location.Volume)) return [];
    const volume = [...view.volumesNamed(location.Volume)].find(({ Description }) => Description?.Alias?.ProjectPath);
    return volume ? { ...location, directory: volume.Description!.Alias!.Directory, stack: volume.Owner?.Stack } : [];
  });
}

/**
 * Returns what names the former project directories, inside or around a path, that have its newest data. Its tasks need those too until one has run:
 * other nodes may have a stale copy. `current`: the directories that services have now.
 */
export function formerNamesFinder(view: View, current: ReadonlyMap<string, unknown>) {
  const all = projectLocations(view);
  const left = all.filter(({ directory, NodeID }) => NodeID !== '' && !current.has(directory));
  return ({ Labels }: ServiceSpec, path: string): string[] =>
    left.flatMap(({ directory, stack, TaskIndex, Volume }) => {
      const [outer, inner] = directory.length < path.length ? [directory, path] : [path, directory];
      if (stack !== (Labels[stackLabel] ?? '') || !current.has(path) || !isPathWithin(inner, outer)) return [];
      const isSuperseded = all.some((other) => other.TaskIndex > TaskIndex && isPathWithin(inner, other.directory));
      return isSuperseded || hasSucceeded(view, path, directory) ? [] : Volume;
    });
}

/** Whether the last task of the former directory, or a later one, has run with `path`. */
export const hasSucceeded = (view: View, path: string, former: string): boolean =>
  lastUseOf(view, path) >= lastUseOf(view, former);

function lastUseOf(view: View, directory: string): number {
  const name = directoryVolumeName(directory);
  return Math.max(
    -1,
    ...[...view.list('VolumeLocation')].flatMap(({ Volume, TaskIndex }) => (Volume === name ? TaskIndex : [])),
  );
}
