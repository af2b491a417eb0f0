import { posix } from 'node:path';
import { stackLabel } from '../../model/service/stack-label.js';
import type { ServiceSpec } from '../../model/types.js';
import { directoryVolumeName } from '../../model/volume/aliases.js';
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
