import { complete } from '../../../model/encoding/codec.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { isReleaseTask, openReleaseOf } from '../../../model/service/release.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { Task } from '../../../model/types.js';
import { awaitedDependency, lastStartedVersion } from '../placement/dependencies.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { shouldRestart } from './restart-attempts.js';
import { restartTime } from './restart-delay.js';

// While a release waits for another service, such as its migration job, only the previous release can serve. Its tasks are restarted as they were.

/** Whether the task has a version that has run, while the release that is to replace it cannot start yet. */
export function servesUntilRelease(reconciler: ServiceReconciler, task: Task): boolean {
  const { service, specMatch } = reconciler;
  if (!openReleaseOf(service) || service.UpdateStatus?.State !== 'updating') return false;
  if (service.Stop || openCanariesOf(service) || isReleaseTask(service, task) || specMatch.hasPresentSpec(task))
    return false;
  return awaitedDependency(reconciler) !== undefined && task.SpecVersion <= lastStartedVersion(reconciler);
}

/**
 * Replaces such a task after it was stopped, and returns whether it did. The release's waiting task makes room, and the update creates it again.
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
  const { Spec, SpecVersion, Http, Readiness, Probe, Status } = task;
  // The release learns from this task on which ports it has to listen.
  const ExpectedPorts = Status?.Listening
    ? [...new Set([...Status.Listening.Ports, ...Status.Listening.Awaited])]
    : Readiness?.ExpectedPorts;
  Object.assign(reconciler.createTask(slot, { replaces: task, specVersion: SpecVersion, ...delay }), {
    Spec,
    Http,
    Probe,
    Readiness: complete('TaskReadiness', { ...Readiness, ExpectedPorts, IsRequired: false }),
  });
  return true;
}

/** The update must wait meanwhile: it would replace a task that does not run yet. */
export const isRestartingPreviousRelease = (reconciler: ServiceReconciler): boolean =>
  [...reconciler.slots.values()].some(
    ({ live, runningTask }) => !runningTask && live.some((task) => servesUntilRelease(reconciler, task)),
  );
