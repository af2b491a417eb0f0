// What a release does to its services: each swaps its spec with the other one.

import { isPaused, updateInProgress } from '../../manager/reconcile/policy.js';
import {
  fieldsAfterRollback,
  isRollbackBlocked,
  rollbackInProgress,
} from '../../manager/reconcile/updates/failure-action.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { updatedService } from '../../manager/services/write-service.js';
import { dataOfService } from '../../manager/volumes/service-data.js';
import { specAfterRollback } from '../../model/labels/protections.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { ingressPortKeys } from '../../model/service/published-ports.js';
import {
  dataCheck_ms_max,
  dataScan_ms_max,
  hasGoneBack,
  hasNewTaskSpec,
  isReleaseTask,
  mayHaveWritten,
} from '../../model/service/release.js';
import { isReleaseJob } from '../../model/service/release-jobs.js';
import { isScheduledJob } from '../../model/service/schedule-labels.js';
import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import { isTaskReady } from '../../model/task/readiness.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { isFinal } from '../../model/task/task-states.js';
import type { ReleaseFault, Service, ServiceSpec, Task } from '../../model/types.js';
import type { ReleasePlan } from './release-plan.js';

/** Within this time a task has begun its migration, or has exited and been checked. */
const start_ms = 20_000;
/** For a node's two checks, before and after it stops the task. */
const checks_ms = dataCheck_ms_max + dataScan_ms_max + 5_000;

/** Has the services go back together, as far as they can. True once an earlier step has done that. */
export function goBack(plan: ReleasePlan, services: readonly Service[]): boolean {
  const pending = services.filter(({ OpenRelease }) => ['applied', 'held'].includes(OpenRelease!.Step));
  if (pending.length === 0) return true;
  const verdicts = new Map(pending.map((service) => [service.ID, checkData(plan, service)]));
  if ([...verdicts.values()].includes('unknown')) return false;
  for (const { ID } of pending) {
    const service = plan.member(ID);
    const Spec = previousSpecOf(plan, service);
    if (isReleaseJob(service)) endJob(plan, service, Spec);
    else if (Spec === undefined) plan.setStep(service, 'blocked');
    else if (verdicts.get(ID) === 'changed') block(plan, service);
    else undo(plan, service, Spec);
  }
  return false;
}

/** Undefined if there is none, if another service has taken its ports, or if it would open a protected route. */
function previousSpecOf({ view, members }: ReleasePlan, service: Service): ServiceSpec | undefined {
  const spec = specAfterRollback({ ...service, PreviousSpec: service.OpenRelease!.OtherSpec ?? null });
  if (spec === null || isRollbackBlocked(view, service, spec)) return undefined;
  const wanted = ingressPortKeys({ ...service, Spec: spec, Endpoint: null });
  const others = wanted.length > 0 ? [...view.list('Service')] : [];
  const isTaken = others.some(
    (one) => !members.some(({ ID }) => ID === one.ID) && ingressPortKeys(one).some((key) => wanted.includes(key)),
  );
  return isTaken ? undefined : spec;
}

/** For the service at fault its own; for the others, that one. */
function causeFor({ view }: ReleasePlan, { ID }: Service, fault: ReleaseFault): Explanation {
  const culprit = view.get('Service', fault.ServiceID);
  const reasons = fault.Reasons as Explanation['reasons'];
  if (!culprit || culprit.ID === ID) return { text: fault.Cause, reasons };
  if (isJob(culprit.Spec!.Mode)) return { text: fault.Cause, reasons: [reasons[0]] }; // the others name the job's task
  const service = culprit.Spec!.Name;
  return explained(`the failure of ${service} in the same release`, reason('same-release', { service }));
}

function swapped(service: Service, Spec: ServiceSpec): Service {
  const open = service.OpenRelease!;
  const OpenRelease = { ...open, OtherSpec: service.Spec!, OtherRegistryAuth: service.RegistryAuth };
  return { ...service, Spec, RegistryAuth: open.OtherRegistryAuth, OpenRelease };
}

