import { hasReason } from '../../../model/reasons/reasons.js';
import type { Task } from '../../../model/types.js';
import { hasRun } from '../../volumes/replica-data.js';
import { isBeingMoved } from '../placement/rebalancing.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { hasContainerStarted, isOlder, isPreempted } from '../slots/task-state.js';

/**
 * Marks a live task that is about to be stopped because its node is down, so that the node is not told: see adopt-tasks.ts. Returns the task as the slot
 * has it then. One that has not started is not spared: its node could start it beside its successor. Nor is one of a machine that shuts down.
 */
export function spareIfLost({ nodes, plan }: ServiceReconciler, slot: Slot, task: Task): Task {
  if (nodes.condition(task.NodeID) !== 'down') return task;
  if (hasReason(nodes.get(task.NodeID)?.Status, 'machine-shutdown')) return task;
  if (!hasContainerStarted(task) || isPreempted(task) || isBeingMoved(task)) return task;
  const spared = { ...task, SparedAs: task.DesiredState };
  plan.changeTask(task, { SparedAs: spared.SparedAs });
  slot.live[slot.live.indexOf(task)] = spared;
  return spared;
}

/** Whether the task was spared, and no later one has run in its place. That is not recorded: it would be another write for each lost task. */
export function awaitsItsNode(slot: Slot, task: Task): boolean {
  return task.SparedAs !== undefined && !successorsOf(slot, task).some(hasRun);
}

export function successorsOf(slot: Slot, task: Task): Task[] {
  return [...slot.tasks()].filter((other) => other.ID !== task.ID && isOlder(task, other));
}
