import { nodeNameByID } from '../../../model/node/node-names.js';
import type { VolumeChange } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isFolder } from './labels.js';

/** For volumes that leave the node on which their repository is a directory. */
export function repositoryWarnings(view: View, { Uses, FromNodeID, ToNodeID }: VolumeChange): string[] {
  const [from, to] = [FromNodeID, ToNodeID].map((id) => nodeNameByID(view, id));
  return [...view.list('VolumeBackup')]
    .filter(
      ({ Location, LastGood }) => isFolder(Location) && LastGood?.NodeID === FromNodeID && FromNodeID !== ToNodeID,
    )
    .filter(({ ServiceName, Slot }) => Uses.some((use) => use.ServiceName === ServiceName && use.Slot === Slot))
    .map(
      ({ ServiceName, Location }) =>
        `the backups of ${ServiceName} are in ${Location} on ${from}; unless ${to} mounts that directory too, the next backup creates a new repository there`,
    );
}
