import { isUnscheduledJob, skipsJobs } from '../../model/service/release-jobs.js';
import type { Service } from '../../model/types.js';
import { CurrentTasks } from '../reconcile/updates/current-tasks.js';
import { forceUpdateOf } from '../reconcile/updates/own-changes.js';
import { replacesTasks } from '../reconcile/updates/replaces-tasks.js';
import { buildFields, buildOf } from './release.js';
import type { ServiceUpdate, ServiceWrite } from './service-rules.js';

type Write = ServiceWrite & Partial<ServiceUpdate>;

/** Decides whether a job with a release runs, or whether another service waits for its jobs. */
export function withJobDecision(after: Service, write: Write): Service {
  const { Release, Spec } = after;
  const { before, deploymentID = '', isRestored = false, runsJobs } = write;
  if (!Release) return after;
  const isSkipped = isRestored && !runsJobs;
  if (!isUnscheduledJob(Spec!)) {
    const SkipsJobs = before && !isRestored ? needsNoJobs(after, before, write) : isSkipped;
    return { ...after, Release: { ...Release, SkipsJobs } };
  }
  // Also a job that is new, or only runs again, takes its build back if it fails.
  const ofRun = { DeploymentID: isRestored ? '' : deploymentID, ...buildFields(Spec!), SkipsJobs: false };
  const job = { ...after, Release: { ...Release, ...ofRun } };
  return isSkipped ? asSkippedJob(job, before) : job;
}

/** The job with its new spec, but without the run that an update begins. */
export function asSkippedJob(job: Service, before: Service | undefined): Service {
  const Release = { ...job.Release!, DeploymentID: '', SkipsJobs: true };
  return { ...job, Release, JobStatus: before?.JobStatus ?? job.JobStatus };
}

/** The job of a rejected release stays failed, which must not block a restart or a new setting of the release that serves. */
function needsNoJobs(after: Service, before: Service, { view, given, deploymentID }: Write): boolean {
  if (given === undefined) return true;
  if (deploymentID) return skipsJobs(before) && !replacesTasks(before, after.Spec!);
  if (buildOf(after.Spec!) !== buildOf(before.Spec!)) return false;
  if (skipsJobs(before) || forceUpdateOf(after) === forceUpdateOf(before)) return skipsJobs(before);
  const current = new CurrentTasks(view);
  return [...view.tasksOfService(before.ID)].some((task) => task.Status?.RunningAt && current.has(before, task));
}
