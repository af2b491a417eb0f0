import type { Caller } from '../../../../api/access/caller.js';
import { hasPrefixOf } from '../../../../api/volumes/volume-stacks.js';
import type { Service } from '../../../../model/types.js';
import { isDirectoryName } from '../../../../model/volume/aliases.js';
import { type View, wholeView } from '../../../../store/view.js';
import { mountTargetsOf } from '../../mounts/mount-targets.js';
import { hasImplicitName } from '../../mounts/resolve-names.js';
import { isOwnVolume } from './requests.js';

/**
 * The names in a snapshot of the caller's stack whose data is the caller's. The cluster's backups also save what an admin has only lent to a stack,
 * perhaps in part, and may have taken back since. `view`: the caller's.
 */
export function restorableVolumes(caller: Caller, view: View, stack: string, names: readonly string[]): string[] {
  const [all, services] = [wholeView(view), [...view.list('Service')]];
  return names.filter((name) => {
    if (isDirectoryName(name)) return services.some((service) => mountsAllOf(all, service, name));
    const volumes = [...all.volumesNamed(name)];
    if (volumes.length > 0) return volumes.every((volume) => isOwnVolume(caller, volume));
    return hasPrefixOf(stack, name) || services.some(({ Spec }) => hasImplicitName(all, Spec!, name));
  });
}

function mountsAllOf(view: View, service: Service, name: string): boolean {
  const targets = mountTargetsOf(view, service, name);
  const mounts = service.Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [];
  return mounts.some(({ Target, VolumeOptions }) => targets.includes(Target) && !VolumeOptions?.Subpath);
}
