import { sha256Hex } from '../../model/sha256.js';
import type { JobRun, Service, ServiceSpec } from '../../model/types.js';
import { isPathWithin } from '../../model/volume/directories.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { stacksDirectory, uploadDigestsOf } from '../../model/volume/project-mounts.js';

// Service.JobRuns: which versions of a project's job have run. An old migration may refuse the schema of a newer one.

const runs_max = 30;

/** Each service of a project has its own name for the image that it builds. */
export function buildOf({ TaskTemplate }: ServiceSpec): string {
  const { ImagePin: pin, ContainerSpec } = TaskTemplate!;
  return pin?.Digest || pin?.Images[0]?.Key || (ContainerSpec?.Image ?? '').replace(/^.*@/, '');
}

/** `Code`: where migrations can come from. Variables and secrets do not count: a job usually shares them with its application. */
export function versionOfJob(spec: ServiceSpec): Pick<JobRun, 'Code' | 'Command'> {
  const { Command, Args, Configs = [] } = spec.TaskTemplate!.ContainerSpec ?? {};
  const hash = (...parts: unknown[]) => sha256Hex(JSON.stringify(parts)).slice(0, 16);
  const configs = Configs.map(({ ConfigID }) => ConfigID);
  return { Code: hash(buildOf(spec), uploadDigestsOf(spec.TaskTemplate), configs), Command: hash(Command, Args) };
}

/** A version that runs again at once takes one place. */
export function withRecordedRun(runs: readonly JobRun[], run: JobRun): JobRun[] {
  const last = runs.at(-1);
  if (last?.Code !== run.Code || last.Command !== run.Command) return [...runs, run].slice(-runs_max);
  return [...runs.slice(0, -1), { ...run, IsComplete: run.IsComplete || last.IsComplete }];
}

/** Whether the job has completed as `next` describes it, and a newer version has begun since. */
export function isOutdatedJob({ JobRuns: runs }: Service, next: ServiceSpec): boolean {
  // `git pull` changes such files without a trace in the spec.
  if (hostMountsOf(next.TaskTemplate).some(({ path }) => !isPathWithin(path, stacksDirectory))) return false;
  const { Code, Command } = versionOfJob(next);
  const firstRunOf = (code: string) => runs.findIndex((one) => one.Code === code);
  const completed = runs.findLastIndex((one) => one.IsComplete && one.Code === Code && one.Command === Command);
  return completed >= 0 && runs.slice(completed).some((later) => firstRunOf(later.Code) > firstRunOf(Code));
}
