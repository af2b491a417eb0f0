import { isDeepStrictEqual } from 'node:util';
import { imageLabel, stackLabel } from '../service/stack-label.js';
import type { Mount, VolumeDescription } from '../types.js';
import { isNamedVolume, requestedDriverOf, type VolumeDriver } from './storage.js';

// What a mount asks of its volume. The engine checks none of it: it uses any volume of that name, and creates an empty one where there is none.

/**
 * Whether a compose file says that the volume exists already. The API has no field for that: clients give the volumes of a stack its label, and
 * external ones options without labels. A mount that an update adds has no options, or an empty driver.
 */
export function isExternalVolume(mount: Mount, serviceLabels: Readonly<Record<string, string>>): boolean {
  const { VolumeOptions: options } = mount;
  if (!isNamedVolume(mount) || options === null || !serviceLabels[stackLabel] || !serviceLabels[imageLabel])
    return false;
  return options.DriverConfig === null && Object.keys(options.Labels).length === 0;
}

/** Whether the volume has another driver or other options than the mount asks for. A mount that names none takes a volume that was made by hand. */
export function differsFromRequest(volume: VolumeDescription, mount: Mount): boolean {
  const requested = requestedDriverOf(mount);
  if (requested.Driver !== 'local' || Object.keys(requested.Options).length > 0) {
    // A plugin may list a volume that was created through another node, which alone knows the options.
    const hasUnknownOptions = volume.Driver !== 'local' && Object.keys(volume.Options).length === 0;
    const isAnyOfPlugin = requested.Driver !== 'local' && Object.keys(requested.Options).length === 0;
    const Options = hasUnknownOptions || isAnyOfPlugin ? volume.Options : requested.Options;
    return !isSameDriver(volume, { ...requested, Options });
  }
  const isMadeByStack = volume.Labels[stackLabel] !== undefined;
  return isMadeByStack && mount.VolumeOptions?.Labels[stackLabel] !== undefined && !isSameDriver(volume, requested);
}

export function isSameDriver(a: VolumeDriver, b: VolumeDriver): boolean {
  const pluginOf = ({ Driver }: VolumeDriver) => Driver.replace(/:latest$/, '');
  return pluginOf(a) === pluginOf(b) && isDeepStrictEqual({ ...a.Options }, { ...b.Options });
}
