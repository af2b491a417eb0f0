import { isDeepStrictEqual } from 'node:util';
import type { ServiceRules } from '../../api/services/service-rules.js';
import { updateInProgress } from '../../manager/reconcile/policy.js';
import { observedRun } from '../../manager/reconcile/slots/observed-run.js';
import { forceUpdateOf, withForceUpdate } from '../../manager/reconcile/updates/own-changes.js';
import { comparableTaskSpec } from '../../model/service/comparable-spec.js';
import { cronjobLabels, isCronjob, isEndingCronjob } from '../../model/service/cronjob.js';
import { isJob } from '../../model/service/service-mode.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { JobStatus, Service, ServiceSpec, UpdateStatus } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isScheduledJob, scheduleLabels } from './labels.js';
import { newScheduleStatus, restartedStatus, withNextRun } from './runs.js';
import { cronjobWarnings, scheduleOf } from './schedule.js';

// Docker starts the next iteration of a job, which runs it again, with every update. A scheduled job runs when it is due, and by `--force`.

export const scheduleRules: ServiceRules = {
  created: (service, now) => ({ ...service, ...statusOfNewJob(service.Spec!, now) }),
  updated: (after, { view, before, now, given }) => withNextIteration(view, after, before, now, given === undefined),
  specWarnings: cronjobWarnings,
  allowsOtherMode: changesSchedule,
  shown: withScheduleStatus,
};

export function statusOfNewJob(
  spec: ServiceSpec,
  now: number,
): Pick<Service, 'JobStatus' | 'ScheduleStatus' | 'UpdateStatus'> {
  if (isScheduledJob(spec.Labels))
    return {
      JobStatus: iterationStatus(1, now),
      ScheduleStatus: newScheduleStatus(now, 0),
      UpdateStatus: completedUpdate(now),
    };
  if (isJob(spec.Mode)) return { JobStatus: iterationStatus(0, now), ScheduleStatus: null, UpdateStatus: null };
  return { JobStatus: null, ScheduleStatus: null, UpdateStatus: isEndingCronjob(spec) ? completedUpdate(now) : null };
}

function iterationStatus(iteration: number, now: number): JobStatus {
  return { JobIteration: { Index: iteration }, LastExecution: new Date(now).toISOString() };
}

/** `after`, which an update or a rollback has made of `before`, with the iteration that is to run. */
export function withNextIteration(
  view: View,
  after: Service,
  before: Service,
  now: number,
  isRollback: boolean,
): Service {
  const labels = after.Spec?.Labels ?? {};
  const iteration = before.JobStatus?.JobIteration?.Index;
  const wasScheduled = isScheduledJob(before.Spec?.Labels ?? {});
  const isForced = !isRollback && forceUpdateOf(after) !== forceUpdateOf(before);
  if (!isScheduledJob(labels)) {
    const next = wasScheduled ? before.JobStatus : iterationStatus(iteration === undefined ? 0 : iteration + 1, now);
    const service = {
      ...withReplicasOfRuns(after, before, isRollback),
      JobStatus: isJob(after.Spec?.Mode) ? next : null,
      ScheduleStatus: scheduleOf(after) && !hasOtherTimes(before, after) ? withEndedRuns(view, before) : null,
    };
    if (!isCronjob(after.Spec)) return service;
    const ends = service.JobStatus === null ? isEndingCronjob(after.Spec) : !isForced;
    const isBetweenRuns = ends && ![...view.tasksOfService(after.ID)].some(isDesiredUp);
    return {
      ...(isForced ? withKeptRollback(service, before) : service),
      ...(isRollback && withForceUpdate(service, forceUpdateOf(before))), // another one would be a run
      ...(after.Spec?.Mode?.Replicated?.Replicas === 0 && { ImportedRun: undefined }), // scaling it up again runs it
      ...(isBetweenRuns && { UpdateStatus: completedUpdate(now), JobStatus: service.JobStatus && before.JobStatus }),
    };
  }
  const service: Service = {
    ...after,
    JobStatus: wasScheduled ? before.JobStatus : iterationStatus((iteration ?? 0) + 1, now),
    ScheduleStatus: hasOtherTimes(before, after) ? restartedStatus(before, now) : before.ScheduleStatus,
  };
  if (isForced && wasScheduled) return withNextRun(view, withKeptRollback(service, before), now);
  return { ...service, UpdateStatus: completedUpdate(now) };
}