function undo(plan: ReleasePlan, service: Service, Spec: ServiceSpec): void {
  const { view, now, release } = plan;
  const { RoutedID, Requests, SuspectIDs } = release.Fault!;
  const cause = causeFor(plan, service, release.Fault!);
  const back = swapped(service, Spec);
  const isCompared =
    Requests > 0 && SuspectIDs.join() === RoutedID && service.ID === RoutedID && !back.OpenRelease!.Data;
  const OpenRelease = { ...back.OpenRelease!, Step: isCompared ? ('compared' as const) : ('undone' as const) };
  const Release = service.Release && { ...service.Release, SkipsJobs: true, Message: cause.text };
  // The rules of schedules know what a rollback means for its runs.
  if (isScheduledJob(service.Spec!.Labels)) {
    const before = { ...service, PreviousSpec: Spec, PreviousRegistryAuth: back.RegistryAuth };
    plan.write({ ...updatedService({ view, now, before, given: undefined }), OpenRelease });
    return;
  }
  const UpdateStatus = isJob(Spec.Mode) ? null : rollbackInProgress(cause, now);
  plan.write({ ...back, PreviousSpec: null, PreviousSpecVersion: 0, UpdateStatus, Release, OpenRelease });
}

/** A task that runs ends by itself, and no other starts. A job that has only run again keeps its result. */
function endJob(plan: ReleasePlan, job: Service, Spec: ServiceSpec | undefined): void {
  const { IsReached, FinalFailure } = plan.progressOf(job);
  const hasNewSpec = Spec !== undefined && hasNewTaskSpec(job);
  const back = Spec ? { ...swapped(job, Spec), PreviousSpec: null } : job;
  const Release = { ...job.Release!, SkipsJobs: job.Release!.SkipsJobs || hasNewSpec || !(IsReached || FinalFailure) };
  plan.write({ ...back, Release, OpenRelease: { ...back.OpenRelease!, Step: 'undone' } });
}

/** While the release is in doubt, no job begins. */
export function holdJobs(plan: ReleasePlan): void {
  for (const service of plan.members) if (isReleaseJob(service)) plan.setStep(service, 'held');
}

/** Undoes whatever `goBack` has done to the service. */
export function goForward(plan: ReleasePlan, service: Service): void {
  const { Step, OtherSpec } = service.OpenRelease!;
  if (Step === 'held' || Step === 'blocked') plan.setStep(service, 'applied');
  if (Step === 'blocked' && OtherSpec) resumeMember(plan, plan.member(service.ID));
  if (!hasGoneBack(service) || !OtherSpec) return;
  const next = swapped(service, OtherSpec);
  plan.write({
    ...next,
    PreviousSpec: service.Spec,
    PreviousRegistryAuth: service.RegistryAuth,
    UpdateStatus: updateInProgress(new Date(plan.now).toISOString()),
    Release: service.Release && { ...service.Release, Message: '' },
    OpenRelease: { ...next.OpenRelease!, Step: 'kept' },
  });
}

export function pauseMember(plan: ReleasePlan, service: Service, fault: ReleaseFault, risk?: Explanation): void {
  if (isPaused(service.UpdateStatus) && !risk) return;
  const { text, reasons } = causeFor(plan, service, fault);
  const UpdateStatus = {
    ...updateInProgress(service.UpdateStatus?.StartedAt ?? new Date(plan.now).toISOString()),
    State: 'paused' as const,
    Message: `update paused due to ${text}${risk ? `; ${risk.text}` : ''}`,
    Reasons: [...reasons, ...(risk?.reasons ?? [])],
  };
  plan.write({ ...service, UpdateStatus, OpenRelease: { ...service.OpenRelease!, Step: 'blocked' } });
}

export function resumeMember(plan: ReleasePlan, service: Service): void {
  plan.write({ ...service, UpdateStatus: updateInProgress(new Date(plan.now).toISOString()) });
}

/** The service is no longer part of the release. Features learn only now that it has gone back. */
export function leave(plan: ReleasePlan, service: Service): void {
  const { OtherSpec } = service.OpenRelease!;
  const isBack = OtherSpec && hasGoneBack(service) && !isScheduledJob(service.Spec!.Labels);
  const undone = { ...service, Spec: OtherSpec!, PreviousSpec: service.Spec };
  const fields = isBack && fieldsAfterRollback(undone, plan.now, plan.release.Fault!.Reasons);
  plan.write({ ...service, OpenRelease: undefined, ...fields });
}

