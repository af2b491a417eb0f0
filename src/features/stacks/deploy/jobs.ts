import { isOutdatedJob } from '../../../manager/services/job-runs.js';
import { asSkippedJob } from '../../../manager/services/release.js';
import { judgeProgress } from '../../../manager/status/judge-service.js';
import { ServiceSlots } from '../../../manager/status/service-slots.js';
import { currentIterationOf, isOfIteration } from '../../../model/service/job-iterations.js';
import { isReleaseJob, isSkippedJob, isUnscheduledJob } from '../../../model/service/release-jobs.js';
import { isScheduledJob } from '../../../model/service/schedule-labels.js';
import { isJob } from '../../../model/service/service-mode.js';
import { hasTaskFailed } from '../../../model/status/rollout.js';
import type { DeployStep, OperationInit, PreviewChange, Service, ServiceSpec, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { deploymentLabels } from '../labels.js';
import type { Rehearsal } from './rehearsal.js';

/**
 * Decides whether the step of a job runs it. An unchanged job runs again if the deployment changes anything, since a migration belongs to the new version of
 * what depends on it; else if it has failed. An outdated job runs only on request. A job with a schedule runs when it is due.
 */
export function withJobRun(
  { before: view, store, api }: Rehearsal,
  step: DeployStep,
  { changesAnything, runsJobs }: { changesAnything: boolean; runsJobs: boolean | undefined },
): DeployStep {
  const after = store.get('Service', step.ID);
  if (after === undefined || !isJob(after.Spec!.Mode) || isScheduledJob(after.Spec!.Labels)) return step;
  const job = view.get('Service', step.ID);
  if (job === undefined) return { ...step, IsSkippedJob: isSkippedJob(after) };
  const of = { view, service: job, now_ms: api.clock.now() };
  const isPlain = isUnscheduledJob(after.Spec!);
  const isAskedFor = isPlain && (runsJobs || deploymentLabels.jobRun.read(after.Spec!.Labels) === 'always');
  if (isReleaseJob(after) && !isSkippedJob(after) && !isAskedFor && isOutdatedJob(job, after.Spec!))
    return { ...step, IsSkippedJob: true, IsOutdatedJob: true, Action: isSkippedJob(job) ? step.Action : 'update' };
  if (step.Action !== 'none') return { ...step, IsSkippedJob: isSkippedJob(after) };
  const { IsReached, FinalFailure } = judgeProgress(new ServiceSlots(of));
  // The run of the release that is undone must neither begin later, nor count as a failure of the rollback.
  if (isSkippedJob(after)) return { ...step, IsSkippedJob: true, Action: IsReached ? 'none' : 'update' };
  const isRetried = isReleaseJob(job) ? FinalFailure?.Task : hasFailed(view, job);
  return isAskedFor || changesAnything || isRetried
    ? { ...step, Action: 'update' }
    : { ...step, IsSkippedJob: isPlain };
}

/** The step's operations, changed so that they do not run an outdated job. */
export function withoutOutdatedRun(
  { before }: Rehearsal,
  step: DeployStep,
  operations: OperationInit[],
): OperationInit[] {
  return operations.map((one) =>
    step.IsOutdatedJob && one.Service?.ID === step.ID
      ? { ...one, Service: asSkippedJob(one.Service as Service, before.get('Service', step.ID)) }
      : one,
  );
}

/** A service with the labels of swarm-cronjob has no replicas in its file, and keeps those that its first run gives it. */
export function onlyEndsCronjobRun({ Labels }: ServiceSpec, changes: readonly PreviewChange[]): boolean {
  if (Labels['swarm.cronjob.enable'] !== 'true') return false;
  return changes.every(({ Field, After }) => Field === 'Mode.Replicated.Replicas' && After === '0');
}

/** Whether a slot of its last run has only tasks that ended without completing. */
function hasFailed(view: View, job: Service): boolean {
  const run = [...view.tasksOfService(job.ID)].filter((task) => isOfIteration(task, currentIterationOf(job)));
  const slotOf = ({ Slot, NodeID }: Task) => (job.Spec?.Mode?.GlobalJob ? NodeID : Slot);
  const sound = new Set(run.filter((task) => !hasTaskFailed(task)).map(slotOf));
  return run.some((task) => !sound.has(slotOf(task)));
}
