import { hasFinished } from '../../../model/status/rollout.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { Task } from '../../../model/types.js';
import { isHeldNeedlessly } from '../../volumes/overlap.js';
import { isAwayFromUnit, joinUnit } from '../placement/join-unit.js';
import { isBeingMoved } from '../placement/rebalancing.js';
import { hasLostNamespaces } from '../placement/shared-namespaces.js';
import { mayUseItsNode } from '../placement/volume-changes.js';
import { isPaused } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isEligibleNode } from '../slots/global.js';
import type { Slot } from '../slots/slot.js';
import { isPreempted, isTaskEnded, isTaskRunning } from '../slots/task-state.js';
import { isBesideCanary } from '../updates/canary-slots.js';
import { hasListenTimedOut } from '../updates/listen-timeout.js';
import { isSlotOutdated } from '../updates/rolling-update.js';
import { isStandIn, modelOfRestart } from './last-working.js';
import { restartPreviousRelease, servesUntilRelease } from './previous-release.js';
import { shouldRestart } from './restart-attempts.js';
import { restartDelayedUntil, restartTime } from './restart-delay.js';
import { spareIfLost } from './spare-tasks.js';

/**
 * Replaces every live task of the slot that has ended or must leave its node: it is stopped and, where the restart policy allows it,
 * a successor is created.
 */
export function replaceTasks(reconciler: ServiceReconciler, slot: Slot): void {
  const existing = slot.live.filter((task) => !reconciler.isNew(task));
  // Ended tasks first: a successor that could not be prepared is tried again after its delay, and not at once.
  for (const task of existing) if (isTaskEnded(task)) restartEndedTask(reconciler, slot, task);
  for (const task of existing) {
    if (isTaskEnded(task) || !slot.live.includes(task)) continue;
    if (reconciler.context.supersededTaskIDs.has(task.ID) || isHeldNeedlessly(reconciler.context.view, task)) {
      reconciler.stopTask(slot, task); // at once: all that it writes is lost, or it has not started
      if (slot.live.length === 0) reconciler.createTask(slot, { replaces: task });
    } else if (mustRelocate(reconciler, task)) relocateTask(reconciler, slot, task);
    else if (isBeingMoved(task)) moveTask(reconciler, slot, task);
    else joinUnit(reconciler, slot, task);
  }
}

function restartEndedTask(reconciler: ServiceReconciler, slot: Slot, task: Task): void {
  const startAfter = task.DesiredState === 'ready' ? restartDelayedUntil(reconciler, task) : undefined;
  if (startAfter !== undefined) {
    // It ended during its own restart delay. Its successor waits for the end of that, or a missing image would cause a tight loop.
    reconciler.wakeAt(startAfter);
    return;
  }
  reconciler.stopTask(slot, task); // moves it into slot.ended, which restartTime counts
  if (slot.live.some((other) => isBeingMoved(other) && !isTaskEnded(other))) return; // see moveTask
  const { service, specMatch } = reconciler;
  if (service.Release && hasFinished(service, task) && specMatch.hasPresentSpec(task)) {
    // With start-first, it may have finished before it took over.
    for (const old of slot.live.filter((one) => !specMatch.isUpToDate(one))) reconciler.stopTask(slot, old);
    return;
  }
  if (restartPreviousRelease(reconciler, slot, task)) return;
  if (hasSuccessor(reconciler, slot, task) || !shouldRestart(reconciler, task)) return;
  const model = modelOfRestart(reconciler, slot, task);
  // The version that worked takes over from a failed one at once. If the two take turns, the delay comes before the failed one.
  const isDelayed = specMatch.isUpToDate(task) ? !model : !slot.runningTask && (model || isStandIn(reconciler, task));
  if (isDelayed && hasExited(task)) {
    reconciler.createTask(slot, { replaces: task, startAfter: restartTime(reconciler, slot, task) });
  } else if (specMatch.isUpToDate(task) || !hasRunningTask(reconciler, slot)) {
    // The task was interrupted, or its successor has another spec: no delay, and no attempt is used up.
    reconciler.createTask(slot, { replaces: task });
  }
}

/** Whether the task may not stay on its node, or not as it is: the container is gone whose namespaces it shares. */
export function mustRelocate({ context, nodes, specMatch }: ServiceReconciler, task: Task): boolean {
  return (
    !mayUseItsNode(context, task) ||
    !specMatch.mayKeepNode(task) ||
    !nodes.hasCapacityFor(task) ||
    isPreempted(task) ||
    hasLostNamespaces(context.view, task)
  );
}

/** Moves the task to a node with fewer tasks. It stays if its successor gets no other node, or fails. */
function moveTask(reconciler: ServiceReconciler, slot: Slot, task: Task): void {
  const successor = slot.live.find((other) => other !== task && isKept(reconciler, slot, other));
  const hasFailed = slot.ended.some(
    ({ ReplacesTaskID, CreatedAt }) => ReplacesTaskID === task.ID && CreatedAt >= task.UpdatedAt, // not of an earlier attempt
  );
  // Its successor would get the new spec, so the rolling update decides when there is one.
  const awaitsUpdate = successor === undefined && !reconciler.specMatch.isUpToDate(task);
  const isStuck = awaitsUpdate && (isPaused(reconciler.service.UpdateStatus) || !isSlotOutdated(reconciler, slot));
  if (hasFailed || isStuck || successor?.NodeID === '' || successor?.NodeID === task.NodeID) {
    reconciler.plan.changeTask(task, { Rebalancing: 'failed' });
    if (successor !== undefined) reconciler.stopTask(slot, successor, 'remove');
  } else if (successor === undefined && !awaitsUpdate) reconciler.createTask(slot, { replaces: task });
}

