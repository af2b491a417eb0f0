import { type Explanation, explained, hasReason, reason, taskFailure } from '../../../model/reasons/reasons.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { isCronjob, isEndingCronjob } from '../../../model/service/cronjob.js';
import { lacksHttpPort } from '../../../model/service/http-backends.js';
import { hasEvidence } from '../../../model/service/release.js';
import { hasFinished } from '../../../model/status/rollout.js';
import { firstLocalExit } from '../../../model/task/local-restarts.js';
import { awaitsPorts, isTaskReady } from '../../../model/task/readiness.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import { isCompletedBetweenRuns, isPaused, isUpdating, type UpdatePolicy, updateInProgress } from '../policy.js';
import { isRestartingPreviousRelease } from '../restarts/previous-release.js';
import { shouldRestart } from '../restarts/restart-attempts.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isEligibleNode } from '../slots/global.js';
import { countsAsReplica } from '../slots/replicated.js';
import type { Slot } from '../slots/slot.js';
import { isTaskPrepared, isTaskRunning } from '../slots/task-state.js';
import { isInTheFuture, parseTime } from '../time.js';
import { canariesAwaitedBy } from './canary-slots.js';
import { pauseFailedUpdate, stopUpdate, writeUpdateStatus } from './failure-action.js';
import { awaitsFrontendProbes } from './frontend-probes.js';
import { explainListenTimeout, hasListenTimedOut, updatesByClosedPort } from './listen-timeout.js';
import { explainLoss, lostSuccessorOf, mayReturn } from './lost-successors.js';
import { forceUpdateOf, hasUntriedUpdate } from './own-changes.js';

/**
 * Rolling updates and rollbacks. `advanceUpdate` replaces outdated slots, as many at a time as the policy's parallelism allows;
 * `checkFailureRatio` pauses or rolls back when too many of the new tasks fail.
 *
 * Progress is not stored: it follows from the slots that still have an old spec, and from when the new tasks started and ended
 * (TaskStatus.RunningAt, .AppliedAt). Service.UpdateStatus only says which update is in progress.
 */

/** Whether the task was created to update its slot, and not to restart another task. */
export function isSuccessor(task: Task): boolean {
  return task.ReplacesTaskID !== '' && task.StartAfter === '';
}

/** Whether the task belongs to the present update. Only such tasks count for progress and failures. */
export function isUpdateTask(reconciler: ServiceReconciler, task: Task): boolean {
  if (lacksHttpPort(task)) return false; // it is replaced by a task of the same version
  if (!isSuccessor(task) && !task.IsTrial) return false;
  const { service, specMatch } = reconciler;
  if (task.SpecVersion === service.SpecVersion) return true;
  // A change that replaces no task raises the version, and the update goes on.
  const since = parseTime(service.UpdateStatus?.StartedAt) ?? Number.POSITIVE_INFINITY;
  return (
    service.UpdateStatus?.State === 'updating' && parseTime(task.CreatedAt)! >= since && specMatch.hasPresentSpec(task)
  );
}

/** Starts the update that a service was given while it was idle, now that it gets tasks. False if this plan has no room for that. */
export function startTrial(reconciler: ServiceReconciler): boolean {
  const { service, slots } = reconciler;
  if (slots.size > 0 || service.ScaleStatus === null || !hasUntriedUpdate(service)) return true;
  if (!reconciler.plan.mayWriteService()) return false;
  startUpdate(reconciler);
  reconciler.isTrial = true;
  return true;
}

/**
 * Applies the update's failure action once too many of its tasks have failed. True when nothing else may be planned for the service now:
 * it went back to its previous spec, or this plan has no room to write its status.
 */
