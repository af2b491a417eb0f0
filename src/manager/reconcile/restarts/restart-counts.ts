import {
  compactRestarts,
  type RestartPolicy,
  restartsInWindow,
  sumOfRestarts,
} from '../../../model/task/restart-policy.js';
import type { RestartCount, Task } from '../../../model/types.js';
import type { Slot } from '../slots/slot.js';
import { isOlder } from '../slots/task-state.js';
import { parseTime } from '../time.js';

// The restarts that count against a policy's limit of attempts. Each task carries those of its slot (Task.Restarts).

/** What is needed of the ServiceReconciler, which itself imports this file. */
interface Reconciler {
  readonly restartPolicy: RestartPolicy;
  readonly now: number;
}

/** Restarts before `task` ended. Counted back from its end, so that the answer never changes. */
export function countRestarts(reconciler: Reconciler, task: Task): number {
  const endedAt = parseTime(task.Status?.AppliedAt) ?? parseTime(task.Status?.Timestamp) ?? reconciler.now;
  return sumOfRestarts(restartsUpTo(reconciler, task, endedAt));
}

/** Task.Restarts of a task that is about to be added to the slot. */
export function restartsOfNewTask(
  reconciler: Reconciler,
  slot: Slot,
  specVersion: number,
  isRestart: boolean,
): RestartCount[] {
  const { restartPolicy, now } = reconciler;
  if (restartPolicy.maxAttempts === 0) return [];
  let last: Task | undefined;
  for (const task of slot.tasks())
    if (task.SpecVersion === specVersion && (last === undefined || isOlder(last, task))) last = task;
  const restarts = last === undefined ? [] : restartsUpTo(reconciler, last, now);
  if (isRestart) restarts.push({ At: new Date(now).toISOString(), Count: 1 });
  return compactRestarts(restartPolicy, restarts);
}

/** Whether the task history has to keep the task, or restarts would be forgotten. */
export function isNeededForRestartCount(reconciler: Reconciler, slot: Slot, task: Task): boolean {
  return reconciler.restartPolicy.maxAttempts > 0 && task === slot.newest && task.Restarts.length > 0;
}

/** The restarts with the spec of `task`, its own included, that are within the policy's window at `time`. */
function restartsUpTo({ restartPolicy }: Reconciler, { Restarts, Status }: Task, time: number): RestartCount[] {
  return restartsInWindow(restartPolicy, [...Restarts, ...(Status?.LocalRestarts?.Attempts ?? [])], time);
}
