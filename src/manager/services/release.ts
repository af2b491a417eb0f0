import { isDeepStrictEqual } from 'node:util';
import { complete } from '../../model/encoding/codec.js';
import { featureLevelOf, newestLevel } from '../../model/feature-level.js';
import { normaliseServiceSpec } from '../../model/service/comparable-spec.js';
import { hasGoneBack } from '../../model/service/release.js';
import { isUnscheduledJob } from '../../model/service/release-jobs.js';
import { isJob } from '../../model/service/service-mode.js';
import { isTaskReady } from '../../model/task/readiness.js';
import type { OpenRelease, ReleaseSettings, Service, ServiceSpec } from '../../model/types.js';
import { type View, wholeView } from '../../store/view.js';
import { isPaused, isUpdating } from '../reconcile/policy.js';
import { routedPortsOf } from '../reconcile/routed-ports.js';
import { CurrentTasks } from '../reconcile/updates/current-tasks.js';
import { forceUpdateOf, hasUntriedUpdate } from '../reconcile/updates/own-changes.js';
import { replacesTasks } from '../reconcile/updates/replaces-tasks.js';
import { buildOf } from './job-runs.js';
import { stopFirstCause, writableDataOf } from './release-strategy.js';
import type { ServiceUpdate, ServiceWrite } from './service-rules.js';

// Which release a service belongs to after a write. The leader does the rest: see src/features/releases/advance.ts.

type ReleaseFields = Pick<Service, 'Release' | 'OpenRelease'>;

export function releaseOfNewService(service: Service, write: ServiceWrite): ReleaseFields {
  const { deploymentID: ID, isRestored, runsJobs } = write;
  if (!ID) return {};
  const SkipsJobs = Boolean(isRestored && !runsJobs);
  return {
    Release: { ...settingsOf(wholeView(write.view), service), StartsFirst: false, DeploymentID: ID, SkipsJobs },
    OpenRelease: complete('OpenRelease', { ID, Step: 'applied', FormerSpecVersion: 0 }),
  };
}

/** `after`: with its PreviousSpec. */
export function releaseAfter(after: Service, update: ServiceUpdate): ReleaseFields {
  const { before, given, deploymentID, isAutomatic, isShoalClient } = update;
  const [view, spec, open] = [wholeView(update.view), after.Spec!, before.OpenRelease];
  const isOwn = Boolean(deploymentID || isAutomatic || (isShoalClient && before.Release));
  const isSame = onlyScalesOrRestarts(before, spec);
  const SkipsJobs = needsNoJobs(after, update);
  const isProject = deploymentID || (before.Release && (isOwn || isSame || !given));
  const Release = isProject ? { ...settingsOf(view, after, before, given ?? spec), SkipsJobs } : undefined;
  if (!given) return { Release, OpenRelease: undefined };

  const isResumed = isOwn && isPaused(before.UpdateStatus);
  if (open && !deploymentID && !isResumed && (isSame || (isOwn && keepsTasksAndRoutes(view, before, after))))
    return {
      // The release that created the service has chosen no order, and a restart needs one.
      Release: before.Release && {
        ...before.Release,
        ...(!open.FormerSpecVersion && { StartsFirst: Release!.StartsFirst }),
        SkipsJobs,
      },
      OpenRelease: { ...open, OtherSpec: withSameChange(open.OtherSpec, before, spec) },
    };
  if (!isOwn || (isSame && !deploymentID && !(open && isResumed))) return { Release, OpenRelease: undefined };

  const ID = deploymentID || `${before.ID}.${before.Version?.Index}`;
  const OpenRelease = { ...wayBackOf(after, update), ID, Step: 'applied' as const, Data: writableDataOf(view, spec) };
  return { Release: Release && { ...Release, DeploymentID: ID }, OpenRelease };
}

function settingsOf(view: View, service: Service, before = service, given = service.Spec!): ReleaseSettings {
  const data = writableDataOf(view, service.Spec!) || writableDataOf(view, before.Spec!);
  const StopFirstCause = stopFirstCause(view, service, data);
  const StartsFirst = !StopFirstCause && !isJob(service.Spec!.Mode) && given.UpdateConfig?.Order !== 'stop-first';
  const State = featureLevelOf(view.cluster()) < newestLevel ? 'settled' : ''; // for the migration
  return complete('ReleaseSettings', { State, StopFirstCause, StartsFirst });
}

