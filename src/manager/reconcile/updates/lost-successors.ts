import { type Explanation, explained, hasReason, reason } from '../../../model/reasons/reasons.js';
import { isEndingCronjob } from '../../../model/service/cronjob.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import { nodeReturn_ms } from '../../../model/task/spared-tasks.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isInTheFuture, parseTime } from '../time.js';

/** With the restart condition `none`, the slot's new task that lost its node before it ran. No other takes its place, so the update has not succeeded. */
export function lostSuccessorOf({ restartPolicy, isGlobal, service }: ServiceReconciler, slot: Slot): Task | undefined {
  if (restartPolicy.condition !== 'none' || slot.live.length > 0 || isGlobal || isEndingCronjob(service.Spec))
    return undefined;
  const task = slot.newest;
  if (task?.SpecVersion !== service.SpecVersion || task.ReplacesTaskID === '') return undefined;
  return task.Status?.RunningAt || hasExited(task) || hasReason(task.Status, 'interrupted') ? undefined : task;
}

/** Whether its container had started, and its node may still come back with it. */
export function mayReturn(reconciler: ServiceReconciler, { SparedAs, UpdatedAt }: Task): boolean {
  const lostAt = parseTime(UpdatedAt) ?? 0;
  if (SparedAs === undefined || lostAt + nodeReturn_ms <= reconciler.now || isInTheFuture(lostAt, reconciler.now))
    return false;
  reconciler.wakeAt(lostAt + nodeReturn_ms);
  return true;
}

export function explainLoss(task: Task): Explanation {
  const text = `task ${task.ID}, which lost its node before it ran; the restart condition is none`;
  return explained(text, reason('task-lost', { task: task.ID }));
}
