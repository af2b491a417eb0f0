import { replicaOf } from '../../../manager/volumes/changes.js';
import { backupsOfVolume } from '../../../manager/volumes/lost-data.js';
import { volumeLocationID } from '../../../manager/volumes/replica-data.js';
import { nodeReference } from '../../../model/node/node-names.js';
import { quotePath, quoteShellWord } from '../../../model/shell-words.js';
import type { Node } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf, isUnpinned, unpinnedLabel } from '../../../model/volume/host-mounts.js';
import { type View, wholeView } from '../../../store/view.js';
import { isHostPathBackup } from '../backups/host-paths.js';
import type { MovingGroup } from '../changes/group.js';
import { isUnmanagedDirectory, unmanagedDirectoriesOf } from '../mounts/aliased-volumes.js';

/** The unmanaged directories for which the replicas would go on waiting if their volumes continued on another node. */
export function strandedDirectories(view: View, nodeID: string, { names, uses }: MovingGroup) {
  const all = wholeView(view);
  if ([...all.list('Recovery')].some(({ Nodes }) => Nodes.some(({ ID }) => ID === nodeID))) return [];
  return (isUnmanagedDirectory(all, names[0]!) ? [] : uses).flatMap((use) =>
    unmanagedDirectoriesOf(view, use.ServiceName).flatMap((path) => {
      const name = directoryVolumeName(path);
      const location = all.get('VolumeLocation', volumeLocationID(name, replicaOf(use)));
      if ((location?.NodeID ?? nodeID) !== nodeID) return [];
      return { path, serviceName: use.ServiceName, isSaved: isRestorablePath(all, nodeID, name) };
    }),
  );
}

export const isRestorablePath = (view: View, nodeID: string, name: string): boolean =>
  backupsOfVolume(view, nodeID, name).some((one) => isHostPathBackup(one) && one.Location && one.LastGood);

export const pathRestoreCommand = (view: View, path: string, from: Node, to: Node | undefined): string =>
  `shoal volume restore --force --from ${nodeReference(view, from)}${to ? ` --node ${nodeReference(view, to)}` : ''} ${quotePath(path)}`;

/** Lets the service run with whatever another node has in place of its unmanaged directories. */
export function unpinCommand(view: View, serviceName: string): string {
  const spec = view.byName('Service', serviceName)!.Spec!;
  const directories = unmanagedDirectoriesOf(view, serviceName);
  const targets = hostMountsOf(spec.TaskTemplate)
    .filter((mount) => isUnpinned(spec, mount) || directories.some((one) => isPathWithin(mount.path, one)))
    .map(({ target }) => target);
  return `shoal service update --detach --label-add ${quoteShellWord(`${unpinnedLabel}=${targets.join()}`)} ${serviceName}`;
}
