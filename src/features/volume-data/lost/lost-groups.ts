import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { isEmptied } from '../../../manager/volumes/emptied-volumes.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import type { Node, Volume } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { groupOfVolume, groupsOn, type MovingGroup } from '../changes/group.js';
import { isRestorablePath } from './stranded-directories.js';

/** Volumes with the current data of replicas that no node can give them. */
export interface LostGroup {
  node: Node;
  group: MovingGroup;
  /** Those of the group's volumes that are lost: all, unless the node is up. */
  names: string[];
  cause: 'down' | 'reinstalled' | 'removed' | 'missing';
}

/** Without those that are being promoted or restored. Looks at all tasks once for each node that has lost something. */
export function lostGroups(view: View): LostGroup[] {
  const isLost = (one: Volume) =>
    !one.IsGivenUp &&
    !one.Description?.Anonymous &&
    (one.IsMissing || view.get('Node', one.NodeID)?.Status?.State === 'down' || isEmptied(view, one));
  const changes = changesUnderWay(view);
  return [...Map.groupBy([...view.list('Volume')].filter(isLost), ({ NodeID }) => NodeID)].flatMap(([id, volumes]) => {
    const node = nodeOrRemoved(view, id);
    if (node === undefined) return [];
    const [cause, lost] = [causeOf(view, node), new Set(volumes.map(nameOfVolume))];
    const changing = changes.filter(({ FromNodeID }) => FromNodeID === id).flatMap(volumeNamesOf);
    const paths = [...lost].filter((name) => isRestorablePath(view, id, name));
    return [...groupsOn(view, id), ...paths.map((name) => groupOfVolume(view, id, name))]
      .map((group) => ({ node, group, names: group.names.filter((name) => lost.has(name)), cause }))
      .filter(({ group, names }) => names.length > 0 && !group.names.some((name) => changing.includes(name)));
  });
}

function causeOf(view: View, { ID, Status }: Node): LostGroup['cause'] {
  if (view.get('Node', ID) === undefined) return 'removed';
  if (Status?.State !== 'down') return 'missing';
  return rejoinedNodes(view).has(ID) ? 'reinstalled' : 'down';
}