/** Why the service of a failed release has not gone back, and the way forward. */
export function whyStays(service: Service): string {
  const [name, { OtherSpec, MayHaveMigrated, Data, Step }] = [service.Spec!.Name, service.OpenRelease!];
  if (!OtherSpec)
    return `${name} has no earlier version, and stays until you run "shoal stack rollback ${stackOf(service)}"`;
  if (Step === 'kept') return `${name} stays, because its previous version does not work any more`;
  return MayHaveMigrated
    ? `${name} stays, because it may have changed the files in ${Data}`
    : `${name} stays, because its previous version would open a route or take a port that is in use`;
}

// ---------------------------------------------------------------- data

function block(plan: ReleasePlan, service: Service): void {
  const { Data: path } = service.OpenRelease!;
  const text = `it was not rolled back, because the new version has run on the data in ${path} and may have migrated it`;
  const marked = { ...service, OpenRelease: { ...service.OpenRelease!, MayHaveMigrated: true } };
  pauseMember(plan, marked, plan.release.Fault!, explained(text, reason('data-may-be-migrated', { path })));
}

const writersOf = ({ view }: ReleasePlan, service: Service): Task[] =>
  service.OpenRelease!.Data && !isJob(service.Spec!.Mode) && !hasGoneBack(service)
    ? [...view.tasksOfService(service.ID)].filter((task) => isReleaseTask(service, task) && mayHaveWritten(task))
    : [];

/** The task history may forget the tasks that have ended. */
export function noteChangedData(plan: ReleasePlan): void {
  for (const service of plan.members) {
    const open = service.OpenRelease!;
    if (
      open.OtherSpec &&
      !open.MayHaveMigrated &&
      writersOf(plan, service).some(({ Status }) => isFinal(Status?.State ?? ''))
    )
      plan.write({ ...service, OpenRelease: { ...open, MayHaveMigrated: true } });
  }
}

/** The services of the release that write where this one does, itself included. A worker may migrate the volume of a web server. */
export function sharersOf({ view, members }: ReleasePlan, service: Service): Service[] {
  const sourcesOf = ({ Spec, OpenRelease }: Service) =>
    OpenRelease?.Data && !isJob(Spec!.Mode) ? dataOfService(view, Spec!).map(({ source }) => source) : [];
  const own = sourcesOf(service);
  if (own.length === 0) return [service];
  return members.filter((one) => one.ID === service.ID || sourcesOf(one).some((source) => own.includes(source)));
}

/** Has the nodes stop the running tasks that have changed nothing, and check them again. One that has, may be in the middle of a migration, and runs on. */
function checkData(plan: ReleasePlan, service: Service): 'unchanged' | 'changed' | 'unknown' {
  if (!service.OpenRelease!.OtherSpec) return 'unchanged';
  const sharers = sharersOf(plan, service);
  const writers = sharers.flatMap((one) => writersOf(plan, one));
  const age_ms = (time: string) => Math.abs(plan.now - Date.parse(time));
  const hasChanged = ({ Status, DataCheckAt, Spec }: Task) =>
    isFinal(Status?.State ?? '') ||
    Status?.IsDataUnchanged === false ||
    (DataCheckAt && age_ms(DataCheckAt) > checks_ms + stopGracePeriod_ms(Spec));
  if (sharers.some(({ OpenRelease }) => OpenRelease!.MayHaveMigrated) || writers.some(hasChanged)) return 'changed';
  if (writers.length === 0) return 'unchanged';
  plan.setStep(plan.member(service.ID), 'held');
  const isDue = (task: Task) => isTaskReady(task) || age_ms(task.Status?.RunningAt || task.UpdatedAt) > start_ms;
  for (const task of writers.filter((one) => one.ServiceID === service.ID && !one.DataCheckAt && isDue(one)))
    plan.add(updateIfUnchanged('Task', { ...task, DataCheckAt: new Date(plan.now).toISOString() }));
  return 'unknown';
}
