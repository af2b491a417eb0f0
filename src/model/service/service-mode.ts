import type { ReplicatedJob } from '../types.js';

/** The most tasks of one service: planner and store were measured with as many, on 5,000 nodes. */
export const tasksMax = 100_000;

/** A `ServiceMode` of the model, or of JSON from the API. */
type Mode = { Global?: unknown; ReplicatedJob?: unknown; GlobalJob?: unknown } | null | undefined;

/** The name of a service's mode as `--mode` takes it. Without one a service is replicated. */
export function serviceMode(mode: Mode): 'replicated' | 'global' | 'replicated-job' | 'global-job' {
  if (mode?.Global) return 'global';
  if (mode?.ReplicatedJob) return 'replicated-job';
  return mode?.GlobalJob ? 'global-job' : 'replicated';
}

/** Whether the service has tasks that run until they complete. */
export function isJob(mode: Mode): boolean {
  return Boolean(mode?.ReplicatedJob || mode?.GlobalJob);
}

/** Whether the service, or job, has one task on every eligible node. */
export function isGlobal(mode: Mode): boolean {
  return Boolean(mode?.Global || mode?.GlobalJob);
}

/** How many tasks of the job have to complete. */
export function totalCompletions(job: ReplicatedJob | null): number {
  return job?.TotalCompletions ?? job?.MaxConcurrent ?? 1;
}
