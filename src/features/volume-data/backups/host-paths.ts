// The host paths that backups include although no label lists them.

import {
  canBeCopied,
  hostDirectoriesOf,
  hostPathOn,
  kindsOf,
  specsByPath,
} from '../../../manager/volumes/host-directories.js';
import { repositoryDirectories } from '../../../manager/volumes/repository-directories.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import type { ServiceSpec } from '../../../model/types.js';
import { cleanPath, isPathWithin } from '../../../model/volume/directories.js';
import { type HostMount, hostMountsOf, isUnpinned } from '../../../model/volume/host-mounts.js';
import { projectPathOf, stacksDirectory } from '../../../model/volume/project-mounts.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from './labels.js';
import { backupLabelsOf } from './settings.js';

/** Every machine has its own, so a restore could not put them back. */
const systemDirectories =
  /^\/(?:etc|home|mnt|opt|root|srv|var|var\/lib|var\/log)$|^\/(?:bin|boot|lib|sbin|usr|var\/lib\/(?:containerd|docker|shoal))(?:\/|$)/;

/** Whether the owner has said that the mount at `target` needs no backup of its files. */
export const isExcludedMount = ({ Labels }: ServiceSpec, target: string): boolean =>
  [...(backupLabels.exclude.read(Labels) ?? []), ...coveredPathsOf(Labels)].includes(target);

export const coveredPathsOf = (labels: ServiceSpec['Labels']): string[] =>
  backupLabels.covers.read(labels)?.split(',').map(cleanPath) ?? [];

/** Not if its restore would also replace a repository or the data of another stack, or if the service has only a part of it. */
function canBeIncluded(view: View, spec: ServiceSpec, { path, target }: HostMount): boolean {
  if (!canBeCopied(view, path)) return false;
  if (projectPathOf(spec.Labels, target)) return true;
  const isInside = (other: string) => other !== path && isPathWithin(other, path);
  const isForeign = ({ Labels }: ServiceSpec) => Labels[stackLabel] !== spec.Labels[stackLabel];
  const mount = spec.TaskTemplate!.ContainerSpec!.Mounts.find(({ Target }) => cleanPath(Target) === target);
  return !(
    systemDirectories.test(path) ||
    mount?.VolumeOptions?.Subpath ||
    repositoryDirectories(view).some(isInside) ||
    specsByPath(view)
      .mounting.entries()
      .some(([other, specs]) => isInside(other) && specs.some(isForeign))
  );
}

/** The absolute paths among the service's data directories. They are saved and restored with its volumes, but never move. */
export function unlistedDirectoriesOf(view: View, spec: ServiceSpec | null | undefined): string[] {
  const unlisted = hostDirectoriesOf(view, spec).filter(({ isManaged }) => !isManaged);
  if (unlisted.length === 0 || !backupLabelsOf(view, spec) || backupLabels.command.read(spec!.Labels)) return [];
  const included = hostMountsOf(spec!.TaskTemplate).filter(
    (mount) => mount.isWritable && !isExcludedMount(spec!, mount.target) && canBeIncluded(view, spec!, mount),
  );
  return unlisted.map(({ path }) => path).filter((path) => included.some((mount) => mount.path === path));
}

/** What a restore needs, but what keeps no replica on its node: the files of a project that lives there, and the directories of a global service. */
function unplacedMountsOf(view: View, spec: ServiceSpec): HostMount[] {
  const isNeeded = (mount: HostMount) => {
    const { path, target, isWritable, upload } = mount;
    const kinds = kindsOf(view, path);
    if (upload?.isFile || kinds.has('shared') || kinds.has('special')) return false;
    if (isExcludedMount(spec, target) || isUnpinned(spec, mount)) return false;
    if (projectPathOf(spec.Labels, target) && !isPathWithin(path, stacksDirectory)) return true;
    return isWritable && isGlobal(spec.Mode) && !kinds.has('file') && !backupLabels.command.read(spec.Labels);
  };
  const needed = hostMountsOf(spec.TaskTemplate).filter(isNeeded);
  if (needed.length === 0) return [];
  const placed = [...hostDirectoriesOf(view, spec).map(({ path }) => path), ...specsByPath(view).managing.keys()];
  return needed.filter(({ path }) => !placed.some((one) => isPathWithin(path, one)));
}

/** Those that backups include, without nested ones. Each node's are saved by themselves. */
export function unplacedPathsOf(view: View, spec: ServiceSpec | null | undefined): string[] {
  if (!spec || hostMountsOf(spec.TaskTemplate).length === 0 || !backupLabelsOf(view, spec)) return [];
  const mounts = unplacedMountsOf(view, spec).filter((mount) => canBeIncluded(view, spec, mount));
  const paths = [...new Set(mounts.map(({ path }) => path))];
  return paths.filter((path) => !paths.some((other) => other !== path && isPathWithin(path, other)));
}

/** The read-only files of a project that backups cannot include. */
export const uncopiableFilesOf = (view: View, spec: ServiceSpec): HostMount[] =>
  unplacedMountsOf(view, spec).filter((mount) => !mount.isWritable && !canBeIncluded(view, spec, mount));

export const unaskedPathsOf = (view: View, spec: ServiceSpec | null | undefined): string[] => [
  ...unlistedDirectoriesOf(view, spec),
  ...unplacedPathsOf(view, spec),
];

export const hasFilesOn = (view: View, nodeID: string, path: string): boolean =>
  ['directory', 'file', 'data-file'].includes(hostPathOn(view, nodeID, path)?.Kind ?? '');