/** A release leads back to the last spec that worked, which an unproven release before it knows. */
function wayBackOf(after: Service, update: ServiceUpdate): OpenRelease {
  const { before } = update;
  if (!skipsLastRelease(update, after.Spec!)) {
    // The way back may lead past a version that has failed after its release had ended.
    const isPast =
      after.PreviousSpec !== null && replacesTasks(before, after.PreviousSpec) && !hasUntriedUpdate(before);
    return complete('OpenRelease', {
      OtherSpec: after.PreviousSpec,
      OtherRegistryAuth: after.PreviousRegistryAuth,
      FormerSpecVersion: before.SpecVersion,
      MayHaveMigrated: isPast && Boolean(writableDataOf(wholeView(update.view), before.Spec!)),
    });
  }
  const open = before.OpenRelease!;
  const isFix = replacesTasks(before, after.Spec!);
  return isFix ? open : { ...open, OtherSpec: withSameChange(open.OtherSpec, before, after.Spec!) };
}

/** Whether a rollback is to lead to the spec before the service's open release. */
export function skipsLastRelease({ before, view }: ServiceUpdate, next: ServiceSpec): boolean {
  if (!before.OpenRelease || hasGoneBack(before) || isJob(next.Mode)) return false;
  if (onlyScalesOrRestarts(before, next) || isPaused(before.UpdateStatus)) return true;
  const phase = wholeView(view).get('Release', before.OpenRelease.ID)?.Phase;
  if (phase === 'watching') return false;
  const hasServed = !isUpdating(before.UpdateStatus) && !before.Stop && isReadyOrEmpty(view, before);
  return !hasServed || phase === 'comparing' || phase === 'reverting';
}

function isReadyOrEmpty(view: View, service: Service): boolean {
  const current = new CurrentTasks(view);
  const tasks = [...view.tasksOfService(service.ID)];
  return tasks.length === 0 || tasks.some((task) => isTaskReady(task) && current.has(service, task));
}

function onlyScalesOrRestarts(before: Service, next: ServiceSpec): boolean {
  const [was, is] = [before.Spec!, next].map((spec) => {
    const { TaskTemplate, ...rest } = normaliseServiceSpec(spec);
    return { ...rest, Mode: null, TaskTemplate: { ...TaskTemplate, ForceUpdate: 0 } };
  });
  return isDeepStrictEqual(was, is);
}

/** A route's new port may itself be at fault. */
function keepsTasksAndRoutes(view: View, before: Service, after: Service): boolean {
  const [was, is] = [before, after].map((service) => routedPortsOf(service, view.cluster()));
  return !replacesTasks(before, after.Spec!) && isDeepStrictEqual(was, is);
}

/** The other spec with the replicas and labels that `next` changes. Those stay if the release is undone: a label may protect a route. */
function withSameChange(other: ServiceSpec | null | undefined, { Spec }: Service, next: ServiceSpec) {
  if (!other) return undefined;
  const isChanged = ([name]: [string, string]) => next.Labels[name] !== Spec!.Labels[name];
  const labels = [
    ...Object.entries(other.Labels).filter((one) => !isChanged(one)),
    ...Object.entries(next.Labels).filter(isChanged),
  ];
  const Mode = isDeepStrictEqual(next.Mode, Spec!.Mode) ? other.Mode : next.Mode;
  return { ...other, Mode, Labels: Object.fromEntries(labels) };
}

/** For a job: whether it is not to run. Otherwise: whether its tasks wait for no job, as a restart of the version that serves must not. */
function needsNoJobs(after: Service, { before, view, given, deploymentID, isRestored, runsJobs }: ServiceUpdate) {
  if (isRestored || isUnscheduledJob(after.Spec!)) return Boolean(isRestored && !runsJobs);
  if (given === undefined) return true;
  const hasSkipped = before.Release?.SkipsJobs === true;
  if (deploymentID) return hasSkipped && !replacesTasks(before, after.Spec!);
  if (buildOf(after.Spec!) !== buildOf(before.Spec!)) return false;
  if (hasSkipped || forceUpdateOf(after) === forceUpdateOf(before)) return hasSkipped;
  const current = new CurrentTasks(view);
  return [...view.tasksOfService(before.ID)].some((task) => task.Status?.RunningAt && current.has(before, task));
}

/** The job with its new spec, but without the run that an update begins. */
export function asSkippedJob(job: Service, before: Service | undefined): Service {
  return { ...job, Release: { ...job.Release!, SkipsJobs: true }, JobStatus: before?.JobStatus ?? job.JobStatus };
}

/** Docker stores its defaults for these keys. The next command would send them back, as if the owner had chosen them. */
export function withUnsetUpdateKeys(service: Service, given: ServiceSpec): Service {
  if (!service.Release) return service;
  const Spec = { ...service.Spec! };
  for (const key of ['UpdateConfig', 'RollbackConfig'] as const) {
    const [stored, sent] = [Spec[key], given[key]];
    if (stored && sent) Spec[key] = { ...stored, Order: sent.Order, FailureAction: sent.FailureAction };
  }
  return { ...service, Spec };
}
