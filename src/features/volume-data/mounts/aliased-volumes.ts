import { hostDirectoriesOf, kindsOf, managedDirectoriesOf } from '../../../manager/volumes/host-directories.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { ServiceSpec, VolumeDescription, VolumeWork } from '../../../model/types.js';
import { directoryVolumeName, isDirectoryName } from '../../../model/volume/aliases.js';
import { volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { backedUpPathsOf, unlistedPathNamed } from '../backups/host-paths.js';
import { directoryAlias, recordedProjectDirectory } from './project-directories.js';

/** The path that an admin's label or a project gives a directory's name. A stack has only the directories of its own services. */
export function labelledDirectory(view: View, name: string, stack = ''): string | undefined {
  return (
    [...view.list('Service')]
      .filter((service) => stack === '' || stackOf(service) === stack)
      .flatMap(({ Spec }) => managedDirectoriesOf(view, Spec))
      .find((path) => directoryVolumeName(path) === name) ?? recordedProjectDirectory(view, name, stack)?.Directory
  );
}

/** Also of the paths that only backups and restores include. */
export const directoryNamed = (view: View, name: string, stack = ''): string | undefined =>
  labelledDirectory(view, name, stack) ?? unlistedPathNamed(view, name, stack);

export const savedPathsOf = (view: View, spec: ServiceSpec | null | undefined): string[] => [
  ...managedDirectoriesOf(view, spec),
  ...backedUpPathsOf(view, spec),
];

/** The directories that keep the service on its node, and that no copy or move includes. */
export const unmanagedDirectoriesOf = (view: View, serviceName: string): string[] =>
  hostDirectoriesOf(view, view.byName('Service', serviceName)?.Spec).flatMap(({ path, isManaged }) =>
    isManaged ? [] : path,
  );

/** Also true for the labelled directory of a removed service, unless another service has it. */
export const isUnmanagedDirectory = (view: View, name: string): boolean =>
  isDirectoryName(name) && labelledDirectory(view, name) === undefined;

/** The place of a removed service's directory stays on record, but the permission to read it has ended. */
export function directoryObstacle(view: View, name: string, stack = '', pathOf = directoryNamed): string | undefined {
  if (!isDirectoryName(name) || pathOf(view, name, stack)) return undefined;
  const services = stack === '' ? 'no service' : `no service of the stack ${stack}`;
  return `${name} is a host directory that ${services} has in its label ${volumeDirectoriesLabel}: deploy the service with that label first`;
}

/** For a volume that is to be replaced. The path comes from a service, as anybody with the password can write a snapshot. */
export function withDirectory(view: View, volume: VolumeDescription): VolumeDescription {
  const Directory = directoryNamed(view, volume.Name);
  return Directory ? { ...volume, Alias: directoryAlias(view, Directory) } : volume;
}

/** The work as its node gets it. A directory has one path everywhere, but the engine's name of an anonymous volume depends on node and time. */
export function withCurrentAliases(view: View, work: VolumeWork): VolumeWork {
  const Volumes = work.Volumes.map(({ Alias: stored, ...volume }) => {
    // A node empties a project directory that it sets aside, and cannot see that it exports it to the data's new node.
    if (work.Action === 'set-aside' && stored?.ProjectPath && kindsOf(view, stored.Directory).has('shared'))
      return { ...volume, Alias: { Volume: '', Directory: stored.Directory, ...(stored.IsFile && { IsFile: true }) } };
    const Alias = stored?.Directory ? stored : view.volumeOn(work.NodeID, volume.Name)?.Description?.Alias;
    return { ...volume, ...(Alias && { Alias }) };
  });
  return { ...work, Volumes };
}
