import type { Random } from '../../model/random.js';
import type { View } from '../../store/view.js';
import type { RequestFinder } from './feature-planning.js';
import type { PublishedPorts } from './networking/endpoint.js';
import type { IPAllocator } from './networking/ip-allocator.js';
import type { ClusterNodes } from './placement/cluster-nodes.js';
import type { SidecarUnits } from './placement/sidecar-units.js';
import type { PlanBuilder } from './plan/plan-builder.js';
import type { SilencedTasks } from './restarts/silenced-tasks.js';

/** What the services of one plan share. */
export interface ReconcileContext {
  view: View;
  /** Milliseconds since 1970: one moment for the whole plan. */
  now: number;
  /** When this leader made its first plan; 0 if the plan is not a leader's. */
  leadsSince: number;
  random: Random;
  nodes: ClusterNodes;
  silenced: SilencedTasks;
  units: SidecarUnits;
  ports: PublishedPorts;
  addresses: IPAllocator;
  supersededTaskIDs: ReadonlySet<string>;
  requestFinders: readonly RequestFinder[];
  plan: PlanBuilder;
}
