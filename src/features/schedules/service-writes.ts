import { isDeepStrictEqual } from 'node:util';
import { completedUpdate } from '../../manager/reconcile/policy.js';
import { observedRuns } from '../../manager/reconcile/slots/observed-run.js';
import { forceUpdateOf, withForceUpdate } from '../../manager/reconcile/updates/own-changes.js';
import { findNetwork } from '../../manager/services/find-network.js';
import type { ServiceRules, ServiceUpdate } from '../../manager/services/service-rules.js';
import { complete } from '../../model/encoding/codec.js';
import { comparableTaskSpec } from '../../model/service/comparable-spec.js';
import { cronjobLabels, isCronjob, isEndingCronjob } from '../../model/service/cronjob.js';
import { iterationStatus } from '../../model/service/job-iterations.js';
import { cronjobWarnings, scheduleOf } from '../../model/service/schedule.js';
import { isScheduledJob, scheduleLabels } from '../../model/service/schedule-labels.js';
import { isJob } from '../../model/service/service-mode.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { withReplicasOfRuns } from './run-replicas.js';
import { newScheduleStatus, restartedStatus, withNextRun } from './runs.js';

// A job runs again with every update (model/service/job-iterations.ts). One with a schedule runs when it is due, and by `--force`.

export const scheduleRules: ServiceRules = {
  created: (service, { now }) => ({ ...service, ...statusOfNewJob(service.Spec!, now) }),
  updated(after, update) {
    if (isScheduledJob(after.Spec!.Labels)) return updatedScheduledJob(after, update);
    const service = withoutOwnSchedule(after, update);
    return isCronjob(after.Spec) ? updatedCronjob(service, update) : service;
  },
  specWarnings: cronjobWarnings,
  allowsOtherMode: changesSchedule,
  shown: withScheduleStatus,
};

/** What a new service with a schedule has, so that it waits for its first run. */
export function statusOfNewJob(spec: ServiceSpec, now: number): Partial<Service> {
  const UpdateStatus = completedUpdate(now);
  if (isScheduledJob(spec.Labels))
    return { JobStatus: iterationStatus(1, now), ScheduleStatus: newScheduleStatus(now, 0), UpdateStatus };
  return isEndingCronjob(spec) && !isJob(spec.Mode) ? { UpdateStatus } : {};
}

function updatedScheduledJob(after: Service, update: ServiceUpdate): Service {
  const { view, before, now } = update;
  const wasScheduled = isScheduledJob(before.Spec!.Labels);
  const iteration = before.JobStatus?.JobIteration?.Index ?? 0;
  const service: Service = {
    ...after,
    JobStatus: wasScheduled ? before.JobStatus : iterationStatus(iteration + 1, now),
    ScheduleStatus: hasOtherTimes(before, after) ? restartedStatus(before, now) : before.ScheduleStatus,
  };
  if (wasScheduled && isForced(after, update)) return withNextRun(view, withKeptRollback(view, service, before), now);
  return { ...service, UpdateStatus: completedUpdate(now) };
}

/** A job does not run because it has lost its schedule. Runs of swarm-cronjob are remembered for as long as their times stay. */
function withoutOwnSchedule(after: Service, { view, before }: ServiceUpdate): Service {
  return {
    ...after,
    ...(isScheduledJob(before.Spec!.Labels) && after.JobStatus && { JobStatus: before.JobStatus }),
    ScheduleStatus: scheduleOf(after) && !hasOtherTimes(before, after) ? withEndedRuns(view, before) : null,
  };
}

/** Of a service with the labels of the tool swarm-cronjob. */
function updatedCronjob(after: Service, update: ServiceUpdate): Service {
  const { view, before, now } = update;
  const [isRollback, isRun] = [update.given === undefined, isForced(after, update)];
  const service = withKeptReplicas(after, update);
  const ends = service.JobStatus === null ? isEndingCronjob(after.Spec) : !isRun;
  const isBetweenRuns = ends && ![...view.tasksOfService(after.ID)].some(isDesiredUp);
  return {
    ...(isRun ? withKeptRollback(view, service, before) : service),
    ...(isRollback && withForceUpdate(service, forceUpdateOf(before))), // another one would be a run
    ...(service.Spec?.Mode?.Replicated?.Replicas === 0 && { ImportedRun: undefined }), // scaling it up again runs it
    ...(isBetweenRuns && { UpdateStatus: completedUpdate(now), JobStatus: service.JobStatus && before.JobStatus }),
  };
}

function isForced(after: Service, { before, given }: ServiceUpdate): boolean {
  return given !== undefined && forceUpdateOf(after) !== forceUpdateOf(before);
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
function withKeptRollback(view: View, after: Service, before: Service): Service {
  if (!differsOnlyInRun(withPlainNetworks(view, after), withPlainNetworks(view, before))) return after;
  return { ...after, PreviousSpec: withForceUpdate(before, forceUpdateOf(after)).PreviousSpec };
}

/** For comparing a request with what is stored: it may have the names of networks, and has their options only in its labels. */
function withPlainNetworks(view: View, service: Service): Service {
  const Spec = complete('ServiceSpec', service.Spec!);
  for (const one of networkAttachmentsOf(Spec))
    Object.assign(one, { Target: findNetwork(view, one.Target)?.ID ?? one.Target, Addresses: [], Options: {} });
  return { ...service, Spec };
}

/** A rollback keeps the replicas, and so does the 0 of a compose file. With Docker's client, only other changes tell that from scaling to 0. */
function withKeptReplicas(after: Service, { before, given, deploymentID }: ServiceUpdate): Service {
  const Spec = withReplicasOfRuns(after.Spec, before.Spec);
  if (!Spec) return after;
  const isFromFile = deploymentID !== undefined || !differsOnlyInRun(after, before);
  const keeps = given === undefined || (after.Spec!.Mode!.Replicated!.Replicas === 0 && isFromFile);
  return keeps ? { ...after, Spec } : after;
}

/** How a run has ended follows from its tasks, which an update may remove. */
function withEndedRuns(view: View, service: Service): Service['ScheduleStatus'] {
  return service.ScheduleStatus && { ...service.ScheduleStatus, Runs: observedRuns(view, service) };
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