export function checkFailureRatio(reconciler: ServiceReconciler): boolean {
  if (openCanariesOf(reconciler.service)) return false; // of canaries none may fail
  if (updatesByClosedPort(reconciler)) {
    if (!reconciler.plan.mayWriteService()) return true;
    startUpdate(reconciler);
  }
  if (!isUpdating(reconciler.service.UpdateStatus)) return false;
  const policy = reconciler.updatePolicy;
  if (policy.failureAction === 'continue') return false;
  const { failed, attempted } = countFailures(reconciler, policy);
  if (failed.length === 0 || failed.length / attempted <= policy.maxFailureRatio) return false;
  if (hasListenTimedOut(reconciler, failed[0]!)) return stopUpdate(reconciler, explainListenTimeout(failed[0]!));
  if (!hasExited(failed[0]!) && !firstLocalExit(failed[0]!)) return stopUpdate(reconciler, explainLoss(failed[0]!));
  return stopUpdate(reconciler, taskFailure(failed[0]!, `failure or early termination of task ${failed[0]!.ID}`));
}

/** `attempted`: all slots that the update has replaced or will replace. `failed`: the tasks that failed, one a slot. */
function countFailures(reconciler: ServiceReconciler, policy: UpdatePolicy): { failed: Task[]; attempted: number } {
  const since = parseTime(reconciler.service.UpdateStatus?.StartedAt) ?? Number.NEGATIVE_INFINITY;
  const rollingBack = reconciler.service.UpdateStatus?.State === 'rollback_started';
  const failed: Task[] = [];
  let attempted = 0;
  for (const slot of reconciler.slots.values()) {
    const attempts = [...slot.tasks()].filter((task) => isUpdateTask(reconciler, task));
    const lasting = lastingFailureOf(reconciler, slot);
    if (attempts.length > 0 || lasting || isSlotOutdated(reconciler, slot)) attempted++;
    // Resuming a paused update resets the count. A rollback needs no start time: its spec version is its own.
    const counted = attempts.filter((task) => rollingBack || (parseTime(task.CreatedAt) ?? since) >= since);
    const failure = lasting ?? counted.find((task) => failedEarly(task, policy) && !isCompletedRun(reconciler, task));
    if (failure !== undefined) failed.push(failure);
  }
  return { failed, attempted };
}

/** The failure of a slot that has no working task of the present spec. It also counts after the update is resumed. */
function lastingFailureOf(reconciler: ServiceReconciler, slot: Slot): Task | undefined {
  const lost = lostSuccessorOf(reconciler, slot);
  if (lost === undefined)
    return slot.live.find((task) => hasListenTimedOut(reconciler, task)) ?? crashOnTrialOf(reconciler, slot);
  // One that this plan stops is judged by the next plan.
  return isDesiredUp(lost) || mayReturn(reconciler, lost) ? undefined : lost;
}

/**
 * Whether the task has the present spec, and must listen or has yet to replace the slot's earlier version. That includes restarts, so that a repeated
 * update does not pass over a crash loop or a missing image.
 */
function isOnTrial({ specMatch }: ServiceReconciler, { runningTask }: Slot, task: Task): boolean {
  const isBesideEarlier = runningTask !== undefined && !specMatch.hasPresentSpec(runningTask);
  return (task.Readiness?.IsRequired === true || isBesideEarlier) && specMatch.hasPresentSpec(task);
}

/** Such a task that has failed early during this update, unless a later one is ready. */
function crashOnTrialOf(reconciler: ServiceReconciler, slot: Slot): Task | undefined {
  if (slot.live.some((task) => isTaskReady(task) && reconciler.specMatch.hasPresentSpec(task))) return undefined;
  const since = parseTime(reconciler.service.UpdateStatus?.StartedAt) ?? Number.POSITIVE_INFINITY;
  return [...slot.tasks()].find(
    (task) =>
      isOnTrial(reconciler, slot, task) &&
      failedEarly(task, reconciler.updatePolicy) &&
      !isCompletedRun(reconciler, task) &&
      (parseTime(task.Status?.AppliedAt) ?? 0) >= since,
  );
}

const isCompletedRun = ({ service }: ServiceReconciler, task: Task): boolean =>
  hasFinished(service, task) && (Boolean(service.Release) || isEndingCronjob(service.Spec));

