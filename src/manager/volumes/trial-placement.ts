import type { Random } from '../../model/random.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import type { VolumeUse } from '../../model/types.js';
import { computePlacement } from '../../scheduler/compute-placement.js';
import type { View } from '../../store/view.js';
import { createReconcileContext } from '../reconcile/create-context.js';
import { nodePoolOf, occupancyOf } from '../reconcile/placement/placement.js';
import { VolumePlacement } from '../reconcile/placement/volumes.js';
import { ServiceReconciler } from '../reconcile/service-reconciler.js';

/** By name, such as `db.1`: the replicas that the scheduler would not give to the node together, if their data were there. */
export function unplaceableOn(
  view: View,
  nodeID: string,
  uses: readonly VolumeUse[],
  now_ms: number,
  random: Random,
  needsHostPaths = false,
): ReadonlyMap<string, Explanation> {
  const context = createReconcileContext(view, now_ms, random);
  const groups = uses.flatMap((use) => {
    const service = view.byName('Service', use.ServiceName);
    if (service === undefined) return [];
    const reconciler = new ServiceReconciler(context, service);
    const requests = [{ id: `${use.ServiceName}.${use.Slot}`, targetNodeID: nodeID }];
    const exclusions =
      (needsHostPaths && new VolumePlacement(context).hostPathsOf(reconciler)?.exclusionsOf(reconciler.taskTemplate)) ||
      [];
    return { serviceID: service.ID, spec: reconciler.taskTemplate, requests, exclusions, ...occupancyOf(reconciler) };
  });
  return computePlacement(nodePoolOf(context), groups).unplaced;
}
