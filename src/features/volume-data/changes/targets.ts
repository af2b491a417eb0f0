import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { isSchedulable } from '../../../model/node/availability.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { joinedNames } from '../../../model/text.js';
import type { Node, VolumeChange } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { MovingGroup } from './group.js';

/** Each try looks at all tasks of the cluster. */
const tries_max = 200;
const reasons_max = 3;

/** The nodes with the fewest tasks first, counting those that changes will bring. `planned`: changes that are not in the store yet. */
export function candidateNodes(
  view: View,
  avoidedIDs: readonly string[],
  planned: readonly VolumeChange[] = [],
): Node[] {
  const coming = [...planned, ...changesUnderWay(view)];
  const loadOf = ({ ID }: Node) =>
    [...view.tasksOfNode(ID)].filter(isDesiredUp).length +
    coming.filter(({ ToNodeID }) => ToNodeID === ID).flatMap(({ Uses }) => Uses).length;
  return [...view.list('Node')]
    .filter((node) => !avoidedIDs.includes(node.ID) && isSchedulable(node))
    .map((node) => ({ node, load: loadOf(node) }))
    .sort((a, b) => a.load - b.load)
    .map(({ node }) => node);
}

/** The first node without an obstacle; or why there is none. */
export function firstFit(
  nodes: readonly Node[],
  group: MovingGroup,
  obstacleOf: (node: Node) => string | undefined,
): Node | string {
  const reasons: string[] = [];
  for (const node of nodes.slice(0, tries_max)) {
    const obstacle = obstacleOf(node);
    if (obstacle === undefined) return node;
    reasons.push(obstacle);
  }
  if (reasons.length === 0) return `no other node is ready and active for ${joinedNames(group.names, 'and')}`;
  return [...new Set(reasons)].slice(0, reasons_max).join('; ');
}