/** Whether the task ended by itself before it listened, or within the monitoring period after that. */
function failedEarly(task: Task, policy: UpdatePolicy): boolean {
  const status = task.Status;
  const exit = firstLocalExit(task);
  if (exit !== undefined && exit.RunMilliseconds <= policy.monitor_ms) return true;
  if (status === null || !hasExited(task)) return false;
  const mustListen = task.Readiness?.IsRequired;
  if (mustListen && awaitsPorts(task)) return true;
  const runningAt = parseTime((mustListen && status.ReadyAt) || status.RunningAt);
  const endedAt = parseTime(status.AppliedAt);
  return runningAt === undefined || endedAt === undefined || endedAt - runningAt <= policy.monitor_ms;
}

/** Starts, continues or completes the update: replaces as many outdated slots as the policy's parallelism allows now. */
export function advanceUpdate(reconciler: ServiceReconciler): void {
  if (isPaused(reconciler.service.UpdateStatus)) return;
  if (isRestartingPreviousRelease(reconciler)) return;
  const outdated = [...reconciler.slots.values()].filter((slot) => isSlotOutdated(reconciler, slot));
  const started = isUpdating(reconciler.service.UpdateStatus);
  const awaitsCanaries = openCanariesOf(reconciler.service) !== undefined;
  const needsUpdate = (slot: Slot) => !isToleratedFailure(reconciler, slot) && !hasMissedUpdate(reconciler, slot);
  const isDue = awaitsCanaries || outdated.some(needsUpdate);
  if (!started && (isDue || updatesByRestart(reconciler))) {
    if (!reconciler.plan.mayWriteService()) return;
    startUpdate(reconciler);
  } else if (!started) {
    for (const slot of outdated) if (reconciler.plan.hasRoom()) updateSlot(reconciler, slot);
    return;
  }
  reportStopFirst(reconciler);
  const policy = reconciler.updatePolicy;
  const { inProgress, monitoredUntil } = measureProgress(reconciler, policy);
  const isCompared = reconciler.service.OpenRelease?.Step === 'compared';
  const available = isCompared ? Number(outdated.length === reconciler.slots.size) : policy.parallelism - inProgress;
  outdated.sort(idleSlotsFirst);
  let replaced = 0;
  for (const slot of outdated) {
    if (replaced >= available || !reconciler.plan.hasRoom()) break;
    updateSlot(reconciler, slot);
    replaced++;
  }
  if (outdated.length > 0 || inProgress > 0 || awaitsCanaries) return;
  // The next plan finds the slot of a replica that this one has restarted with its old version.
  const isOldRestart = (task: Task) => reconciler.isNew(task) && !reconciler.specMatch.isUpToDate(task);
  if ([...reconciler.slots.values()].some(({ live }) => live.some(isOldRestart))) return;
  if (monitoredUntil > reconciler.now) reconciler.wakeAt(monitoredUntil);
  else if (awaitsFrontendProbes(reconciler)) reconciler.wakeAt(reconciler.now + 500);
  else if (reconciler.plan.mayWriteService()) completeUpdate(reconciler);
}

/** Whether the update has completed although this slot's new task failed. Another attempt in that slot is no new update. */
function isToleratedFailure({ service, specMatch }: ServiceReconciler, { newest }: Slot): boolean {
  return service.UpdateStatus?.State.endsWith('completed') === true && !!newest && specMatch.isUpToDate(newest);
}

/** Whether the slot needs a task with the present spec. That includes slots whose last task has ended and is not restarted. */
export function isSlotOutdated(reconciler: ServiceReconciler, slot: Slot): boolean {
  if (slot.awaitsAdoption) return false;
  if (canariesAwaitedBy(reconciler.service, slot.number)) return false;
  if (slot.live.length === 0 && isEndingCronjob(reconciler.service.Spec)) return false; // its next run gets the present spec
  // The task of a global service cannot go to another node, so on a node that takes no new tasks the old one stays.
  if (reconciler.isGlobal && !isEligibleNode(reconciler, reconciler.nodes.get(slot.nodeID))) return false;
  if (slot.live.some((task) => reconciler.isNew(task) || reconciler.specMatch.isUpToDate(task))) return false;
  const newest = slot.newest;
  if (newest === undefined || !countsAsReplica(reconciler, slot)) return false;
  if (hasMissedUpdate(reconciler, slot)) return !isTaskPrepared(newest); // a run that has begun is not interrupted
  if (!reconciler.specMatch.isUpToDate(newest) || shouldRestart(reconciler, newest)) return true;
  // If the successor failed before it took over, the running task stays. If it was stopped or lost with its node, it is replaced.
  return slot.live.length > 0 && !hasExited(newest);
}

