import type { Random } from '../../model/random.js';
import type { View } from '../../store/view.js';
import { supersededTaskIDs } from '../volumes/volume-checks.js';
import type { ReconcileContext } from './context.js';
import { PublishedPorts } from './networking/endpoint.js';
import { IPAllocator } from './networking/ip-allocator.js';
import { requestFindersOf } from './networking/visitor-requests.js';
import { ClusterNodes } from './placement/cluster-nodes.js';
import { SidecarUnits } from './placement/sidecar-units.js';
import { PlanBuilder } from './plan/plan-builder.js';
import { SilencedTasks } from './restarts/silenced-tasks.js';

/** `nodesWithinCapacity`: nodes that have not changed since a plan found room for all their tasks; they are not checked again. */
export function createReconcileContext(
  view: View,
  now: number,
  random: Random,
  nodesWithinCapacity?: ReadonlySet<string>,
  leadsSince = 0,
): ReconcileContext {
  return {
    requestFinders: requestFindersOf(view),
    view,
    now,
    leadsSince,
    random,
    nodes: new ClusterNodes(view, nodesWithinCapacity),
    silenced: new SilencedTasks(view, now),
    units: new SidecarUnits(view),
    ports: new PublishedPorts(view),
    addresses: new IPAllocator(view, now),
    supersededTaskIDs: supersededTaskIDs(view),
    plan: new PlanBuilder(),
  };
}
