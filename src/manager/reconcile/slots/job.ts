import { isDeepStrictEqual } from 'node:util';
import { featureLevelOf, newestLevel } from '../../../model/feature-level.js';
import { mayHaveWritten } from '../../../model/service/release.js';
import { totalCompletions } from '../../../model/service/service-mode.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { ReplicatedJob } from '../../../model/types.js';
import { versionOfJob, withRecordedRun } from '../../services/job-runs.js';
import { markOrphaned } from '../cleanup/orphaned-tasks.js';
import { mustRelocate } from '../restarts/replace-tasks.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { countsAsReplica, fillSlots } from './replicated.js';
import type { Slot } from './slot.js';
import { hasContainerStarted, isTaskEnded } from './task-state.js';

/**
 * Starts tasks of a replicated job, each in a new slot, up to its limit of concurrent tasks and of completions. A task that fails is
 * restarted in its slot, as the restart policy says.
 */
export function startJobTasks(reconciler: ServiceReconciler, job: ReplicatedJob): void {
  const completions = totalCompletions(job);
  const maxConcurrent = job.MaxConcurrent || completions;
  let inProgress = 0;
  let started = 0;
  for (const slot of reconciler.slots.values()) {
    if (slot.live.length > 0) inProgress++;
    if (countsAsReplica(reconciler, slot)) started++;
  }
  fillSlots(reconciler, Math.min(maxConcurrent - inProgress, completions - started));
}

/** Keeps Service.JobRuns up to date. The tasks of a job that has gone back are not those of its spec. */
export function recordJobRun(reconciler: ServiceReconciler): void {
  const { service, slots, plan, context } = reconciler;
  if (featureLevelOf(context.view.cluster()) < newestLevel) return; // they would not be stored
  const tasks = [...slots.values()].flatMap((slot) => [...slot.tasks()]);
  const begun = tasks.find(
    (task) => hasContainerStarted(task) || task.Status?.RunningAt || (hasExited(task) && mayHaveWritten(task)),
  );
  if (begun === undefined || !plan.mayWriteService()) return;
  const IsComplete = [...slots.values()].every(({ hasCompleted }) => hasCompleted);
  const version = versionOfJob({ ...service.Spec!, TaskTemplate: begun.Spec });
  const JobRuns = withRecordedRun(service.JobRuns, { ...version, IsComplete });
  if (!isDeepStrictEqual(JobRuns, service.JobRuns)) reconciler.writeService({ JobRuns });
}

/** Starts no task of a job that a rollback has skipped. One that has begun may finish: a migration must not be cut off halfway. */
export function endSkippedJob(reconciler: ServiceReconciler): ServiceReconciler {
  for (const slot of reconciler.slots.values()) {
    if (!reconciler.plan.hasRoom()) break;
    for (const task of [...slot.live]) {
      if (!hasContainerStarted(task) || mustRelocate(reconciler, task))
        reconciler.stopTask(slot, task, isTaskEnded(task) ? 'shutdown' : 'remove');
    }
    markOrphaned(reconciler, slot);
  }
  return reconciler;
}

/** Stops the successors of a task that was to be relocated but has completed: no slot of a job may complete twice. */
export function stopRedundantSuccessors(reconciler: ServiceReconciler, slot: Slot): void {
  if (!slot.hasCompleted) return;
  for (const task of [...slot.live]) reconciler.stopTask(slot, task, 'remove');
}