/** Whether a cron job's run created the slot's task between the planning and the commit of an update, which was therefore stored as completed. */
function hasMissedUpdate({ service, specMatch }: ServiceReconciler, { newest }: Slot): boolean {
  if (!isEndingCronjob(service.Spec) || !isCompletedBetweenRuns(service.UpdateStatus)) return false;
  const isOfLatestRun = newest !== undefined && newest.Spec?.ForceUpdate === forceUpdateOf(service);
  return isOfLatestRun && !specMatch.hasPresentSpec(newest);
}

/** Slots without a ready task first, as replacing those interrupts nothing; then by number. */
export function idleSlotsFirst(a: Slot, b: Slot): number {
  return (
    Number(a.live.some(isTaskReady)) - Number(b.live.some(isTaskReady)) ||
    a.number - b.number ||
    (a.key < b.key ? -1 : 1)
  );
}

/**
 * `inProgress`: slots whose new task is not ready yet, or whose update delay is not over. `monitoredUntil`: when the monitoring period of the
 * last of the others ends.
 */
function measureProgress(
  reconciler: ServiceReconciler,
  policy: UpdatePolicy,
): { inProgress: number; monitoredUntil: number } {
  let inProgress = 0;
  let monitoredUntil = Number.NEGATIVE_INFINITY;
  for (const slot of reconciler.slots.values()) {
    if (canariesAwaitedBy(reconciler.service, slot.number)) continue;
    if (lastingFailureOf(reconciler, slot)) continue; // the policy tolerates it
    const attempt = slot.live.find((task) => isUpdateTask(reconciler, task));
    if (attempt === undefined) {
      if (lostSuccessorOf(reconciler, slot) || slot.live.some((task) => isStillStarting(reconciler, slot, task)))
        inProgress++;
      continue;
    }
    if (!isTaskReady(attempt)) {
      inProgress++;
      continue;
    }
    const stamped =
      parseTime(attempt.Status?.ReadyAt ?? attempt.Status?.RunningAt) ??
      parseTime(attempt.Status?.Timestamp) ??
      reconciler.now;
    // Not before it was released, whatever the node's clock said, nor before it got HTTP ports that its node may turn out to lack.
    const changedAt = reconciler.httpPortsChangeOf(attempt) ? reconciler.now : (parseTime(attempt.UpdatedAt) ?? 0);
    const runningAt = Math.max(stamped, changedAt);
    if (isInTheFuture(runningAt, reconciler.now)) continue; // its clock was wrong, so how long it has run is unknown
    if (runningAt + policy.delay_ms > reconciler.now) {
      inProgress++;
      reconciler.wakeAt(runningAt + policy.delay_ms);
    }
    monitoredUntil = Math.max(
      monitoredUntil,
      runningAt + (hasEvidence(reconciler.service, attempt) ? 0 : policy.monitor_ms),
    );
  }
  return { inProgress, monitoredUntil };
}

/**
 * Whether the task belongs to an earlier update, or restarts a task on trial, and still has to start. This update does not replace it, because its spec
 * is the present one again, or because its node takes no new tasks; until it runs the slot is without a running task all the same.
 */
function isStillStarting(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const isAwaited = isSuccessor(task) || (task.NodeID !== '' && isOnTrial(reconciler, slot, task));
  return isAwaited && !isTaskReady(task) && !isSlotOutdated(reconciler, slot);
}

/** The running task goes on until its successor is prepared, or with start-first until that runs: see releaseReadyTasks. */
function updateSlot(reconciler: ServiceReconciler, slot: Slot): void {
  const { runningTask } = slot;
  const replaces = runningTask ?? slot.newest;
  for (const task of [...slot.live]) if (task !== runningTask) reconciler.stopTask(slot, task);
  reconciler.createTask(slot, { replaces, model: null });
}

function startUpdate(reconciler: ServiceReconciler): void {
  reconciler.writeService({ UpdateStatus: updateInProgress(new Date(reconciler.now).toISOString()) });
}

