import { factsOf, reason } from '../../../model/reasons/reasons.js';
import { drainLimits, mustDrain } from '../../../model/task/draining.js';
import { stopGracePeriod_ms } from '../../../model/task/stop-grace-period.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Reason, Task } from '../../../model/types.js';
import { overlapReason, reportedOverlapReason } from '../../volumes/overlap.js';
import { explainLostRival, rivalsOf } from '../../volumes/sole-writer.js';
import { discoveryTime_ms } from '../networking/discovering-proxies.js';
import { takeoverHold } from '../placement/compose-takeover.js';
import { awaitsDisplacedTasks } from '../placement/priorities.js';
import { isBeingMoved } from '../placement/rebalancing.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isTaskEnded, isTaskPrepared, isTaskRunning } from '../slots/task-state.js';
import { isInTheFuture, parseTime } from '../time.js';
import { heldClientsDueBy } from '../updates/held-clients.js';
import { isStandIn } from './last-working.js';
import { mustRelocate } from './replace-tasks.js';
import { restartDelayedUntil } from './restart-delay.js';

/**
 * A task that does not end within its stop grace period holds up its successor for this much longer at most: Docker's figure
 * (swarmkit restart.go defaultOldTaskTimeout).
 */
const stopTimeout_ms = 60_000;

/**
 * Lets tasks start that are held back, with `ready` as their desired state. A task has to wait
 *  - in a takeover: for the containers of Compose, and then for its dependencies (placement/compose-takeover.ts);
 *  - for the end of its restart delay (restart-delay.ts);
 *  - for the tasks of lower priority whose resources it takes over (placement/priorities.ts);
 *  - unless successors start first: until it is prepared and the task before it has stopped;
 *  - in an update right after another: for the clients that were held for the task before it (updates/held-clients.ts);
 *  - for every other task of the slot that is still stopping; for one with its volume, however long that takes;
 *  - for every task that may write to the data of a single replica from another node (volumes/sole-writer.ts);
 *  - where the task before it must leave its node, and is the last one that a proxy would find: until another slot has one again.
 */
export function releaseReadyTasks(reconciler: ServiceReconciler, slot: Slot): void {
  stopAwaitedTask(reconciler, slot);
  for (const task of [...slot.live]) {
    if (task.DesiredState !== 'ready' || reconciler.isNew(task) || isTaskEnded(task)) continue;
    const verdict = takeoverHold(reconciler) ?? makeWayFor(reconciler, slot, task);
    if (verdict === 'start') reconciler.plan.changeTask(task, { DesiredState: reconciler.targetState });
    else if (verdict === 'stop') reconciler.stopTask(slot, task);
    else if (verdict === 'place') {
      reconciler.stopTask(slot, task, 'remove'); // a task without a node says what it waits for
      reconciler.createTask(slot, { replaces: task });
    } else reconciler.plan.holdTasks([task], verdict);
  }
}

/** Stops the tasks that must end before this one starts. Returns what becomes of the task, or why it waits. */
function makeWayFor(reconciler: ServiceReconciler, slot: Slot, task: Task): 'start' | 'stop' | 'place' | Reason {
  const { view } = reconciler.context;
  const startAfter = restartDelayedUntil(reconciler, task);
  if (startAfter !== undefined) return waitUntil(reconciler, 'restart-delay', startAfter);
  if (awaitsDisplacedTasks(reconciler, task)) return reason('preemption-awaited', {});
  // A successor with an outdated spec does not displace what runs: the rolling update will get to the slot.
  const isOutdated = !reconciler.specMatch.isUpToDate(task) && !isStandIn(reconciler, task);
  if (isOutdated && slot.live.some((other) => other !== task && isTaskRunning(other))) return 'stop';
  const overlaps = (other: Task | undefined) => overlapReason(view, task, other) !== '';
  const rivals = task.NodeID === '' ? [] : rivalsOf(view, task);
  if (rivals.length > 0) reconciler.plan.awaitServices(task.ServiceID, [task.ServiceName]); // one may be of a removed service
  if (explainLostRival(view, rivals)) return 'place';
  const stopsFirst = task.StopFirstReason !== '' || overlaps(slot.runningTask) || rivals.length > 0;
  if (!reconciler.startsFirst(slot.runningTask) || stopsFirst) {
    if (slot.runningTask !== undefined && !isReadyToTakeOver(task, slot.runningTask))
      return reason('preparation-awaited', {});
    if (staysForProxies(reconciler, slot)) return reason('replica-awaited', {});
    const clientsDueBy = slot.runningTask && heldClientsDueBy(reconciler, slot.runningTask);
    if (clientsDueBy !== undefined) return waitUntil(reconciler, 'held-clients', clientsDueBy);
    // Tasks that this plan creates are not to be stopped by it.
    for (const other of slot.live.filter((one) => one !== task && !reconciler.isNew(one))) {
      reconciler.stopTask(slot, other);
    }
  } else if (task.NodeID === '' && slot.runningTask !== undefined) return reason('preparation-awaited', {});
  const onVolume = slot.stopping.find(overlaps) ?? rivals[0];
  if (onVolume !== undefined) return reason('stop-awaited', { task: onVolume.ID });
  const stopping = slot.stopping.filter((one) => !(isBeingMoved(one) && reconciler.startsFirst(one))); // those may keep their connections for an hour
  if (stopping.length > 0) {
    const stopBy = stopping.map((one) => stopRequestedAt(reconciler, one) + awaitedTime_ms(slot, one));
    const latest = Math.max(...stopBy) + discoveryTime_ms(view, reconciler.service);
    if (latest > reconciler.now) {
      reconciler.wakeAt(latest);
      return reason('stop-awaited', { task: stopping[0]!.ID });
    }
  }
  return 'start';
}

