import { hasReason } from '../../../model/reasons/reasons.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { isLostWriter } from '../../volumes/sole-writer.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isTaskEnded } from '../slots/task-state.js';
import { parseTime } from '../time.js';

/** After this long the tasks of a node that is down count as orphaned (swarmkit dispatcher.go defaultNodeDownPeriod). */
const nodeDownTimeout_ms = 24 * 3_600_000;

/**
 * Marks tasks as orphaned whose node has been down for a day: `service ps` shows it, and their addresses are free again. Their last change
 * was the request to stop when the node was lost, so that is when the day began. A task with an address that its service asks for is orphaned as
 * soon as its successor could have a node, and needs that address.
 */
export function markOrphaned(reconciler: ServiceReconciler, slot: Slot): void {
  const { now, nodes, view } = reconciler.context;
  for (const task of slot.ended) {
    if (isTaskEnded(task) || nodes.condition(task.NodeID) !== 'down' || isLostWriter(view, task)) continue;
    const lostAt = isDesiredUp(task) ? now : (parseTime(task.UpdatedAt) ?? now);
    const hasFixedAddress = task.Spec?.Networks.some(({ Addresses }) => Addresses.length > 0) ?? false;
    const isAddressNeeded =
      task.SparedAs === undefined || slot.live.some(({ Status }) => hasReason(Status, 'address-in-use'));
    const orphanedAt = lostAt + (hasFixedAddress && isAddressNeeded ? 0 : nodeDownTimeout_ms);
    if (orphanedAt > now) reconciler.wakeAt(orphanedAt);
    else reconciler.plan.orphanTask(task, now);
  }
}
