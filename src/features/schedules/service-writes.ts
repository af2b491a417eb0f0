import { isDeepStrictEqual } from 'node:util';
import type { ServiceRules } from '../../api/services/service-rules.js';
import { observedRun } from '../../manager/reconcile/slots/observed-run.js';
import { isJob } from '../../model/service/service-mode.js';
import type { JobStatus, Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { isScheduledJob, scheduleLabels } from './labels.js';
import { newScheduleStatus, withNextRun } from './runs.js';
import { scheduleOf } from './schedule.js';

// Docker starts the next iteration of a job, which runs it again, with every update. A scheduled job runs when it is due, and by `--force`.

export const scheduleRules: ServiceRules = {
  created: (service, now) => ({ ...service, ...statusOfNewJob(service.Spec!, now) }),
  updated: (after, { view, before, now, given }) => withNextIteration(view, after, before, now, given === undefined),
  allowsOtherMode: changesSchedule,
  shown: withScheduleStatus,
};

export function statusOfNewJob(spec: ServiceSpec, now: number): Pick<Service, 'JobStatus' | 'ScheduleStatus'> {
  if (!isScheduledJob(spec.Labels)) {
    return { JobStatus: isJob(spec.Mode) ? iterationStatus(0, now) : null, ScheduleStatus: null };
  }
  return { JobStatus: iterationStatus(1, now), ScheduleStatus: newScheduleStatus(now, 0) };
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
  if (!isScheduledJob(labels)) {
    const next = wasScheduled ? before.JobStatus : iterationStatus(iteration === undefined ? 0 : iteration + 1, now);
    return {
      ...after,
      JobStatus: isJob(after.Spec?.Mode) ? next : null,
      ScheduleStatus: scheduleOf(after) && !hasOtherTimes(before, after) ? before.ScheduleStatus : null,
    };
  }
  const isForced = after.Spec?.TaskTemplate?.ForceUpdate !== before.Spec?.TaskTemplate?.ForceUpdate;
  const service: Service = {
    ...after,
    JobStatus: wasScheduled ? before.JobStatus : iterationStatus((iteration ?? 0) + 1, now),
    ScheduleStatus: hasOtherTimes(before, after) ? restartedStatus(before, now) : before.ScheduleStatus,
  };
  return isForced && wasScheduled && !isRollback ? withNextRun(service, view.tasksOfService(service.ID), now) : service;
}

/** Times of the new schedule that have passed are not due. */
function restartedStatus({ ScheduleStatus }: Service, now: number): Service['ScheduleStatus'] {
  const status = newScheduleStatus(now, ScheduleStatus?.Iteration ?? 0);
  return { ...status, Runs: ScheduleStatus?.Runs ?? [] };
}

const cronjobLabels = ['swarm.cronjob.enable', 'swarm.cronjob.schedule'];

function hasOtherTimes(before: Service, after: Service): boolean {
  const labelsOf = ({ Spec }: Service) =>
    [scheduleLabels.times, scheduleLabels.timezone, scheduleLabels.suspend, ...cronjobLabels].map(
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
  const { ScheduleStatus } = service;
  const schedule = scheduleOf(service);
  if (ScheduleStatus === null || schedule === undefined) return { ...service, ScheduleStatus: null };
  const next = schedule.isSuspended ? undefined : schedule.times.next(now);
  return {
    ...service,
    ScheduleStatus: {
      ...ScheduleStatus,
      NextRun: next === undefined ? '' : new Date(next).toISOString(),
      Runs: ScheduleStatus.Runs.map((run) => observedRun(service, run, view.tasksOfService(service.ID))),
    },
  };
}
