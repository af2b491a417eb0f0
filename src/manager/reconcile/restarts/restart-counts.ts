import { isEnabled } from '../../../model/feature-level.js';
import {
  compactRestarts,
  isInWindow,
  type RestartPolicy,
  restartsInWindow,
  sumOfRestarts,
} from '../../../model/task/restart-policy.js';
import type { RestartCount, Task } from '../../../model/types.js';
import type { ReconcileContext } from '../context.js';
import type { Slot } from '../slots/slot.js';
import { isOlder, isTaskEnded } from '../slots/task-state.js';
import { parseTime } from '../time.js';

// The restarts that count against a policy's limit of attempts. Each task carries those of its slot (Task.Restarts). For tasks from before that
// field they follow from the task history, which then has to keep them.

/** What is needed of the ServiceReconciler, which itself imports this file. */
interface Reconciler {
  readonly context: ReconcileContext;
  readonly restartPolicy: RestartPolicy;
  readonly now: number;
}

/** Restarts before `task` ended. Counted back from its end, so that the answer never changes. */
export function countRestarts(reconciler: Reconciler, slot: Slot, task: Task): number {
  const endedAt = parseTime(task.Status?.AppliedAt) ?? parseTime(task.Status?.Timestamp) ?? reconciler.now;
  return sumOfRestarts(restartsUpTo(reconciler, slot, task, endedAt));
}

/** Task.Restarts of a task that is about to be added to the slot. */
export function restartsOfNewTask(
  reconciler: Reconciler,
  slot: Slot,
  specVersion: number,
  isRestart: boolean,
): RestartCount[] {
  const { restartPolicy, now, context } = reconciler;
  if (restartPolicy.maxAttempts === 0 || !isEnabled('restart-counts', context.view.cluster())) return [];
  let last: Task | undefined;
  for (const task of slot.tasks())
    if (task.SpecVersion === specVersion && (last === undefined || isOlder(last, task))) last = task;
  const restarts = last === undefined ? [] : restartsUpTo(reconciler, slot, last, now);
  if (isRestart) restarts.push({ At: new Date(now).toISOString(), Count: 1 });
  return compactRestarts(restartPolicy, restarts);
}

/** Whether the task history has to keep the task, or restarts would be forgotten. */
export function isNeededForRestartCount(reconciler: Reconciler, slot: Slot, task: Task): boolean {
  const { newest } = slot;
  if (reconciler.restartPolicy.maxAttempts === 0 || newest === undefined) return false;
  if (newest.Restarts.length > 0) return task === newest;
  const endedAt = (isTaskEnded(newest) ? parseTime(newest.Status?.AppliedAt) : undefined) ?? reconciler.now;
  return isRestartBefore(task, newest, endedAt) && isInWindow(reconciler.restartPolicy, task.CreatedAt, endedAt);
}

/** The restarts with the spec of `task`, its own included, that are within the policy's window at `time`. */
function restartsUpTo(reconciler: Reconciler, slot: Slot, task: Task, time: number): RestartCount[] {
  const restarts =
    task.Restarts.length > 0
      ? task.Restarts
      : [...slot.tasks()]
          .filter((other) => isRestartBefore(other, task, time))
          .sort((a, b) => (isOlder(a, b) ? -1 : 1))
          .map(({ CreatedAt }) => ({ At: CreatedAt, Count: 1 }));
  return restartsInWindow(
    reconciler.restartPolicy,
    [...restarts, ...(task.Status?.LocalRestarts?.Attempts ?? [])],
    time,
  );
}

function isRestartBefore(other: Task, task: Task, time: number): boolean {
  return other.StartAfter !== '' && other.SpecVersion === task.SpecVersion && (parseTime(other.CreatedAt) ?? 0) <= time;
}