function completeUpdate(reconciler: ServiceReconciler): void {
  const mixed = mixedImages(reconciler);
  if (mixed !== undefined) {
    pauseFailedUpdate(reconciler, mixed);
    return;
  }
  const rollingBack = reconciler.service.UpdateStatus?.State === 'rollback_started';
  const restart = reconciler.service.UpdateStatus?.Restart;
  const note = stopFirstNote(reconciler);
  const causes = reconciler.service.UpdateStatus?.Reasons.filter(({ Code }) => Code !== 'stop-first') ?? []; // of a rollback
  writeUpdateStatus(reconciler, {
    State: rollingBack ? 'rollback_completed' : 'completed',
    CompletedAt: new Date(reconciler.now).toISOString(),
    Message: `${rollingBack ? 'rollback' : 'update'} completed${note?.text ?? ''}`,
    Reasons: [...causes, ...(note?.reasons ?? [])],
    ...(restart?.FormerState && { State: restart.FormerState, Message: restart.FormerMessage, Reasons: [] }),
    Restart: null,
  });
}

/** What to add to the update's status where start-first is not possible. */
function stopFirstNote(reconciler: ServiceReconciler): Explanation | undefined {
  if (!reconciler.updatePolicy.startFirst) return undefined;
  for (const { live } of reconciler.slots.values()) {
    const why = live.find((task) => isUpdateTask(reconciler, task) && task.StopFirstReason !== '')?.StopFirstReason;
    if (why === undefined) continue;
    return explained(
      `; start-first is not possible, tasks stop before their replacements start: ${why}`,
      reason('stop-first', {}),
    );
  }
  return undefined;
}

/** Adds it once. */
function reportStopFirst(reconciler: ServiceReconciler): void {
  const status = reconciler.service.UpdateStatus;
  if (!status || hasReason(status, 'stop-first')) return;
  const note = stopFirstNote(reconciler);
  if (note === undefined || !reconciler.plan.mayWriteService()) return;
  const { Message } = status.State === 'updating' && !status.Restart ? updateInProgress('') : status;
  writeUpdateStatus(reconciler, { Message: Message + note.text, Reasons: [...status.Reasons, ...note.reasons] });
}

/**
 * Whether this plan gives a slot the new spec by restarting a crashed task. In a crash loop that may leave no slot for the rolling update, which must
 * begin all the same: otherwise no failure action applies.
 */
function updatesByRestart(reconciler: ServiceReconciler): boolean {
  const { service, slots, specMatch } = reconciler;
  if (service.UpdateStatus !== null || service.PreviousSpec === null || isCronjob(service.Spec)) return false;
  return [...slots.values()].some(({ live, ended }) => {
    const successor = live.find((task) => reconciler.isNew(task));
    const replaced = successor && ended.find(({ ID }) => ID === successor.ReplacesTaskID);
    return replaced !== undefined && hasExited(replaced) && !specMatch.hasPresentSpec(replaced);
  });
}

/**
 * Why an update is not complete although all tasks are replaced; undefined if it is. Where the service's image is not pinned, each node has looked its
 * name up by itself, and nodes of one platform may have found different images.
 */
function mixedImages({ slots, nodes, specMatch }: ServiceReconciler): Explanation | undefined {
  const firstOfPlatform = new Map<string, Task>();
  const hostname = ({ NodeID }: Task) => nodes.get(NodeID)?.Description?.Hostname || NodeID;
  for (const { live } of slots.values()) {
    for (const task of live) {
      const image = task.Status?.Image;
      if (!image || !isTaskRunning(task) || !specMatch.hasPresentSpec(task)) continue;
      const [platform = ''] = image.split(' ');
      const first = firstOfPlatform.getOrInsert(platform, task);
      if (first.Status?.Image === image) continue;
      const name = task.Spec?.ContainerSpec?.Image ?? '';
      return explained(
        `different images named ${name} on ${hostname(first)} and ${hostname(task)}: update the service with --force`,
        reason('mixed-images', { image: name }, [{ ID: first.NodeID }, { ID: task.NodeID }]),
      );
    }
  }
  return undefined;
}
