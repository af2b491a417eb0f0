import { memoized } from '../collections.js';
import { labelRow } from '../labels/label-row.js';
import { expecting } from '../labels/label-values.js';
import type { ServiceSpec, TaskSpec } from '../types.js';
import { cleanPath, hostPathOf, isPathWithin, isSystemPath } from './directories.js';
import { projectPathOf, stacksDirectory, uploadOf } from './project-mounts.js';

/** A bind mount or `o=bind` volume whose contents may differ between nodes. */
export interface HostMount {
  /** It may be a template. */
  path: string;
  target: string;
  isWritable: boolean;
  upload: ReturnType<typeof uploadOf>;
}

/** Every node has them, and no service owns them. */
const commonPaths = ['/', '/tmp', '/var/tmp'];
const none: readonly HostMount[] = [];

/** Where a node keeps the uploads that no task can change. */
const isReleasePath = (path: string) => isPathWithin(path, stacksDirectory) && path.split('/')[4] === 'releases';

const knownMounts = memoized((spec: TaskSpec) =>
  spec.ContainerSpec!.Mounts.flatMap((mount): HostMount[] => {
    const [path, target] = [hostPathOf(mount), cleanPath(mount.Target)];
    if (path === undefined || isSystemPath(path) || commonPaths.includes(path) || isReleasePath(path)) return [];
    return [{ path, target, isWritable: !mount.ReadOnly, upload: uploadOf(spec, target) }];
  }),
);

export const hostMountsOf = (spec: TaskSpec | null | undefined): readonly HostMount[] =>
  spec?.ContainerSpec?.Mounts?.length ? knownMounts(spec) : none;

export const isTemplatedPath = (path: string): boolean => path.includes('{{');

/** The directory of the project that lives on a node and contains the mount; undefined for other mounts. */
export function projectDirectoryOf({ Labels }: ServiceSpec, { path, target }: HostMount): string | undefined {
  const suffix = projectPathOf(Labels, target)?.slice(1);
  if (!suffix?.startsWith('/') || !path.endsWith(suffix) || isPathWithin(path, stacksDirectory)) return undefined;
  return path.slice(0, -suffix.length) || undefined;
}

/** The paths that nodes inspect for the service. */
export const inspectedPathsOf = memoized((spec: ServiceSpec): readonly string[] =>
  hostMountsOf(spec.TaskTemplate)
    .flatMap((mount) => [mount.path, projectDirectoryOf(spec, mount) ?? []].flat())
    .filter((path) => !isTemplatedPath(path)),
);

const parsePaths = expecting('sources or targets of bind mounts, separated by commas', (text) => {
  const paths = text.split(',').map((path) => path.trim());
  return paths.every((path) => /^\.{0,2}\/|^\.$/.test(path)) ? paths.map(cleanPath) : undefined;
});

const namesOf = ({ Labels }: ServiceSpec, { path, target }: HostMount) =>
  [path, target, projectPathOf(Labels, target) ?? path].map(cleanPath);

export const unpinnedLabel = labelRow('shoal.volume.unpinned', parsePaths, {
  help: 'Bind mounts and anonymous volumes that do not keep tasks on a node, by source or target; a task on another node gets the directory there, or an empty one',
  example: '/var/cache/app',
  guide: 'volumes.md#store-data-in-a-bind-mount',
});

export function isUnpinned(spec: ServiceSpec, mount: HostMount): boolean {
  return unpinnedLabel.read(spec.Labels)?.some((name) => namesOf(spec, mount).includes(name)) ?? false;
}