function relocateTask(reconciler: ServiceReconciler, slot: Slot, task: Task): void {
  const { nodes, restartPolicy, specMatch } = reconciler;
  const lost = !nodes.isReachable(task.NodeID);
  // Following the task whose namespaces it shares is part of that one's update, and no restart.
  const follows = !lost && reconciler.jobIteration === undefined && hasLostNamespaces(reconciler.context.view, task);
  const replaceable = (restartPolicy.condition !== 'none' || follows) && !reconciler.isGlobal;
  // Without its namespaces it cannot serve until a release that waits for another service, so it is restarted as it was.
  const canServe = !lost && isTaskRunning(task) && !(follows && servesUntilRelease(reconciler, task));
  if (canServe && replaceable && specMatch.mayKeepNode(task) && !isPreempted(task)) {
    // On a node that is drained, or has become too small, a task runs until its successor is prepared (start-first: until that runs).
    // It stops at once where constraints forbid it the node, as with Docker, when a successor has failed, and for a task with a higher priority.
    const successor = slot.live.find((other) => other !== task && isKept(reconciler, slot, other));
    if (successor === undefined) reconciler.createTask(slot, { replaces: task });
    if (successor === undefined || (successor.StartAfter === '' && !hasListenTimedOut(reconciler, successor))) return;
    if (servesUntilRelease(reconciler, task)) return; // the release cannot be tried again yet
  }
  if (nodes.condition(task.NodeID) === 'gone') reconciler.plan.orphanTask(task, reconciler.now);
  reconciler.stopTask(slot, spareIfLost(reconciler, slot, task));
  const followsOnItsNode = follows && reconciler.isGlobal && isEligibleNode(reconciler, nodes.get(slot.nodeID));
  if (!(replaceable || followsOnItsNode) || restartPreviousRelease(reconciler, slot, task, follows)) return;
  if (!hasSuccessor(reconciler, slot, task) && !hasRunningTask(reconciler, slot)) {
    const startAfter = lost ? inheritedDelay(reconciler, task) : undefined;
    reconciler.createTask(slot, { replaces: task, ...(startAfter !== undefined && { startAfter, isCounted: true }) });
  }
}

/** Until when the successor of a lost task waits in its place: a service that runs daily by its restart delay gets no extra run from a reboot. */
function inheritedDelay(reconciler: ServiceReconciler, task: Task): number | undefined {
  return reconciler.specMatch.isUpToDate(task) ? restartDelayedUntil(reconciler, task) : undefined;
}

/**
 * Whether a task runs in the slot and may stay where it is. With an outdated spec it runs on until the rolling update gets to the slot,
 * so what failed beside it needs no successor now.
 */
function hasRunningTask(reconciler: ServiceReconciler, slot: Slot): boolean {
  return slot.live.some((task) => isTaskRunning(task) && !mustRelocate(reconciler, task));
}

function hasSuccessor(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  return slot.live.some((other) => other !== task && isKept(reconciler, slot, other));
}

/** Whether the task has the service's present spec, or stands in for one that has, and may stay on its node. */
function isKept(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  if (reconciler.isNew(task)) return true;
  if (isBeingMoved(task) || (isTaskRunning(task) && isAwayFromUnit(reconciler, slot, task))) return false;
  const isUpToDate = (one: Task) => reconciler.specMatch.isUpToDate(one);
  const standsIn = isStandIn(reconciler, task) && !slot.live.some(isUpToDate);
  return !isTaskEnded(task) && (isUpToDate(task) || standsIn) && !mustRelocate(reconciler, task);
}

/**
 * Stops live tasks of the slot that are one too many. An up-to-date task that is ready is enough; while there is none, the best successor
 * stays, and one that runs meanwhile. Where all are outdated, one that runs stays until the rolling update gets to the slot: others would
 * only take the room that the successors need.
 */
export function stopRedundantTasks(reconciler: ServiceReconciler, slot: Slot): void {
  if (slot.live.length < 2) return;
  const upToDate = slot.live.filter((task) => isKept(reconciler, slot, task));
  const kept =
    upToDate.find(isTaskReady) ??
    upToDate.find(isTaskRunning) ??
    upToDate[0] ??
    slot.live.findLast(isTaskReady) ??
    slot.live.findLast(isTaskRunning);
  if (kept === undefined) return;
  const standsIn = isTaskRunning(kept) ? isTaskReady : isTaskRunning;
  const meanwhile = isTaskReady(kept) ? undefined : slot.live.find((task) => task !== kept && standsIn(task));
  // A successor that failed stays until its restart delay is over: see restartEndedTask.
  const awaitsRetry = (task: Task) =>
    upToDate.length === 0 && isTaskEnded(task) && reconciler.specMatch.isUpToDate(task);
  for (const task of [...slot.live]) {
    const isRedundant = task !== kept && task !== meanwhile && !reconciler.isNew(task) && !awaitsRetry(task);
    if (isRedundant && !runsBesideCanary(reconciler, slot, task)) reconciler.stopTask(slot, task);
  }
}

function runsBesideCanary(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const isCompared = reconciler.service.OpenRelease?.Step === 'compared';
  return (
    (isCompared || isBesideCanary(reconciler.service, task)) &&
    task === slot.runningTask &&
    !mustRelocate(reconciler, task)
  );
}
