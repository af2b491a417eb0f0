import type { Mount, Volume, VolumeDescription } from '../types.js';

/**
 * Where the data of a volume is.
 *
 * - `local`: on its node only, in the engine's own folder or on a disk that the options name.
 * - `folder`: in a folder that the options name. Only the node's owner knows whether other nodes see the same one.
 * - `memory`: in a tmpfs, which is gone when the last container that mounts it stops.
 * - `shared`: on a file server, or wherever a plugin keeps it.
 */
export type Storage = 'local' | 'folder' | 'memory' | 'shared';

/** What decides where a volume's data is. It cannot be changed once the volume exists. */
export type VolumeDriver = Pick<VolumeDescription, 'Driver' | 'Options'>;

export function storageOf({ Driver, Options }: VolumeDriver): Storage {
  if (Driver !== 'local') return 'shared';
  const { type = '', device = '', o = '' } = Options;
  if ((type === '' && device === '') || (device.startsWith('/dev/') && !isBind(o))) return 'local';
  if (type === 'tmpfs' || type === 'ramfs') return 'memory';
  return /^(?:nfs|cifs|smb|ceph|gluster)/.test(type) ? 'shared' : 'folder';
}

/** Whether its data is in the engine's own directory. */
export const isPlainVolume = ({ Driver, Options }: VolumeDriver): boolean =>
  Driver === 'local' && Object.keys(Options).length === 0;

export function isBind(mountOptions: string): boolean {
  return mountOptions.split(',').some((option) => option === 'bind' || option === 'rbind');
}

/** What the engine would create for the mount, on a node that has no volume of its name. */
export function requestedDriverOf({ VolumeOptions }: Mount): VolumeDriver {
  const config = VolumeOptions?.DriverConfig;
  return { Driver: config?.Name || 'local', Options: config?.Options ?? {} };
}

export function requestedStorageOf(mount: Mount): Storage {
  return storageOf(requestedDriverOf(mount));
}

/** Also for a mount as Docker's API gives it, without its empty fields. */
export function isNamedVolume({ Type, Source }: Partial<Pick<Mount, 'Type' | 'Source'>>): boolean {
  return Type === 'volume' && Boolean(Source);
}

/** Whether the engine chose the name, for a volume that was given none. */
export function isGeneratedName(name: string): boolean {
  return /^[0-9a-f]{64}$/.test(name);
}

export function nameOfVolume({ Description }: Volume): string {
  return Description?.Name ?? '';
}
