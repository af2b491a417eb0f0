import { replicaOf } from '../../../manager/volumes/changes.js';
import { volumeLocationID } from '../../../manager/volumes/replica-data.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import type { VolumeUse } from '../../../model/types.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { isPathWithin } from '../../../model/volume/directories.js';
import { hostMountsOf, isUnpinned, unpinnedLabel } from '../../../model/volume/host-mounts.js';
import { type View, wholeView } from '../../../store/view.js';
import { unmanagedDirectoriesOf } from '../mounts/aliased-volumes.js';

/** The unmanaged directories for which the replica would go on waiting if its volumes continued on another node. */
export function strandedDirectories(view: View, nodeID: string, use: VolumeUse): string[] {
  if ([...wholeView(view).list('Recovery')].some(({ Nodes }) => Nodes.some(({ ID }) => ID === nodeID))) return [];
  return unmanagedDirectoriesOf(view, use.ServiceName).filter((path) => {
    const location = wholeView(view).get('VolumeLocation', volumeLocationID(directoryVolumeName(path), replicaOf(use)));
    return location?.NodeID !== '';
  });
}

/** Lets the service run with whatever another node has in place of its unmanaged directories. */
export function unpinCommand(view: View, serviceName: string): string {
  const spec = view.byName('Service', serviceName)!.Spec!;
  const directories = unmanagedDirectoriesOf(view, serviceName);
  const targets = hostMountsOf(spec.TaskTemplate)
    .filter((mount) => isUnpinned(spec, mount) || directories.some((one) => isPathWithin(mount.path, one)))
    .map(({ target }) => target);
  return `shoal service update --detach --label-add ${quoteShellWord(`${unpinnedLabel}=${targets.join()}`)} ${serviceName}`;
}
