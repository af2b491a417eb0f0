import { openCanariesOf } from '../../../model/service/canary-status.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { Task } from '../../../model/types.js';
import { awaitedDependency, lastStartedVersion } from '../placement/dependencies.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { lastWorkingTask } from './last-working.js';
import { shouldRestart } from './restart-attempts.js';
import { restartTime } from './restart-delay.js';

/** Whether the task has a version that has run, while the update that is to replace it waits for another service, such as its migration job. */
export function servesUntilRelease(reconciler: ServiceReconciler, task: Task): boolean {
  const { service, specMatch } = reconciler;
  if (service.UpdateStatus?.State !== 'updating') return false;
  if (service.Stop || openCanariesOf(service) || specMatch.hasPresentSpec(task)) return false;
  return awaitedDependency(reconciler) !== undefined && task.SpecVersion <= lastStartedVersion(reconciler);
}

/**
 * Replaces such a task after it was stopped, and returns whether it did. The update's waiting task makes room, and is created again later.
 * `follows`: it has lost its shared namespaces, so the restart policy does not apply.
 */
export function restartPreviousRelease(
  reconciler: ServiceReconciler,
  slot: Slot,
  task: Task,
  follows = false,
): boolean {
  if (!servesUntilRelease(reconciler, task) || !(follows || shouldRestart(reconciler, task))) return false;
  if (slot.live.some((other) => other.NodeID !== '' || reconciler.isNew(other))) return false;
  const delay = hasExited(task) && { startAfter: restartTime(reconciler, slot, task) };
  for (const waiting of [...slot.live]) reconciler.stopTask(slot, waiting, 'remove');
  reconciler.createTask(slot, { replaces: task, model: lastWorkingTask(reconciler, slot) ?? task, ...delay });
  return true;
}

/** The update must wait meanwhile: it would replace a task that does not run yet. */
export const isRestartingPreviousRelease = (reconciler: ServiceReconciler): boolean =>
  [...reconciler.slots.values()].some(
    ({ live, runningTask }) => !runningTask && live.some((task) => servesUntilRelease(reconciler, task)),
  );
