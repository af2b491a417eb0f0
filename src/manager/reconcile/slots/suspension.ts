import { openCanariesOf } from '../../../model/service/canary-status.js';
import { isEndingCronjob } from '../../../model/service/cronjob.js';
import { isSkippedJob } from '../../../model/service/release-jobs.js';
import { isScheduledJob } from '../../../model/service/schedule-labels.js';
import type { Task } from '../../../model/types.js';
import { markOrphaned } from '../cleanup/orphaned-tasks.js';
import { removeSlot } from '../cleanup/task-history.js';
import { isPaused, isUpdating, updateInProgress } from '../policy.js';
import { shouldRestart } from '../restarts/restart-attempts.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isEligibleNode } from './global.js';
import { countsAsReplica } from './replicated.js';
import type { Slot } from './slot.js';
import { isTaskEnded } from './task-state.js';

// A stopped stack keeps its specs and slots. Exactly the tasks that the stop has ended get successors at the start, whatever their restart policy.

/** Stops or resumes the tasks as `Service.Stop` says. True when nothing else may be planned for the service now. */
export function followStackStop(reconciler: ServiceReconciler): boolean {
  const phase = reconciler.service.Stop?.Phase;
  if (phase === 'stopped') suspendTasks(reconciler);
  if (phase === 'resuming') resumeTasks(reconciler);
  return phase === 'stopped' || phase === 'resuming';
}

function suspendTasks(reconciler: ServiceReconciler): void {
  const { plan } = reconciler;
  for (const slot of reconciler.slots.values()) {
    if (!plan.hasRoom()) return;
    markOrphaned(reconciler, slot);
    for (const task of slot.tasks())
      if (task.SparedAs !== undefined)
        plan.changeTask(task, { SparedAs: undefined, IsSuspended: slot.live.length === 0 || undefined });
    const current = slot.runningTask ?? slot.live.at(-1);
    if (current && (!isTaskEnded(current) || shouldRestart(reconciler, current)))
      plan.changeTask(current, { IsSuspended: true });
    for (const task of [...slot.live]) reconciler.stopTask(slot, task);
  }
}

const suspendedTasksOf = (slot: Slot): Task[] => [...slot.tasks()].filter(({ IsSuspended }) => IsSuspended);

function resumeTasks(reconciler: ServiceReconciler): void {
  const { service, plan } = reconciler;
  if (!plan.mayWriteService()) return;
  const all = [...reconciler.slots.values()].sort((a, b) => a.number - b.number);
  const waitsForNextRun =
    isScheduledJob(service.Spec!.Labels) || isEndingCronjob(service.Spec) || isSkippedJob(service);
  const suspended = new Set(
    waitsForNextRun ? [] : all.filter((slot) => slot.live.length === 0 && suspendedTasksOf(slot).length > 0),
  );
  let missing =
    (service.Spec!.Mode?.Replicated?.Replicas ?? Number.POSITIVE_INFINITY) -
    all.filter((slot) => !suspended.has(slot) && countsAsReplica(reconciler, slot)).length;
  startPendingUpdate(reconciler, [...suspended].flatMap(suspendedTasksOf));
  for (const slot of suspended) {
    if (!plan.hasRoom()) return;
    if (missing-- > 0) resumeSlot(reconciler, slot);
    else removeSlot(reconciler, slot);
  }
  reconciler.writeService({ Stop: { Phase: 'starting', Restarts: false } });
}

/** A spec that was stored meanwhile gets its update now, so that its failure action applies. */
function startPendingUpdate(reconciler: ServiceReconciler, suspended: readonly Task[]): void {
  const { service, specMatch, now, jobIteration } = reconciler;
  if (jobIteration !== undefined) return;
  if (service.UpdateStatus === null && suspended.some((task) => !specMatch.hasPresentSpec(task)))
    reconciler.writeService({ UpdateStatus: updateInProgress(new Date(now).toISOString()) });
  reconciler.isTrial = isUpdating(reconciler.service.UpdateStatus);
}

function resumeSlot(reconciler: ServiceReconciler, slot: Slot): void {
  const { service, nodes, plan } = reconciler;
  const suspended = suspendedTasksOf(slot);
  for (const task of suspended) plan.changeTask(task, { IsSuspended: undefined });
  if (slot.hasCompleted || (reconciler.isGlobal && !isEligibleNode(reconciler, nodes.get(slot.nodeID)))) return;
  const task = reconciler.createTask(slot);
  // The replicas that a failed update has not reached must not get its spec.
  const { Spec, SpecVersion, Http, Readiness } = suspended.at(-1)!;
  if (isPaused(service.UpdateStatus) && !openCanariesOf(service))
    Object.assign(task, { Spec, SpecVersion, Http, Readiness });
}

/** Where the slot ran before its stack was stopped, while that starts. */
export function nodeBeforeStop({ service }: ServiceReconciler, slot: Slot): string | undefined {
  return service.Stop
    ? slot.ended.findLast(({ Status }) => Status?.State === 'shutdown' && Status.RunningAt)?.NodeID
    : undefined;
}