/**
 * An update of a service between its runs is complete once it is stored. Docker's client waits for that, or else for tasks, which would come with the
 * next run.
 */
function completedUpdate(now: number): UpdateStatus {
  const at = new Date(now).toISOString();
  return { ...updateInProgress(at), State: 'completed', CompletedAt: at, Message: 'it applies from the next run on' };
}

function differsOnlyInRun(after: Service, before: Service): boolean {
  const apartFromRun = ({ Spec }: Service) => {
    const { 'swarm.cronjob.scaledown': _, ...Labels } = Spec!.Labels;
    const Mode = { ...Spec!.Mode, Replicated: null };
    return { ...Spec, Labels, Mode, TaskTemplate: comparableTaskSpec({ ...Spec!.TaskTemplate!, ForceUpdate: 0 }) };
  };
  return isDeepStrictEqual(apartFromRun(after), apartFromRun(before));
}

/** A run that a user or the tool swarm-cronjob asks for, with no other change, keeps the rollback. */
function withKeptRollback(after: Service, before: Service): Service {
  if (!differsOnlyInRun(after, before)) return after;
  return { ...after, PreviousSpec: withForceUpdate(before, forceUpdateOf(after)).PreviousSpec };
}

/** Runs of swarm-cronjob set the replicas. The 0 of a compose file would remove the latest run with its logs, and those of a rollback start one. */
function withReplicasOfRuns(after: Service, before: Service, isRollback: boolean): Service {
  const { Spec } = after;
  if (!isEndingCronjob(Spec) || !isEndingCronjob(before.Spec) || !Spec?.Mode?.Replicated) return after;
  const keeps = isRollback || (Spec.Mode.Replicated.Replicas === 0 && !differsOnlyInRun(after, before));
  return keeps ? { ...after, Spec: { ...Spec, Mode: before.Spec!.Mode } } : after;
}

/** How a run has ended follows from its tasks, which an update may remove. */
function withEndedRuns(view: View, service: Service): Service['ScheduleStatus'] {
  const { ScheduleStatus: status, ID } = service;
  return status && { ...status, Runs: status.Runs.map((run) => observedRun(service, run, view.tasksOfService(ID))) };
}

function hasOtherTimes(before: Service, after: Service): boolean {
  const labelsOf = ({ Spec }: Service) =>
    [scheduleLabels.times, scheduleLabels.timezone, scheduleLabels.suspend, ...Object.values(cronjobLabels)].map(
      (name) => Spec?.Labels[String(name)],
    );
  return !isDeepStrictEqual(labelsOf(before), labelsOf(after));
}

/** Whether a service becomes a scheduled job or stops being one, for which its mode may change. */
function changesSchedule(before: ServiceSpec | null, after: ServiceSpec): boolean {
  return isScheduledJob(before?.Labels ?? {}) !== isScheduledJob(after.Labels);
}

/** The service with the times of its runs, and how they went. */
function withScheduleStatus(service: Service, view: View, now: number): Service {
  const ScheduleStatus = withEndedRuns(view, service);
  const schedule = scheduleOf(service);
  if (ScheduleStatus === null || schedule === undefined) return { ...service, ScheduleStatus: null };
  const next = schedule.isSuspended ? undefined : schedule.times.next(now);
  return {
    ...service,
    ScheduleStatus: {
      ...ScheduleStatus,
      Timezone: schedule.timezone,
      NextRun: next === undefined ? '' : new Date(next).toISOString(),
    },
  };
}
