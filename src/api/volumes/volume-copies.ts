import { volumeNamesOf } from '../../manager/volumes/changes.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import type { VolumeCopy, VolumeCopyDetails } from '../../model/types.js';
import type { View } from '../../store/view.js';

export function describeCopy(view: View, copy: VolumeCopy): VolumeCopyDetails {
  const { ID, CreatedAt, Purpose, NodeID, ExpiresAt, IsDiscarded } = copy;
  const [Volumes, Node] = [volumeNamesOf(copy), nodeNameByID(view, NodeID)];
  return {
    ID,
    CreatedAt,
    Purpose,
    Volumes,
    NodeID,
    Node,
    Size: copy.Size || -1,
    ExpiresAt,
    IsDiscarded,
    Error: copy.Error,
  };
}
