import { isScheduledJob } from '../../../features/schedules/labels.js';
import type { Service, Task } from '../../../model/api-types.js';
import { isJob } from '../../../model/service/service-mode.js';
import { encodeFilters } from '../../base/client/filter.js';
import type { CommandContext } from '../../base/context.js';
import type { Step } from './steps.js';

/**
 * The steps with updates of the unchanged jobs that are to run again: all of them if the deployment changes anything, since a migration belongs to the
 * new version of what depends on it; else those that have failed. A job with a schedule runs when it is due.
 */
export async function withRepeatedJobs(context: CommandContext, steps: readonly Step[]): Promise<Step[]> {
  const changesAnything = steps.some(({ action }) => action !== 'none');
  const decided: Step[] = [];
  for (const step of steps) {
    const job = step.action === 'none' ? step.service?.before : undefined;
    const mayRepeat = job !== undefined && isJob(job.Spec?.Mode) && !isScheduledJob(job.Spec?.Labels ?? {});
    const repeats = mayRepeat && (changesAnything || (await hasFailed(context, job)));
    decided.push(repeats ? { ...step, action: 'update' } : step);
  }
  return decided;
}

/** A service with the labels of swarm-cronjob has no replicas in its file, and keeps those that its first run gives it. */
export function onlyEndsCronjobRun({ service }: Step, changes: NonNullable<Step['changes']>): boolean {
  if (service?.spec.Labels?.['swarm.cronjob.enable'] !== 'true') return false;
  return changes.every(({ Field, After }) => Field === 'Mode.Replicated.Replicas' && After === '0');
}

/** Whether a slot of its last run has only tasks that ended without completing. */
async function hasFailed(context: CommandContext, { ID = '', Spec, JobStatus }: Service): Promise<boolean> {
  const tasks = await context.client.get<Task[]>('/tasks', { query: { filters: encodeFilters([['service', ID]]) } });
  const run = tasks.filter(({ JobIteration }) => (JobIteration?.Index ?? 0) === (JobStatus?.JobIteration?.Index ?? 0));
  const slotOf = ({ Slot, NodeID }: Task) => (Spec?.Mode?.GlobalJob ? NodeID : (Slot ?? 0));
  const isFailed = ({ Status }: Task) => ['failed', 'rejected'].includes(Status?.State ?? '');
  const sound = new Set(run.filter((task) => !isFailed(task)).map(slotOf));
  return run.some((task) => !sound.has(slotOf(task)));
}
