import { isScheduledJob } from '../../../model/service/schedule-labels.js';
import { isJob } from '../../../model/service/service-mode.js';
import { hasTaskFailed } from '../../../model/status/rollout.js';
import type { PreviewChange, Service, ServiceSpec, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

/**
 * Whether an unchanged object is a job that is to run again: each if the deployment changes anything, since a migration belongs to the new version of
 * what depends on it; else one that has failed. A job with a schedule runs when it is due.
 */
export function mayRunAgain(view: View, id: string, changesAnything: boolean): boolean {
  const job = view.get('Service', id);
  if (job === undefined || !isJob(job.Spec?.Mode) || isScheduledJob(job.Spec?.Labels ?? {})) return false;
  return changesAnything || hasFailed(view, job);
}

/** A service with the labels of swarm-cronjob has no replicas in its file, and keeps those that its first run gives it. */
export function onlyEndsCronjobRun({ Labels }: ServiceSpec, changes: readonly PreviewChange[]): boolean {
  if (Labels['swarm.cronjob.enable'] !== 'true') return false;
  return changes.every(({ Field, After }) => Field === 'Mode.Replicated.Replicas' && After === '0');
}

/** Whether a slot of its last run has only tasks that ended without completing. */
function hasFailed(view: View, { ID, Spec, JobStatus }: Service): boolean {
  const iteration = JobStatus?.JobIteration?.Index ?? 0;
  const run = [...view.tasksOfService(ID)].filter(({ JobIteration }) => (JobIteration?.Index ?? 0) === iteration);
  const slotOf = ({ Slot, NodeID }: Task) => (Spec?.Mode?.GlobalJob ? NodeID : Slot);
  const sound = new Set(run.filter((task) => !hasTaskFailed(task)).map(slotOf));
  return run.some((task) => !sound.has(slotOf(task)));
}
