import { sha256Hex } from '../sha256.js';
import type { VolumeAlias } from '../types.js';
import { cleanPath, isPathWithin } from './directories.js';
import { stacksDirectory } from './project-mounts.js';

// Stable volume names for data that has none. Snapshots contain them, so their form must not change.

/** In place of a slot, for the source of a mount. */
export const slotTemplate = '{{.Task.Slot}}';

/** Such as `db.1.anon.var.lib.mysql`. The name alone says where it is mounted, also on another cluster. */
export function anonymousVolumeName(serviceName: string, slot: number | string, target: string): string {
  const escaped = cleanPath(target).replace(/[^A-Za-z0-9/-]/gu, (character) =>
    Buffer.from(character).toString('hex').replace(/../g, '_$&'),
  );
  return `${serviceName}.${slot}.anon${escaped.replaceAll('/', '.')}`;
}

/** Also for a name with `slotTemplate`. Undefined for all other names. */
export function parseAnonymousName(name: string): { serviceName: string; target: string } | undefined {
  const [, serviceName, path] = /^([\w-]+)\.(?:\d+|\{\{\.Task\.Slot\}\})\.anon((?:\.[\w-]+)+)$/.exec(name) ?? [];
  if (serviceName === undefined || path === undefined) return undefined;
  const decode = (bytes: string) => Buffer.from(bytes.replaceAll('_', ''), 'hex').toString();
  return { serviceName, target: path.replaceAll('.', '/').replace(/(?:_[\da-f]{2})+/g, decode) };
}

/** Such as `dir.srv-app-3f2a9c01d4e7`. No path is ever derived from a name: only an admin's label gives one. */
export function directoryVolumeName(path: string): string {
  const words = path.slice(1).replace(/[^A-Za-z0-9]+/g, '-');
  return `dir.${words.slice(-60)}-${sha256Hex(path).slice(0, 12)}`;
}

/** In a text, but not as a part of a copy's name. */
export const directoryNames = /(?<![\w./-])dir\.[A-Za-z0-9-]+-[\da-f]{12}(?![\w-])/g;

export const isDirectoryName = (name: string): boolean => /^dir\.[A-Za-z0-9-]+-[\da-f]{12}$/.test(name);

/** Whether it is of a directory or an anonymous volume, which no spec mounts by name. */
export const isImplicitName = (name: string): boolean =>
  isDirectoryName(name) || parseAnonymousName(name) !== undefined;

/** Under this name a snapshot has the dump of a service without volumes. */
export const dumpName = (serviceName: string): string => `${serviceName}.dump`;

/** Whether it is a project directory that Shoal has created, and may empty once its data has left. */
export const isInStackDirectory = (alias: VolumeAlias | null | undefined): boolean =>
  alias?.ProjectPath !== undefined &&
  isPathWithin(alias.Directory, stacksDirectory) &&
  alias.Directory.split('/')[4] === 'project';
