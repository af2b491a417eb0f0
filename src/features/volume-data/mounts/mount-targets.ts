import type { Service } from '../../../model/types.js';
import { directoryVolumeName, parseAnonymousName } from '../../../model/volume/aliases.js';
import { hostPathOf } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';

/** Where the service's containers have the anonymous volume or directory of this name. None for other names. */
export function mountTargetsOf(view: View, { Spec }: Service, name: string): string[] {
  const anonymous = parseAnonymousName(name);
  if (anonymous !== undefined) return anonymous.serviceName === Spec?.Name ? [anonymous.target] : [];
  return (Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []).flatMap((mount) => {
    const [volume] = view.volumesNamed(mount.Source);
    const path = hostPathOf(mount, volume?.Description);
    return path !== undefined && directoryVolumeName(path) === name ? [mount.Target] : [];
  });
}
