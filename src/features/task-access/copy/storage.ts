import { resolve } from 'node:path/posix';
import { ShoalError } from '../../../model/errors.js';
import { joinedNames } from '../../../model/text.js';
import { containsPath } from '../../../model/volume/directories.js';
import type { InspectedContainer } from '../inspect-container.js';
import type { TaskTarget } from '../task-target.js';

/** They exist only in the container's mount namespace. The engine would copy to and from what they cover, and report success. */
const kernelMounts = ['/dev', '/proc', '/sys'];

/** How long files at `path` last, and who sees them. The path has no symbolic links. Throws where the engine cannot copy. */
export function describeStorage(target: TaskTarget, container: InspectedContainer, path: string): string[] {
  const inMemory = [...kernelMounts, ...Object.keys(container.HostConfig.Tmpfs ?? {})];
  const mounts = [...container.Mounts, ...inMemory.map((Destination) => ({ Type: 'tmpfs', Destination, Name: '' }))]
    .map((mount) => ({ ...mount, Destination: resolve('/', mount.Destination) }))
    .sort((a, b) => b.Destination.length - a.Destination.length);
  const mount = mounts.find(({ Destination }) => containsPath(Destination, path));
  if (mount?.Type === 'tmpfs') {
    const message = `${mount.Destination} in ${target.name} is an in-memory file system, which the Docker Engine cannot copy to or from. Pipe the data through a command in the task instead`;
    throw new ShoalError('failed-precondition', message);
  }
  const warnings: string[] = [];
  if (mount === undefined) {
    const below = container.Mounts.map(({ Destination }) => Destination).filter((one) => containsPath(path, one));
    const except = below.length === 0 ? '' : ` (except ${joinedNames(below.sort(), 'and')})`;
    warnings.push(`${path}${except} is not in a volume or bind mount: the next task will not have the copy`);
  } else if (/^[0-9a-f]{64}$/.test(mount.Name ?? '') && !target.task.KeptVolumes?.Mounts.length) {
    warnings.push(`${mount.Destination} is an anonymous volume: the next task may start with an empty one`);
  }
  if (target.isOneOfSeveral) {
    const others = mount ? `see it only if they share the storage of ${mount.Destination}` : 'do not have it';
    warnings.push(`the copy went only to ${target.name} on ${target.nodeName}; other replicas ${others}`);
  }
  return warnings;
}
