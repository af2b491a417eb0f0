import { isSchedulable } from '../../../model/node/availability.js';
import type { Node, Task } from '../../../model/types.js';
import { removeSlot } from '../cleanup/task-history.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { countsAsReplica } from './replicated.js';

export const isEligibleNode = (reconciler: ServiceReconciler, node: Node | undefined): boolean =>
  node !== undefined && isSchedulable(node) && reconciler.matchesConstraints(node);

/** Creates a task on every eligible node that has none, and removes the slots of nodes that have left the cluster. */
export function fillEligibleNodes(reconciler: ServiceReconciler): void {
  const eligible = new Set<string>();
  for (const node of reconciler.context.view.list('Node')) {
    if (isEligibleNode(reconciler, node)) eligible.add(node.ID);
  }
  const vacated = discardPending(reconciler, eligible);
  stopOnIneligibleNodes(reconciler);
  for (const nodeID of eligible) {
    if (!reconciler.plan.hasRoom()) break;
    const slot = reconciler.slots.get(nodeID);
    if (slot === undefined || vacated.has(nodeID) || !countsAsReplica(reconciler, slot))
      reconciler.createTask(reconciler.getOrCreateSlot(nodeID, 0, nodeID));
  }
  for (const slot of [...reconciler.slots.values()]) {
    if (reconciler.nodes.condition(slot.nodeID) === 'gone' && slot.live.length === 0) removeSlot(reconciler, slot);
  }
}

/** Nodes that the constraints exclude: their tasks have no successors, so they stop at once instead of in a rolling update. */
function stopOnIneligibleNodes(reconciler: ServiceReconciler): void {
  for (const slot of reconciler.slots.values()) {
    const node = reconciler.nodes.get(slot.nodeID);
    if (node === undefined || reconciler.matchesConstraints(node)) continue;
    for (const task of [...slot.live]) if (!reconciler.isNew(task)) reconciler.stopTask(slot, task);
  }
}

/**
 * Removes pending tasks whose node is no longer eligible, or whose spec is outdated. They do not run, so no rolling update is needed to
 * replace them, and one would wait for them. Returns the eligible nodes that need a new task now, whatever the restart policy says of
 * earlier tasks there.
 */
function discardPending(reconciler: ServiceReconciler, eligible: ReadonlySet<string>): Set<string> {
  const vacated = new Set<string>();
  for (const slot of reconciler.slots.values()) {
    for (const task of [...slot.live]) {
      const isPending = task.NodeID === '' && !reconciler.isNew(task);
      if (!isPending) continue;
      if (eligible.has(slot.nodeID) && (reconciler.specMatch.isUpToDate(task) || isLeftToUpdate(reconciler, task)))
        continue;
      slot.live.splice(slot.live.indexOf(task), 1);
      reconciler.plan.removeTask(task);
      if (eligible.has(slot.nodeID) && slot.live.length === 0) vacated.add(slot.nodeID);
    }
  }
  return vacated;
}

/** Whether the task restarts the previous release. It has taken the place of the update's task, so only the update may replace it. */
function isLeftToUpdate({ service: { UpdateStatus: status } }: ServiceReconciler, task: Task): boolean {
  return status?.State === 'updating' && task.ReplacesTaskID !== '' && task.CreatedAt >= (status.StartedAt ?? '');
}
