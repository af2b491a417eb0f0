// Backups include host paths that no label lists. Each has snapshots of its own, and belongs to no group of volumes: it may be shared, large or a log.

import { canBeCopied, kindsOf, specsByPath } from '../../../manager/volumes/host-directories.js';
import { repositoryDirectories } from '../../../manager/volumes/repository-directories.js';
import { dataMountsOf, dataOfService, futureTask } from '../../../manager/volumes/service-data.js';
import { featureLevelOf, newestLevel } from '../../../model/feature-level.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { ServiceSpec, Task, VolumeBackup } from '../../../model/types.js';
import { directoryVolumeName, isDirectoryName } from '../../../model/volume/aliases.js';
import { cleanPath, isPathWithin } from '../../../model/volume/directories.js';
import { type HostMount, hostMountsOf, isUnpinned } from '../../../model/volume/host-mounts.js';
import { projectPathOf, stacksDirectory } from '../../../model/volume/project-mounts.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from './labels.js';
import { backupLabelsOf, backupMakesRedundant } from './settings.js';

/** Every machine has its own, so a restore could not put them back. */
const systemDirectories =
  /^\/(?:etc|home|mnt|opt|root|srv|var|var\/lib|var\/log)$|^\/(?:bin|boot|lib|sbin|usr|var\/lib\/(?:containerd|docker|shoal))(?:\/|$)/;

const isSameStack = (a: ServiceSpec, b: ServiceSpec) => stackOf({ Spec: a }) === stackOf({ Spec: b });

export const isHostPathBackup = ({ ID, Volumes }: Pick<VolumeBackup, 'ID' | 'Volumes'>): boolean =>
  ID.endsWith(`.${Volumes[0]}.path`);

export const coveredPathsOf = (labels: ServiceSpec['Labels']): string[] =>
  backupLabels.covers.read(labels)?.split(',').map(cleanPath) ?? [];

/** Whether the owner has said that the mount at `target` needs no backup of its files. */
export const isExcludedMount = ({ Labels }: ServiceSpec, target: string): boolean =>
  (backupLabels.command.read(Labels) ? coveredPathsOf(Labels) : (backupLabels.exclude.read(Labels) ?? [])).includes(
    target,
  );

/** What a restore needs besides the managed directories: writable data, unless a dump stands for it, and the files of a project that lives on a node. */
export function neededMountsOf(view: View, spec: ServiceSpec): HostMount[] {
  const data = dataMountsOf(view, futureTask(spec, 1));
  return hostMountsOf(spec.TaskTemplate).filter((mount) => {
    const [{ path, target }, kinds] = [mount, kindsOf(view, mount.path)];
    const isManaged = [...specsByPath(view).managing].some(
      ([one, specs]) => one === path || (isPathWithin(path, one) && specs.some((other) => isSameStack(other, spec))),
    );
    if (isManaged || kinds.has('special') || isExcludedMount(spec, target) || isUnpinned(spec, mount)) return false;
    if (data.some((one) => one.target === target && one.isWritable)) return !backupLabels.command.read(spec.Labels);
    return projectPathOf(spec.Labels, target) !== undefined && !isPathWithin(path, stacksDirectory);
  });
}

export const awaitsUpgrade = 'is included once all managers are upgraded';
export const ofSystem = 'is a directory of the system';

/** Why backups cannot include the mount unasked, as a sentence about its path. */
export function whyNotIncluded(view: View, spec: ServiceSpec, { path, target }: HostMount): string | undefined {
  const { mounting, managing } = specsByPath(view);
  const isInside = (other: string) => other !== path && isPathWithin(other, path);
  const isSeparate = ([other, specs]: [string, ServiceSpec[]]) =>
    isInside(other) && (managing.has(other) || specs.some((one) => !isSameStack(one, spec)));
  const mount = spec.TaskTemplate!.ContainerSpec!.Mounts.find(({ Target }) => cleanPath(Target) === target);
  if (!canBeCopied(view, path)) return 'is a template, behind a symbolic link, or in a backup repository';
  if (mount?.VolumeOptions?.Subpath) return 'is mounted only in part';
  if (repositoryDirectories(view).some(isInside)) return 'contains a backup repository';
  if (mounting.entries().some(isSeparate)) return 'contains data that is restored separately';
  if (systemDirectories.test(path) && !projectPathOf(spec.Labels, target)) return ofSystem;
  return featureLevelOf(view.cluster()) < newestLevel ? awaitsUpgrade : undefined;
}

/** Those of the service, the writable ones first. Of nested paths that the same backups include, the outermost stands for all. */
export function unlistedPathsOf(view: View, spec: ServiceSpec): string[] {
  const includedBy = (one: ServiceSpec) =>
    neededMountsOf(view, one).filter((mount) => !whyNotIncluded(view, one, mount));
  const outermost = ({ path }: HostMount) =>
    [...specsByPath(view).mounting]
      .filter(([outer]) => outer !== path && isPathWithin(path, outer))
      .sort(([a], [b]) => a.length - b.length)
      .find(([outer, specs]) =>
        specs.some((one) => backupMakesRedundant(one, spec) && includedBy(one).some((mount) => mount.path === outer)),
      )?.[0] ?? path;
  const mounts = includedBy(spec).sort((a, b) => Number(b.isWritable) - Number(a.isWritable));
  return [...new Set(mounts.map(outermost))];
}

export const backedUpPathsOf = (view: View, spec: ServiceSpec | null | undefined): string[] =>
  hostMountsOf(spec?.TaskTemplate).length > 0 && backupLabelsOf(view, spec) ? unlistedPathsOf(view, spec!) : [];

/** The writable unlisted paths that are saved at another moment than other data of the service, unless its owner has accepted that. */
export function pathsSavedApart(view: View, spec: ServiceSpec): string[] {
  const paths = backedUpPathsOf(view, spec);
  const accepted = [...coveredPathsOf(spec.Labels), ...(backupLabels.direct.read(spec.Labels) ?? [])];
  const mounts = (paths.length === 0 ? [] : dataOfService(view, spec))
    .filter(({ isWritable, isShared, isDisposable }) => isWritable && !isShared && !isDisposable)
    .filter(({ target }) => !accepted.includes(target) && !isExcludedMount(spec, target));
  const roots = new Set(mounts.map(({ source }) => paths.find((one) => `${source}/`.startsWith(`${one}/`)) ?? ''));
  return roots.size < 2 ? [] : [...roots].filter(Boolean);
}

export const apartText = (paths: readonly string[]): string =>
  `${paths.join(', ')} and its other data are saved at different moments, and may not match`;

/** The unlisted path that has this volume name. A stack has only those of its own services. */
export function unlistedPathNamed(view: View, name: string, stack = ''): string | undefined {
  const entries = isDirectoryName(name) ? [...specsByPath(view).mounting] : [];
  const [path = '', specs = []] = entries.find(([one]) => directoryVolumeName(one) === name) ?? [];
  const own = specs.filter((Spec) => stack === '' || stackOf({ Spec }) === stack);
  return own.some((spec) => unlistedPathsOf(view, spec).includes(path)) ? path : undefined;
}

/** Whether the task mounts a part of the path, or can write to it through a parent directory. */
export const usesPath = ({ Spec }: Task, path: string): boolean =>
  hostMountsOf(Spec).some((one) => isPathWithin(one.path, path) || (one.isWritable && isPathWithin(path, one.path)));
