import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { hasSucceeded } from '../../../manager/volumes/former-parents.js';
import { hostPathOn, kindsOf, managedDirectoriesOf, specsByPath } from '../../../manager/volumes/host-directories.js';
import { shownPathOf } from '../../../manager/volumes/shown-text.js';
import type {
  OperationInit,
  ServiceSpec,
  VolumeAlias,
  VolumeChange,
  VolumeDescription,
  VolumeLocation,
} from '../../../model/types.js';
import { directoryVolumeName, isInStackDirectory } from '../../../model/volume/aliases.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf } from '../../../model/volume/host-mounts.js';
import { projectPathOf } from '../../../model/volume/project-mounts.js';
import type { View } from '../../../store/view.js';
import { unlistedPathNamed } from '../backups/host-paths.js';
import { isDataFile } from './host-files.js';

/** The alias of a host directory. That of a project directory stays on record when its stack is removed, so it still counts as a volume. */
export function directoryAlias(view: View, Directory: string): VolumeAlias {
  const { mounting, managing } = specsByPath(view);
  const parents = Directory.split('/').map((_, at, parts) => parts.slice(0, at).join('/'));
  const specs = [...(mounting.get(Directory) ?? []), ...parents.flatMap((path) => managing.get(path) ?? [])];
  // Until a task has run with a new parent, only this record says where the data is.
  const awaitsParent = parents.some((path) => managing.has(path) && !hasSucceeded(view, path, Directory));
  const [ProjectPath] =
    specs.length === 0 || (awaitsParent && !managing.has(Directory))
      ? [recordedProjectDirectory(view, directoryVolumeName(Directory))?.ProjectPath]
      : specs.flatMap((spec) => projectPathsOf(view, spec, Directory));
  const IsFile =
    isSingleFile(view, Directory) && Boolean(ProjectPath || unlistedPathNamed(view, directoryVolumeName(Directory)));
  return { Volume: '', Directory, ...(ProjectPath && { ProjectPath }), ...(IsFile && { IsFile }) };
}

/** The node with the data outranks others. Reports end with the last service that mounts the path. */
function isSingleFile(view: View, path: string): boolean {
  const name = directoryVolumeName(path);
  const homes = [...view.volumesNamed(name)].filter(({ IsGivenUp }) => !IsGivenUp);
  if (homes.some(({ NodeID }) => hostPathOn(view, NodeID, path)?.Kind === 'directory')) return false;
  return (
    isDataFile(view, path) || kindsOf(view, path).has('file') || recordedProjectDirectory(view, name)?.IsFile === true
  );
}

function projectPathsOf(view: View, spec: ServiceSpec, directory: string): string[] {
  if (!managedDirectoriesOf(view, spec).includes(directory)) return [];
  return hostMountsOf(spec.TaskTemplate)
    .filter(({ path }) => path === directory)
    .flatMap(({ target }) => projectPathOf(spec.Labels, target) ?? []);
}

export function recordedProjectDirectory(view: View, name: string, stack = ''): VolumeAlias | undefined {
  return [...view.volumesNamed(name)]
    .filter(({ Owner }) => stack === '' || Owner?.Stack === stack)
    .map(({ Description }) => Description?.Alias ?? undefined)
    .find((alias) => alias?.ProjectPath);
}

/** A label or a node's report changes what is a project directory, without a new task. */
export function updateDirectoryAliases({ view }: { view: View }): OperationInit[] {
  return [...view.list('Volume')].flatMap((volume) => {
    const { Directory, ProjectPath, IsFile } = volume.Description?.Alias ?? {};
    const Alias = Directory && directoryAlias(view, Directory);
    if (!Alias || (Alias.ProjectPath === ProjectPath && Alias.IsFile === IsFile)) return [];
    return updateIfUnchanged('Volume', { ...volume, Description: { ...volume.Description, Alias } });
  });
}

/** By name, for the directories that no label lists. */
export function projectHostPaths(view: View, names: readonly string[]): Record<string, string> {
  const entries = names.map((name) => [name, shownPathOf(view, name)]);
  return Object.fromEntries(entries.filter(([, path]) => path));
}

/** The owner's directories that a move takes back to a node. Shoal has not emptied them there, and the owner may have changed them since. */
export function returningDirectories(
  view: View,
  { Kind, Volumes, FromNodeID, ToNodeID }: VolumeChange,
): VolumeDescription[] {
  return Volumes.filter(
    ({ Name, Alias }) =>
      Kind === 'move' &&
      !isInStackDirectory(Alias) &&
      view.volumeOn(FromNodeID, Name)?.FormerNodeIDs.includes(ToNodeID),
  );
}

/** Whether no service has taken over the directory that the location's service no longer mounts, under its name or that of a nested one. */
export function isLastRecord(view: View, { Volume }: VolumeLocation, directory: string): boolean {
  const { managing } = specsByPath(view);
  const users = managing.get(directory)?.map(({ Name }) => Name);
  if (users)
    return ![...view.list('VolumeLocation')].some((one) => one.Volume === Volume && users.includes(one.ServiceName));
  const nested = [...managing.keys()].filter((path) => isPathWithin(path, directory) || isPathWithin(directory, path));
  return nested.length === 0 || !nested.every((path) => hasSucceeded(view, path, directory));
}
