import type { Caller } from '../../../api/access/caller.js';
import { requireRole } from '../../../api/access/permissions.js';
import { authorizeNestedMounts } from '../../../api/access/project-rules.js';
import type { Mount } from '../../../model/types.js';
import { hostPathOf, isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { type View, wholeView } from '../../../store/view.js';

/** Throws `forbidden` unless the caller's tasks can write all of the host directory anyway, and no other stack has a part of it. `view`: the caller's. */
export function authorizeDirectory(caller: Caller, view: View, directory: string, action: string): void {
  if (caller.role === 'admin') return;
  const all = wholeView(view);
  const writesAll = (mount: Mount) => {
    const [volume] = all.volumesNamed(mount.Source);
    return !mount.ReadOnly && !mount.VolumeOptions?.Subpath && hostPathOf(mount, volume?.Description) === directory;
  };
  const specs = [...view.list('Service')].flatMap(({ Spec }) => Spec?.TaskTemplate ?? []);
  const writers = specs.filter(({ ContainerSpec }) => ContainerSpec?.Mounts.some(writesAll));
  if (writers.length === 0) requireRole(caller, 'admin', `${action} that none of your services mounts writable`);
  for (const { ID, Spec } of all.list('Service'))
    if (!view.get('Service', ID) && hostMountsOf(Spec?.TaskTemplate).some(({ path }) => isPathWithin(path, directory)))
      requireRole(caller, 'admin', `${action} that a service outside your stacks uses`);
  for (const spec of writers) authorizeNestedMounts(caller, view, spec, action);
  // Such a task could put a symbolic link in its place after the node has checked.
  const parents = specs.flatMap(hostMountsOf).filter(({ path }) => path !== directory && isPathWithin(directory, path));
  if (parents.some(({ isWritable }) => isWritable))
    requireRole(caller, 'admin', `${action} whose parent one of your services mounts writable`);
}
