import type { Service, ServiceSpec } from '../types.js';
import { hasSchedule } from './schedule-labels.js';
import { isJob } from './service-mode.js';

// What follows from Service.Release for jobs, such as migrations.

type Released = Pick<Service, 'Spec' | 'Release'>;

export const isUnscheduledJob = (spec: ServiceSpec): boolean => isJob(spec.Mode) && !hasSchedule(spec.Labels);

export const isReleaseJob = ({ Spec, Release }: Released): boolean => Boolean(Release) && isUnscheduledJob(Spec!);

/**
 * A project's service that states no condition is finished when it exits with 0, as in Compose. Its jobs are not retried either: a migration that has
 * failed halfway may do harm the second time.
 */
export function restartConditionOf(service: Released): string {
  const unstated = isReleaseJob(service) ? 'none' : service.Release ? 'on-failure' : 'any';
  return service.Spec?.TaskTemplate?.RestartPolicy?.Condition || unstated;
}

export const isNeverRestarted = (service: Released): boolean => restartConditionOf(service) === 'none';

/** An old migration does not undo a newer one, and may refuse its schema. */
export const skipsJobs = ({ Release }: Released): boolean => Release?.SkipsJobs === true;

/** Whether a rollback, or the deployment of an earlier file, has restored the job without running it. Its tasks are those of the release that was undone. */
export const isSkippedJob = (service: Released): boolean => skipsJobs(service) && isReleaseJob(service);
