import type { Service, ServiceSpec } from '../types.js';
import { hasSchedule } from './schedule-labels.js';
import { isJob } from './service-mode.js';

// What follows from Service.Release for jobs, such as migrations.

type Released = Pick<Service, 'Spec' | 'Release'>;

export const isUnscheduledJob = (spec: ServiceSpec): boolean => isJob(spec.Mode) && !hasSchedule(spec.Labels);

export const isReleaseJob = ({ Spec, Release }: Released): boolean => Boolean(Release) && isUnscheduledJob(Spec!);

/** As in Compose, a job is not retried unless it asks for that: a migration that has failed halfway may do harm the second time. */
export function isNeverRestarted(service: Released): boolean {
  const policy = service.Spec?.TaskTemplate?.RestartPolicy;
  return policy ? policy.Condition === 'none' : isReleaseJob(service);
}

/** An old migration does not undo a newer one, and may refuse its schema. */
export const skipsJobs = ({ Release }: Released): boolean =>
  Release?.SkipsJobs === true || Release?.State === 'rolled-back';

/** Whether a rollback, or the deployment of an earlier file, has restored the job without running it. Its tasks are those of the release that was undone. */
export const isSkippedJob = (service: Released): boolean => skipsJobs(service) && isReleaseJob(service);