/** How long a stopping task holds up others. One that only finishes requests, beside a task that took over, must not delay the next update or a rollback. */
function awaitedTime_ms(slot: Slot, stopping: Task): number {
  const grace_ms = stopGracePeriod_ms(stopping.Spec);
  if (!mustDrain({ ...stopping, DesiredState: 'shutdown' })) return grace_ms + stopTimeout_ms;
  const { streams_ms, requests_ms } = drainLimits.served;
  return slot.runningTask ? streams_ms : requests_ms + grace_ms + stopTimeout_ms;
}

function waitUntil(reconciler: ServiceReconciler, code: 'restart-delay' | 'held-clients', time: number): Reason {
  reconciler.wakeAt(time);
  return reason(code, { until: new Date(time).toISOString() });
}

/** A successor that was to start first is held back by its node, for the running task: each would wait for the other. */
function stopAwaitedTask(reconciler: ServiceReconciler, slot: Slot): void {
  const running = slot.live.length > 1 ? slot.runningTask : undefined;
  if (running === undefined) return;
  for (const task of slot.live) {
    const StopFirstReason = reportedOverlapReason(task, running) || awaitedLeaseReason(task, running);
    if (StopFirstReason === '') continue;
    reconciler.plan.changeTask(task, { StopFirstReason });
    reconciler.stopTask(slot, running);
    return;
  }
}

/** The successor was let start before the other task ran, and that one has got the slot's lease. */
function awaitedLeaseReason(successor: Task, running: Task): string {
  const isAwaited = factsOf(successor.Status, 'lease-held')?.task === running.ID;
  return isAwaited ? 'two tasks must not run in the same slot concurrently' : '';
}

/** Its image and container exist, so the slot is without a running task only for as long as a container takes to start; or it gets a node or its container only after the other has stopped. */
function isReadyToTakeOver(task: Task, { Status }: Task): boolean {
  const takesItsContainer =
    Boolean(task.ReusedContainerID) && task.ReusedContainerID === Status?.ContainerStatus?.ContainerID;
  return isTaskPrepared(task) || takesItsContainer || (task.NodeID === '' && task.StopFirstReason !== '');
}

/**
 * A drain replaces all tasks of a node at once. A proxy that asks while none of a service runs has nowhere to send to until it asks again. Successors
 * that have failed before are not waited for: they may never run.
 */
function staysForProxies(reconciler: ServiceReconciler, slot: Slot): boolean {
  if (slot.runningTask === undefined || !mustRelocate(reconciler, slot.runningTask)) return false;
  let isOneComing = false;
  for (const other of reconciler.slots.values()) {
    if (other === slot) continue;
    if (other.runningTask !== undefined) return false;
    const canStart = (task: Task) => task.NodeID !== '' || other.stopping.length > 0;
    isOneComing ||= other.live.some((task) => task.StartAfter === '' && !isTaskEnded(task) && canStart(task));
  }
  return isOneComing && discoveryTime_ms(reconciler.context.view, reconciler.service) > 0;
}

/**
 * When the task was told to stop: now if this plan does it, else when its desired state last changed. A time that a wrong clock put into
 * the future is written anew, so that this leader and the next count from now. A new leader counts from its first plan at the earliest: if
 * its clock is ahead, an earlier time would end the wait at once.
 */
function stopRequestedAt(reconciler: ServiceReconciler, task: Task): number {
  const { now } = reconciler;
  if (isDesiredUp(task)) return now;
  const requestedAt = parseTime(task.UpdatedAt) ?? 0;
  if (!isInTheFuture(requestedAt, now)) return Math.max(requestedAt, reconciler.context.leadsSince);
  reconciler.plan.changeTask(task, { DesiredState: task.DesiredState });
  return now;
}
