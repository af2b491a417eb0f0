import type { JobStatus, Service, ServiceSpec, Task } from '../types.js';
import { isJob } from './service-mode.js';

/** `now`: milliseconds since 1970. */
export function iterationStatus(iteration: number, now: number): JobStatus {
  return { JobIteration: { Index: iteration }, LastExecution: new Date(now).toISOString() };
}

/** As in Docker, every update or rollback of a job starts its next iteration, which runs it again. `before`: undefined for a new service. */
export function nextJobStatus(spec: ServiceSpec | null, now: number, before?: Service): JobStatus | null {
  const iteration = before?.JobStatus?.JobIteration?.Index;
  return isJob(spec?.Mode) ? iterationStatus(iteration === undefined ? 0 : iteration + 1, now) : null;
}

/** Undefined if the service is no job. */
export const currentIterationOf = ({ Spec, JobStatus }: Service): number | undefined =>
  isJob(Spec?.Mode) ? (JobStatus?.JobIteration?.Index ?? 0) : undefined;

/** `iteration`: undefined for a service that is no job. It still has tasks of runs if its schedule was just removed. */
export const isOfIteration = ({ JobIteration }: Task, iteration: number | undefined): boolean =>
  iteration === undefined ? JobIteration === null : (JobIteration?.Index ?? 0) === iteration;
