import { isActive, isSchedulable } from '../../../model/node/availability.js';
import { parseConstraints, satisfies } from '../../../model/node/constraints.js';
import { nodeDisplayName, nodeReference } from '../../../model/node/node-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Node, VolumeCopy, VolumeWork } from '../../../model/types.js';
import { nodeObstacle, placementObstacle, sourceObstacle, targetObstacle } from '../changes/obstacles.js';
import { baseCopyID } from './base-copy.js';
import type { KeptGroup, Planning } from './planning.js';
import { hasFailed, hasOneOf } from './standby-objects.js';

/** For a node with a complete copy to be up and active again, as after a reboot, before another one gets a copy. */
export const outage_ms = 300_000;
/** That a node sends or receives at once. Each has the cluster's rate. */
const firstFills_max = 2;
/** Each try looks at all tasks of the cluster. */
const tries_max = 20;
const reasons_max = 3;
/** It usually takes a second. */
const setAside_ms_max = 15_000;

/** Why the node is no place for a copy of the group, for reasons that last: a lack of room may be over when the copy is needed. */
export function misfitOf({ view, changes, hasLasted }: Planning, group: KeptGroup, node: Node): string | undefined {
  const name = nodeDisplayName(node);
  if (node.ID === group.source.ID) return `${name} has the original volumes`;
  if (node.Spec?.Availability === 'drain') return `${name} is drained`;
  if (!isActive(node) && hasLasted(outage_ms, `${node.ID} is paused`)) return `${name} is paused`;
  for (const { ServiceName } of group.uses) {
    const constraints = view.byName('Service', ServiceName)?.Spec?.TaskTemplate?.Placement?.Constraints ?? [];
    if (!satisfies(node, parseConstraints(constraints)))
      return `${name} does not meet the constraints of ${ServiceName}`;
  }
  if (changes.some((change) => change.ToNodeID === node.ID && hasOneOf(group.names, change))) return undefined;
  const taken = group.names.find((one) => {
    const volume = view.volumeOn(node.ID, one);
    return volume !== undefined && !volume.IsUnwritten && !volume.IsGivenUp;
  });
  return (
    taken &&
    `${name} has a volume ${taken} already; if nothing needs it: shoal volume rm --node ${nodeReference(view, node)} ${taken}`
  );
}

/**
 * The node for one more copy; or why there is none; or undefined while other first fills go first. `taken`: the ids of nodes that are out of the
 * question. `shunned`: that of one which is tried last.
 */
export function nodeForCopy(
  planning: Planning,
  group: KeptGroup,
  taken: readonly string[],
  shunned: string | undefined,
): Node | string | undefined {
  const { view, now, random, changes } = planning;
  const { source } = group;
  if (isBusy(planning, source) || awaitsBase(planning, group)) return undefined;
  const obstacle = nodeObstacle(source) ?? sourceObstacle(view, source, group);
  if (obstacle !== undefined) return obstacle;
  const targets = changes.filter((change) => hasOneOf(group.names, change)).map(({ ToNodeID }) => ToNodeID);
  const others = [...view.list('Node')].filter(({ ID }) => ![source.ID, ...taken, ...targets].includes(ID));
  const reasons: string[] = [];
  let tries = 0;
  for (const node of inOrder(planning, group, others.filter(isSchedulable), shunned)) {
    let reason = nodeObstacle(node) ?? misfitOf(planning, group, node) ?? targetObstacle(view, source, node, group);
    if (reason === undefined && isBusy(planning, node)) return undefined;
    if (reason === undefined && ++tries > tries_max) break;
    reason ??= placementObstacle(view, node, group, now, random);
    if (reason === undefined) return node;
    reasons.push(reason);
  }
  for (const node of others.filter((one) => !isSchedulable(one)))
    reasons.push(`${nodeDisplayName(node)} is ${isActive(node) ? 'down' : 'drained or paused'}`);
  const none = taken.length > 0 ? 'every other node already has a copy' : 'the cluster has no other node';
  return [...new Set(reasons)].slice(0, reasons_max).join('; ') || none;
}

/** What a move has just left on its source can be the base of the next standby, once it is set aside. */
function awaitsBase({ view, hasLasted }: Planning, { source, names }: KeptGroup): boolean {
  const isLeft = (copy: VolumeCopy) => copy.IsInPlace && copy.HeirNodeID === source.ID && hasOneOf(names, copy);
  const left = [...view.list('VolumeCopy')].find(isLeft);
  const node = left && view.get('Node', left.NodeID);
  return node !== undefined && isSchedulable(node) && !hasLasted(setAside_ms_max, `${left!.ID} is in place`);
}

function isBusy({ keeps }: Planning, { ID }: Node): boolean {
  const isFilling = (work: VolumeWork) => !hasFailed(work) && work.Round === 1 && work.RoundEndedAt === '';
  return (
    keeps.filter((work) => isFilling(work) && [work.NodeID, work.PeerNodeID].includes(ID)).length >= firstFills_max
  );
}

/** A node with a former copy first, so that copies do not wander; then those with the fewest copies, and the fewest tasks. */
function inOrder({ view, standbys }: Planning, group: KeptGroup, nodes: Node[], shunned: string | undefined): Node[] {
  const ranked = nodes.map((node) => ({
    node,
    rank: node.ID === shunned ? 2 : baseCopyID(view, group.names, group.source.ID, node.ID) ? 0 : 1,
    copies: standbys.filter(({ NodeID }) => NodeID === node.ID).length,
    tasks: [...view.tasksOfNode(node.ID)].filter(isDesiredUp).length,
  }));
  return ranked.sort((a, b) => a.rank - b.rank || a.copies - b.copies || a.tasks - b.tasks).map(({ node }) => node);
}
