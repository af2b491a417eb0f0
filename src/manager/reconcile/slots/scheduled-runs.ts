import { isEndingCronjob } from '../../../model/service/cronjob.js';
import { isReleaseJob } from '../../../model/service/release-jobs.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import { isScheduledJob } from '../../../model/service/schedule-labels.js';
import type { ScheduledRun, Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { observedRun } from './observed-run.js';
import { isTaskEnded, isUnfinishedRun } from './task-state.js';

// A run of a scheduled job is an iteration of it (features/schedules/). Where runs may overlap, an earlier one goes on until it ends. The tasks
// of some that have ended stay, for their logs.

/** Whether the service is only to have tasks once its next run is due. */
export function awaitsFirstRun({ Spec, JobStatus, ScheduleStatus, ImportedRun }: Service): boolean {
  if (isEndingCronjob(Spec) && ImportedRun === Spec?.TaskTemplate?.ForceUpdate) return true;
  if (!isScheduledJob(Spec?.Labels ?? {})) return false;
  return (JobStatus?.JobIteration?.Index ?? 0) !== (ScheduleStatus?.Iteration ?? 0);
}

/** Iterations before the latest one whose runs are in progress, and may be. */
export function overlappingRuns(view: View, service: Service): Set<number> {
  const iterations = new Set<number>();
  if (!isScheduledJob(service.Spec?.Labels ?? {}) || scheduleOf(service)?.overlap !== 'allow') return iterations;
  for (const run of service.ScheduleStatus?.Runs.slice(0, -1) ?? []) {
    const isInProgress = observedRun(service, run, view.tasksOfService(service.ID)).State === 'running';
    if (isInProgress && run.Iteration !== service.JobStatus?.JobIteration?.Index) iterations.add(run.Iteration);
  }
  return iterations;
}

/** The run that the reconciler's tasks belong to, if the service has a schedule. */
export function runOf({ context, service, jobIteration }: ServiceReconciler): ScheduledRun | undefined {
  if (jobIteration === undefined || !isScheduledJob(service.Spec?.Labels ?? {})) return undefined;
  const run = service.ScheduleStatus?.Runs.find(({ Iteration }) => Iteration === jobIteration);
  return run && observedRun(service, run, context.view.tasksOfService(service.ID));
}

/** Tasks of earlier iterations that are to be removed. */
export function withoutKeptRuns(reconciler: ServiceReconciler): Iterable<Task> {
  const { service, fromOtherIterations: tasks, historyLimit } = reconciler;
  if (isReleaseJob(service)) return tasks.filter((task) => !isUnfinishedRun(reconciler.nodes, task));
  if (tasks.length === 0 || reconciler.jobIteration === undefined || !isScheduledJob(service.Spec?.Labels ?? {}))
    return tasks;
  const oldest = reconciler.jobIteration - historyLimit + 1;
  // How a run ended is stored with the next one, and follows from its tasks until then.
  const runs = service.ScheduleStatus?.Runs.filter(({ State }) => State === 'running') ?? [];
  const undecided = new Set(runs.map(({ Iteration }) => Iteration));
  return tasks.filter((task) => {
    const iteration = task.JobIteration?.Index ?? 0;
    return !undecided.has(iteration) && (iteration < oldest || !isTaskEnded(task));
  });
}
