import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import {
  failureAwaitingNodes,
  failureAwaitingRestart,
  observedRun,
} from '../../manager/reconcile/slots/observed-run.js';
import { forceUpdateOf, withForceUpdate, withRestart } from '../../manager/reconcile/updates/own-changes.js';
import { complete } from '../../model/encoding/codec.js';
import { iterationStatus } from '../../model/service/job-iterations.js';
import { scheduleOf } from '../../model/service/schedule.js';
import { isJob, totalCompletions } from '../../model/service/service-mode.js';
import { hasTaskFailed } from '../../model/status/rollout.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { ScheduledRun, ScheduleStatus, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';

// A run of a scheduled service is the next iteration of its job. Which runs there were is part of the service, so that a planned time that one
// leader has decided about is decided for all.

/** Runs that are remembered, and those that may be in progress at once. */
export const runs_max = 10;

const rfc3339 = (time: number) => new Date(time).toISOString();

/** The status of a service that has had no run. Times up to `now` (milliseconds since 1970) will have none. */
export function newScheduleStatus(now: number, iteration: number): ScheduleStatus {
  return complete('Service', { ScheduleStatus: { DecidedUntil: rfc3339(now), Iteration: iteration } }).ScheduleStatus!;
}

/** The status after a change of the schedule: its times that have passed are not due. */
export function restartedStatus({ ScheduleStatus }: Service, now: number): ScheduleStatus {
  return { ...newScheduleStatus(now, ScheduleStatus?.Iteration ?? 0), Runs: ScheduleStatus?.Runs ?? [] };
}

export interface NewRun {
  /** Milliseconds since 1970; undefined: started by hand. */
  plannedAt?: number;
  /** How many replicas it has, of a service that is no job. */
  replicas?: number | undefined;
}

/** The service with its next run started: what runs of the last one is replaced, unless the schedule lets runs overlap. */
export function withNextRun(view: View, service: Service, now: number, run: NewRun = {}): Service {
  const tasks = [...view.tasksOfService(service.ID)];
  const isJobMode = isJob(service.Spec?.Mode);
  const Iteration = isJobMode ? (service.JobStatus?.JobIteration?.Index ?? 0) + 1 : 0;
  const job = service.Spec?.Mode?.ReplicatedJob;
  const Completions = job ? totalCompletions(job) : 0;
  const started = { StartedAt: rfc3339(now), State: 'running' as const, Iteration, Completions };
  const status = statusWithRun(service, tasks, now, run.plannedAt, started);
  if (isJobMode)
    return { ...service, JobStatus: iterationStatus(Iteration, now), ScheduleStatus: { ...status, Iteration } };
  // What swarm-cronjob does: the service gets its replicas, and all tasks are replaced.
  // An update stays paused for as long as its version fails.
  const fails = (task: Task) => task.SpecVersion === service.SpecVersion && hasTaskFailed(task);
  const isDisproved = isPaused(service.UpdateStatus) && !tasks.some(fails);
  const renewed = tasks.some(isDesiredUp)
    ? withRestart(service, 'by its schedule', now)
    : { ...withForceUpdate(service, forceUpdateOf(service) + 1), ...(isDisproved && { UpdateStatus: null }) };
  const Spec = renewed.Spec!;
  const Mode = Spec.Mode?.Replicated ? { ...Spec.Mode, Replicated: { Replicas: run.replicas ?? 1 } } : Spec.Mode;
  return { ...service, ...renewed, Spec: { ...Spec, Mode }, ScheduleStatus: status };
}

const isUnfinished = ({ UpdateStatus }: Service): boolean => isUpdating(UpdateStatus) || isPaused(UpdateStatus);

/** Whether a run would replace tasks that a user's update has yet to decide about. */
export function awaitsUpdate(service: Service, tasks: readonly Task[]): boolean {
  return isUnfinished(service) && !service.UpdateStatus?.Restart && tasks.some(isDesiredUp);
}

/**
 * The service with those runs ended as failed that only wait for restarts or nodes. For when they are in the way of the next run, which is as good an
 * attempt. Restarts are waited for if the user has chosen their number.
 */
export function withFailingRunsEnded(service: Service, tasks: readonly Task[], now: number): Service {
  const { ScheduleStatus: status, Spec } = service;
  const policy = Spec?.TaskTemplate?.RestartPolicy;
  if (status === null) return service;
  const keepsAttempts = policy?.MaxAttempts && !policy.Window;
  const failureOf = (run: ScheduledRun) =>
    failureAwaitingNodes(service, run, tasks) ?? (keepsAttempts ? undefined : failureAwaitingRestart(run, tasks));
  const Runs = status.Runs.map((run) => {
    const why = run.State === 'running' ? failureOf(run) : undefined;
    return why
      ? { ...run, State: 'failed' as const, EndedAt: rfc3339(now), Message: why.text, Reasons: why.reasons }
      : run;
  });
  return { ...service, ScheduleStatus: { ...status, Runs } };
}

/** The service's status with one more run, which may be one that was left out. */
export function statusWithRun(
  service: Service,
  tasks: Iterable<Task>,
  now: number,
  plannedAt: number | undefined,
  run: Partial<ScheduledRun>,
): ScheduleStatus {
  const before = service.ScheduleStatus ?? newScheduleStatus(now, 0);
  const PlannedAt = plannedAt === undefined ? '' : rfc3339(plannedAt);
  const { ScheduleStatus: added } = complete('Service', { ScheduleStatus: { Runs: [{ ...run, PlannedAt }] } });
  const all = [...tasks];
  const Runs = before.Runs.map((earlier) => {
    const seen = observedRun(service, earlier, all);
    const isReplaced = seen.State === 'running' && run.State === 'running' && scheduleOf(service)?.overlap !== 'allow';
    return isReplaced ? { ...seen, State: 'replaced' as const, EndedAt: rfc3339(now) } : seen;
  });
  const oldest = Runs.findIndex(({ State }) => State !== 'running');
  if (Runs.length >= runs_max && oldest >= 0) Runs.splice(oldest, 1);
  return { ...before, DecidedUntil: PlannedAt || before.DecidedUntil, Runs: [...Runs, ...added!.Runs] };
}
