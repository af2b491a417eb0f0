import { isOwnImageUpdate } from '../../model/service/image-following.js';
import { defaultMonitor_ms } from '../../model/service/release.js';
import { restartConditionOf } from '../../model/service/release-jobs.js';
import { isScheduledJob } from '../../model/service/schedule-labels.js';
import { type RestartPolicy, taskRestartPolicy } from '../../model/task/restart-policy.js';
import type { Service, UpdateConfig, UpdateStatus } from '../../model/types.js';

/** How a service replaces tasks whose spec has changed. */
export interface UpdatePolicy {
  /** Slots at a time. */
  parallelism: number;
  delay_ms: number;
  monitor_ms: number;
  failureAction: 'pause' | 'continue' | 'rollback';
  maxFailureRatio: number;
  startFirst: boolean;
}

const historyLimit = 5; // as in Docker
/** Enough for a passing fault, and few enough that the task history has all tasks of the run. */
const scheduledRestarts_default = 3;

/** A run of a scheduled job must come to an end, or later ones would be left out for ever: its attempts are limited, and never expire. */
export function restartPolicyOf({ Spec, Release }: Pick<Service, 'Spec' | 'Release'>): RestartPolicy {
  const policy = taskRestartPolicy(Spec?.TaskTemplate, restartConditionOf({ Spec, Release }));
  if (!isScheduledJob(Spec?.Labels ?? {})) return policy;
  return { ...policy, maxAttempts: policy.maxAttempts || scheduledRestarts_default, window_ms: 0 };
}

/** The policy of the update in progress: a rollback has its own. An absent config means Docker's defaults, or those of the service's release. */
export function updatePolicyOf(service: Service): UpdatePolicy {
  const rollingBack = service.UpdateStatus?.State === 'rollback_started';
  const config = (rollingBack ? service.Spec?.RollbackConfig : service.Spec?.UpdateConfig) ?? null;
  const rollsBack = isOwnImageUpdate(service) && !service.OpenRelease; // a change by Docker's client has ended its release
  // A release that has worked, and was no worse than the version before it, is put back whatever its tasks do.
  const asked = service.OpenRelease?.Step === 'kept' ? 'continue' : config?.FailureAction;
  const startsFirst =
    config?.Order === 'start-first' || (service.Release?.StartsFirst === true && !(rollingBack && config?.Order));
  const otherwise = rollsBack ? 'rollback' : 'pause'; // nobody is there to end a pause
  return {
    parallelism: parallelismOf(config),
    delay_ms: (config?.Delay ?? 0) / 1e6,
    monitor_ms: config?.Monitor ? config.Monitor / 1e6 : defaultMonitor_ms(service),
    failureAction: asked === 'continue' || asked === 'rollback' ? asked : otherwise,
    maxFailureRatio: config?.MaxFailureRatio ?? 0,
    startFirst: startsFirst && service.Spec?.TaskTemplate?.LeaseMilliseconds === undefined,
  };
}

/** Whether an update or a rollback is in progress. */
export function isUpdating(status: UpdateStatus | null): boolean {
  return status?.State === 'updating' || status?.State === 'rollback_started';
}

export function isPaused(status: UpdateStatus | null): boolean {
  return status?.State === 'paused' || status?.State === 'rollback_paused';
}

/** Tasks that failed before `StartedAt` do not count as failures of the update. */
export function updateInProgress(StartedAt: string): UpdateStatus {
  return { State: 'updating', StartedAt, CompletedAt: '', Message: 'update in progress', Reasons: [], Restart: null };
}

/**
 * An update of a service between its runs is complete once it is stored. Docker's client waits for that, or else for tasks, which would come with the
 * next run.
 */
export function completedUpdate(now: number): UpdateStatus {
  const at = new Date(now).toISOString();
  return {
    ...updateInProgress(at),
    State: 'completed',
    CompletedAt: at,
    Message: 'the update takes effect with the next run',
  };
}

/** Whether the status comes from `completedUpdate`: a rolling update takes time. */
export const isCompletedBetweenRuns = (status: UpdateStatus | null): boolean =>
  status?.State === 'completed' && status.CompletedAt === status.StartedAt;

function parallelismOf(config: UpdateConfig | null): number {
  if (config === null) return 1;
  return config.Parallelism === 0 ? Number.POSITIVE_INFINITY : config.Parallelism;
}

/** How many tasks are kept in each slot, the running one included. A negative setting of the cluster keeps all. */
export function historyLimitOf(configured: number | undefined): number {
  const limit = configured ?? historyLimit;
  return limit < 0 ? Number.POSITIVE_INFINITY : limit;
}
