import { type LabelMap, labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import { volumePlacementLabel, volumePlacementOf } from '../service/local-volumes.js';
import { isGlobal } from '../service/service-mode.js';
import type { Mount, ServiceSpec } from '../types.js';
import { isBind, isNamedVolume, requestedDriverOf, type VolumeDriver } from './storage.js';

/** With one leading slash, and no repeated or trailing ones. */
export const cleanPath = (path: string): string => `/${path.split('/').filter(Boolean).join('/')}`;

/** The root directory contains only itself, so that a view of the whole host shares data with no other mount. */
export const isPathWithin = (path: string, directory: string): boolean =>
  `${path.startsWith('/') && !path.includes('//') ? path : cleanPath(path)}/`.startsWith(`${directory}/`);

/** As `isPathWithin`, but the root directory contains every path. */
export const containsPath = (directory: string, path: string): boolean =>
  directory === '/' || isPathWithin(path, directory);

/** Sockets, devices and the like, which are no data. */
export const isSystemPath = (path: string): boolean =>
  /^\/(?:dev|proc|sys|run(?!\/media\/)|var\/run)(?:\/|$)|^\/etc\/(?:localtime|timezone)$|\.sock$/.test(path);

/** The host directory of an `o=bind` volume. */
export function boundDirectoryOf({ Driver, Options }: VolumeDriver): string | undefined {
  return Driver === 'local' && isBind(Options.o ?? '') ? cleanPath(Options.device ?? '') : undefined;
}

/** The host path of a bind mount or an `o=bind` volume. `volume`: the one that the node has under the mount's name. */
export function hostPathOf(mount: Mount, volume?: VolumeDriver | null): string | undefined {
  return mount.Type === 'bind' ? cleanPath(mount.Source) : boundDirectoryOf(volume ?? requestedDriverOf(mount));
}

/** Absolute, not the root, and without `..`, templates, or the separators of the label and of the engine's binds. */
export const isDataPath = (path: string): boolean =>
  /^(?:\/+(?!\.\.?(?:\/|$))[^/:,{\p{Cc}]+)+\/*$/u.test(path) && !isSystemPath(cleanPath(path));

const parseDirectories = expecting('absolute paths of data directories, separated by commas', (text) => {
  const paths = text.split(',').map((path) => path.trim());
  return paths.every(isDataPath) ? [...new Set(paths.map(cleanPath))] : undefined;
});

export const volumeDirectoriesLabel = labelRow('shoal.volume.directories', parseDirectories, {
  flag: 'volume-directories',
  help: 'Host directories of bind mounts or o=bind volumes to back up, restore, copy and move like volumes',
  example: '/srv/app/data',
  guide: 'volumes.md#store-data-in-a-bind-mount',
  role: 'admin',
  isJoined: true,
  conflict: conflictOfDirectories,
  protection: {
    kept(name, stored, given): LabelMap {
      const paths = parseDirectories(stored.Labels[name]!).filter((path) => !conflictOfDirectories([path], given));
      return paths.length > 0 ? { [name]: paths.join(',') } : {};
    },
  },
});

/** Without those that another one contains. */
export function labelledDirectoriesOf(labels: LabelMap | undefined): string[] {
  const paths = volumeDirectoriesLabel.read(labels) ?? [];
  return paths.filter((path) => !paths.some((other) => other !== path && isPathWithin(path, other)));
}

/** Only a mount's own source counts: a task could replace a subdirectory by a link, and has no access to a parent. */
function conflictOfDirectories(paths: string[], { Mode, Labels, TaskTemplate }: ServiceSpec): string | undefined {
  if (isGlobal(Mode) || volumePlacementOf(Labels) === 'ignore')
    return `is not supported for global services or services with ${volumePlacementLabel}=ignore`;
  const writable = TaskTemplate?.ContainerSpec?.Mounts.filter(({ ReadOnly }) => !ReadOnly) ?? [];
  // Such a volume may have been created with o=bind, which only its node knows.
  if (writable.some((mount) => isNamedVolume(mount) && !mount.VolumeOptions?.DriverConfig)) return undefined;
  const unknown = paths.find((path) => !writable.some((mount) => hostPathOf(mount) === path));
  return unknown && `names ${unknown}, which is not the host path of a writable bind mount or o=bind volume`;
}
