import type { Explanation } from '../model/reasons/reasons.js';
import type { TaskSpec } from '../model/types.js';
import { GroupPlacement } from './group-placement.js';
import { NodeClasses } from './node-class.js';
import type { NodePool } from './nodes.js';
import type { Placement, PlacementGroup } from './placement.js';
import type { Occupants } from './preemption.js';
import { VolumeLocations } from './volume-locations.js';

/**
 * Chooses a node for every task of a batch, or explains why there is none: a pure function, and the entry to this folder.
 *
 * - Input: the nodes with their free resources (`NodePool`), and the tasks to place in groups of one service and one spec (`PlacementGroup`). The
 *   resources of each placed task are deducted from the pool.
 * - Output: a `Placement`, by task.
 * - Filters (filters.ts) decide which nodes can take a task; pickers (pickers.ts, spread-picker.ts) choose the best of them: spread over the
 *   service's placement preferences, then fewest tasks of the service, then fewest tasks; with binpack, the fullest node.
 * - A task with local volumes goes where their data lies (volume-locations.ts), and waits while that node cannot take it.
 * - A task that fits nowhere takes the room of `occupants` with a lower priority (preemption.ts).
 *
 * Groups go by priority, then those with the least choice of nodes first, so that those with more choice fill in around them. The cost grows
 * with tasks × log(nodes), plus the number of nodes for every different set of requirements.
 */
export function computePlacement(
  nodePool: NodePool,
  groups: readonly PlacementGroup[],
  volumes = new VolumeLocations(),
  occupants?: Occupants,
): Placement {
  const classes = new NodeClasses(nodePool);
  const order = groups.map((group) => {
    const nodes = classes.of(group.spec, group.exclusions);
    const choice = isHeldByVolumes(group, volumes, nodePool) ? 1 : nodes.candidates.length;
    return { group, nodes, choice, weight: weightOf(group.spec) };
  });
  order.sort((a, b) => (b.group.priority ?? 0) - (a.group.priority ?? 0) || a.choice - b.choice || b.weight - a.weight);
  const placement: Placement = { placed: new Map(), unplaced: new Map(), awaitingRoom: new Set() };
  const incomplete: GroupPlacement[] = [];
  const split = severalGroupsOf(groups);
  // One at a time, so that each can be garbage-collected: there may be a hundred thousand.
  for (const { group, nodes } of order) {
    const groupPlacement = new GroupPlacement(nodePool, nodes, withPlaced(group, split.get(group.serviceID)), {
      volumes,
      occupants,
    });
    groupPlacement.run(placement);
    split.get(group.serviceID)?.push(...placedOf(group, placement));
    if (groupPlacement.hasUnplaced) incomplete.push(groupPlacement);
  }
  const explained = new Map<string, Explanation>();
  for (const groupPlacement of incomplete) groupPlacement.explainUnplaced(placement, explained);
  return placement;
}

/** Whether a task of the group can go only where its data lies. */
function isHeldByVolumes(
  { volumes, requests }: PlacementGroup,
  locations: VolumeLocations,
  nodePool: NodePool,
): boolean {
  if (volumes === undefined) return false;
  return requests.some(({ slot = 0 }) => locations.restrictionOf(volumes, slot, nodePool) !== undefined);
}

/** An empty list of nodes for each service with several groups: what one group placed counts for the next. */
function severalGroupsOf(groups: readonly PlacementGroup[]): Map<string, string[]> {
  const seen = new Set<string>();
  const several = new Map<string, string[]>();
  for (const { serviceID } of groups) {
    if (seen.has(serviceID)) several.set(serviceID, []);
    seen.add(serviceID);
  }
  return several;
}

function placedOf({ requests }: PlacementGroup, { placed }: Placement): string[] {
  return requests.flatMap(({ id }) => placed.get(id)?.nodeID ?? []);
}

function withPlaced(group: PlacementGroup, nodeIDs: readonly string[] = []): PlacementGroup {
  if (nodeIDs.length === 0) return group;
  const running = new Map(group.running);
  for (const nodeID of nodeIDs) running.set(nodeID, (running.get(nodeID) ?? 0) + 1);
  return { ...group, running };
}

/** The size of a task: large ones go before small ones that could fill the gaps. */
function weightOf(spec: TaskSpec): number {
  const reserved = spec.Resources?.Reservations;
  return (reserved?.NanoCPUs ?? 0) / 1e9 + (reserved?.MemoryBytes ?? 0) / 2 ** 30;
}
