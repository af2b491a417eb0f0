import { ShoalError } from '../../../model/errors.js';
import type { VolumeDescription, VolumeWork } from '../../../model/types.js';
import { directoryVolumeName, isDirectoryName } from '../../../model/volume/aliases.js';
import { managedDirectoriesOf, volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';

/** For a volume that is to be restored. The path comes from an admin's label, as anybody with the password can write a snapshot. */
export function withDirectory(view: View, volume: VolumeDescription): VolumeDescription {
  if (volume.Alias || !isDirectoryName(volume.Name)) return volume;
  const Directory = [...view.list('Service')]
    .flatMap(({ Spec }) => managedDirectoriesOf(Spec?.Labels))
    .find((path) => directoryVolumeName(path) === volume.Name);
  if (Directory !== undefined) return { ...volume, Alias: { Directory, Volume: '' } };
  throw new ShoalError(
    'failed-precondition',
    `${volume.Name} is a host directory that no service has in its label ${volumeDirectoriesLabel}: deploy the service with that label first, or restore one volume with --as NAME`,
  );
}

/** The work as its node gets it. A directory has one path everywhere, but the engine's name of an anonymous volume depends on node and time. */
export function withCurrentAliases(view: View, work: VolumeWork): VolumeWork {
  const Volumes = work.Volumes.map(({ Alias: stored, ...volume }) => {
    const Alias = stored?.Directory ? stored : view.volumeOn(work.NodeID, volume.Name)?.Description?.Alias;
    return { ...volume, ...(Alias && { Alias }) };
  });
  return { ...work, Volumes };
}
