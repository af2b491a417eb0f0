// What speaks for a release, and what makes it look bad.

import { removedJobOf } from '../../manager/reconcile/placement/dependencies.js';
import { isPaused, isUpdating, restartPolicyOf } from '../../manager/reconcile/policy.js';
import { isRouted } from '../../manager/reconcile/routed-ports.js';
import { failedFrontendProbeOf } from '../../manager/reconcile/updates/frontend-probes.js';
import { hasUntriedUpdate } from '../../manager/reconcile/updates/own-changes.js';
import { stackServicesOf } from '../../manager/reconcile/updates/stack-services.js';
import { writableDataOf } from '../../manager/services/release-strategy.js';
import { isTaskWanted, type ServiceSlots, stateTimeOf } from '../../manager/status/service-slots.js';
import { culpritOf } from '../../manager/status/spec-outcome.js';
import { explainFailure } from '../../manager/status/task-failures.js';
import { isOneOf } from '../../model/collections.js';
import { complete } from '../../model/encoding/codec.js';
import { type Explanation, explained, hasReason, reason, taskFailure } from '../../model/reasons/reasons.js';
import { openCanariesOf } from '../../model/service/canary-status.js';
import { dependenciesOf } from '../../model/service/depends-on.js';
import { repointedHttpPorts } from '../../model/service/http-backends.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import {
  hasEvidence,
  hasGoneBack,
  hasNewTaskSpec,
  isReleaseTask,
  isWatched,
  runsToEnd,
} from '../../model/service/release.js';
import { scheduleOf } from '../../model/service/schedule.js';
import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import { failures_max, monitorPeriod_ms, unknownReason } from '../../model/status/rollout.js';
import { explainProbe, mayBeStarting } from '../../model/task/probe.js';
import type { ReleaseFault, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { backendsAmong, requestsJudgedBy } from './frontends.js';
import type { ReleasePlan } from './release-plan.js';
import { whyUnplaced } from './unplaced-tasks.js';

/** Time for other tasks to free their resources, and for a restarted node to return. */
export const placement_ms = 25_000;
/** Crashes within this time may have one cause: it hits all replicas, and also their first restarts. */
const incident_ms = 20_000;
/** Clients reconnect to a restarted server within this time. */
const reconnect_ms = 10_000;
/** A frontend may take longer. */
const probeErrors_ms_max = 30_000;
/** For which a failed update waits for a database that is down. */
const disturbance_ms_max = 5 * 60_000;

/** `stays`: the release fails without going back. */
export type Fault = ReleaseFault & { stays: boolean };

/** Neither a scheduled job does, nor one that has never completed and only runs again beside the services that change. */
function counts({ members }: ReleasePlan, service: Service): boolean {
  const isRepeat = (one: Service) => isJob(one.Spec!.Mode) && !hasNewTaskSpec(one) && !one.JobRuns.at(-1)?.IsComplete;
  return !scheduleOf(service) && (!isRepeat(service) || members.every(isRepeat));
}

/** An idle service shows nothing before a request has woken it, and one that is being put back has yet to start. */
export const isUntried = (service: Service): boolean =>
  isUpdating(service.UpdateStatus)
    ? service.ScaleStatus !== null || service.OpenRelease!.Step === 'kept'
    : service.ScaleStatus !== null && hasUntriedUpdate(service);

/** Whether all tasks have the service's spec, and have shown that they work. `isPatient`: also if its update has been paused. */
export function works(plan: ReleasePlan, service: Service, { isPatient = false } = {}): boolean {
  if (!counts(plan, service)) return true;
  if (isUpdating(service.UpdateStatus) || (isPaused(service.UpdateStatus) && !isPatient)) return false;
  const slots = plan.slotsOf(service);
  const { IsReached, Outdated, Waiting } = plan.progressOf(service);
  // A node that is away runs its part of a global job later.
  if (isJob(service.Spec!.Mode))
    return IsReached || (Waiting?.For === 'own-node' && plan.seen.lasts(`node ${service.ID}`, placement_ms));
  const running = slots.tasks.filter((task) => isTaskWanted(task) && task.Status?.State === 'running');
  return IsReached && (!Outdated || service.UpdateStatus !== null) && running.every((task) => hasProved(slots, task));
}

function hasProved(slots: ServiceSlots, task: Task): boolean {
  const { service } = slots;
  const period_ms = monitorPeriod_ms(service);
  if (repointedHttpPorts(service, task).length > 0) return !slots.isWithin(service.UpdatedAt, period_ms);
  return hasEvidence(service, task) || !slots.isWithin(task.Status!.RunningAt, period_ms);
}

export function findFault(plan: ReleasePlan): Fault | undefined {
  const isRolling = plan.release.Phase === 'rolling';
  const judged = plan.members.filter((one) => counts(plan, one));
  // A job first: the services that wait for it fail with it.
  for (const job of isRolling ? withAwaitedJobs(plan.view, judged).filter(({ Spec }) => isJob(Spec!.Mode)) : []) {
    const fault = failedStart(plan, job) ?? failedPlacement(plan, job);
    if (fault) return fault;
  }
  for (const service of judged.filter(({ Spec }) => !isJob(Spec!.Mode))) {
    const startFault = () =>
      isRolling
        ? (lostJob(plan, service) ??
          failedStart(plan, service) ??
          failedPlacement(plan, service) ??
          failedProbe(plan, service))
        : undefined;
    const fault = failedUpdate(plan, service) ?? startFault() ?? crashes(plan, service);
    if (fault) return fault;
  }
  return failedRequests(plan);
}

/** Whether nothing has failed for a while. */
export function isWell(plan: ReleasePlan): boolean {
  const hasCrashed = (one: Service) => crashesOf(plan.slotsOf(one), plan.now - incident_ms).length > 0;
  const fails = requestsJudgedBy(plan).some(({ routed }) => plan.seen.requestsOf(plan, routed).isFailingNow(plan.now));
  const isUp = !fails && plan.members.every((one) => works(plan, one) && !hasCrashed(one));
  return isUp && plan.seen.lasts('well', incident_ms);
}

/** The suspects are the service, and the servers of the release that it may use. */
function faultOf(plan: ReleasePlan, service: Service, cause: Explanation, more: Partial<Fault> = {}): Fault {
  const { ID, Spec, OpenRelease, FollowedImage } = service;
  const isMember = OpenRelease?.ID === plan.release.ID;
  const SuspectIDs = isJob(Spec!.Mode)
    ? []
    : [...(isMember ? [service] : []), ...backendsAmong(plan, service)].map((one) => one.ID);
  const asksToStay = isOneOf(Spec!.UpdateConfig?.FailureAction, ['pause', 'continue']) && !FollowedImage?.IsOnTrial;
  const fields = { ServiceID: ID, Cause: cause.text, Reasons: cause.reasons, Message: `${Spec!.Name}: ${cause.text}` };
  return {
    ...complete('ReleaseFault', { ...fields, SuspectIDs }),
    stays: isMember && asksToStay && !hasGoneBack(service),
    ...more,
  };
}

/** The rolling update has paused, or has rolled back because the service asks for that. */
function failedUpdate(plan: ReleasePlan, service: Service): Fault | undefined {
  const { UpdateStatus: update, ID } = service;
  if (!hasGoneBack(service) && (update?.State !== 'paused' || hasReason(update, 'by-user'))) return undefined;
  const mayWait = plan.now - Date.parse(plan.release.CreatedAt) < disturbance_ms_max && !hasGoneBack(service);
  if (mayWait && plan.release.Phase === 'rolling' && Date.parse(update!.StartedAt) < disturbedUntil(plan))
    return undefined;
  const text = service.Release?.Message || (update?.Message ?? '').replace(/^.*? due to /, '');
  const cause = { text, reasons: (update?.Reasons ?? []) as Explanation['reasons'] };
  const Message = hasReason(update, 'task-failed') && culpritOf({ view: plan.view, service, now_ms: plan.now });
  return faultOf(plan, service, cause, {
    ...(Message && { Message }),
    RoutedID: hasReason(update, 'probe-failed') ? ID : '',
  });
}

/** Whether its update has paused while a database of the stack was away, which is back. */
export function wasDisturbed(plan: ReleasePlan, { UpdateStatus: update }: Service): boolean {
  if (update?.State !== 'paused' || hasReason(update, 'by-user')) return false;
  const until = disturbedUntil(plan);
  return Date.parse(update.StartedAt) < until && until < plan.now;
}

/** Until when a service of the stack that has data, and is no part of the release, was away. That would have hit any release. */
function disturbedUntil(plan: ReleasePlan): number {
  const { view, now, members, release } = plan;
  const others = members[0] && stackOf(members[0]) ? stackServicesOf(view, members[0]) : [];
  const times = others
    .filter((one) => one.OpenRelease?.ID !== release.ID && !runsToEnd(one) && writableDataOf(view, one.Spec!))
    .map((one) => plan.slotsOf(one))
    .filter(
      (slots) => slots.tasks.some(isTaskWanted) || !slots.tasks.some(({ Status }) => Status?.State === 'complete'),
    )
    .map((slots) => {
      const readyAt = slots.ready().map(({ Status }) => Date.parse(Status!.ReadyAt ?? Status!.RunningAt));
      return Math.min(now, ...readyAt) + reconnect_ms;
    });
  return Math.max(0, ...times);
}

/** A task that is not restarted, or keeps failing. */
function failedStart(plan: ReleasePlan, service: Service): Fault | undefined {
  const [slots, name] = [plan.slotsOf(service), service.Spec!.Name];
  const { FinalFailure, Failures } = plan.progressOf(service);
  const keepsFailing =
    restartPolicyOf(service).maxAttempts === 0 &&
    Failures.some(({ At }) => At >= plan.release.PhaseAt) &&
    slots.all.some(
      (slot) =>
        !slots.isComplete(slot) &&
        slots.recentFailures(slot).length >= failures_max &&
        slots.hasPresentSpec(slot[0]) &&
        !isUpdating(service.UpdateStatus) &&
        !slots.isRunning(slot),
    );
  if (!FinalFailure && !keepsFailing) return undefined;
  // Its readers may have no right to the errors of another stack.
  const isOwn = stackOf(service) === plan.release.Stack;
  const error = isOwn
    ? (FinalFailure?.Message ?? (Failures[0]?.Err || (Failures[0]?.TaskID ? 'it keeps failing' : unknownReason)))
    : 'it has failed';
  const task = isOwn ? (FinalFailure?.Task?.ID ?? Failures[0]?.TaskID) : undefined;
  const reasons = task ? [reason('task-failed', { task })] : [];
  const cause = isJob(service.Spec!.Mode)
    ? explained(
        `the failure of job ${name}${isOwn ? `: ${error}` : ''}`,
        reason('release-job-failed', { service: name }),
        ...reasons,
      )
    : explained(error, reasons[0] ?? reason('task-failed', { task: '' }));
  const failed = FinalFailure ? undefined : plan.view.get('Task', task ?? '');
  const Message = failed ? `${slots.nameOf(failed)} ${explainFailure(failed).Message}` : `${name}: ${error}`;
  return faultOf(plan, service, cause, { Message });
}

function failedPlacement(plan: ReleasePlan, service: Service): Fault | undefined {
  const [slots, name, unplaced] = [plan.slotsOf(service), service.Spec!.Name, whyUnplaced(plan, service)];
  if (unplaced === undefined || !plan.seen.lasts(`node ${service.ID}`, placement_ms)) return undefined;
  // Once one of its tasks has a node, the cluster is short of room, and the release is not at fault.
  const stays =
    !isJob(service.Spec!.Mode) && slots.tasks.some((task) => task.NodeID !== '' && slots.hasPresentSpec(task));
  const cause = explained(`a task that no node can run: ${unplaced}`, reason('release-unplaced', {}));
  const fault = faultOf(plan, service, cause, { SuspectIDs: [], Message: `No node can run ${name}: ${unplaced}` });
  return { ...fault, stays: stays || fault.stays };
}

function lostJob(plan: ReleasePlan, service: Service): Fault | undefined {
  const job = removedJobOf(plan.view, service);
  if (job === undefined) return undefined;
  const cause = explained(`the removal of job ${job}`, reason('release-job-failed', { service: job }));
  const Message = `the job ${job} was removed before it had completed. To run it, deploy the stack again`;
  return faultOf(plan, service, cause, { Message, SuspectIDs: [] });
}

/** Adds the jobs that their tasks wait for, also through other jobs. */
function withAwaitedJobs(view: View, services: readonly Service[]): Service[] {
  const found = new Set(services);
  for (const { ID, Spec } of found) {
    const waits = [...view.tasksOfService(ID)].some(
      (task) => isTaskWanted(task) && hasReason(task.Status, 'dependency'),
    );
    for (const { service: name } of waits ? dependenciesOf(Spec!.Labels) : []) {
      const other = view.byName('Service', name);
      if (other && isJob(other.Spec!.Mode) && !scheduleOf(other)) found.add(other);
    }
  }
  return [...found];
}

/** A server without a route is probed through the service in front of it. */
function failedProbe(plan: ReleasePlan, service: Service): Fault | undefined {
  const { task, result } = failedFrontendProbeOf(plan.view, service) ?? {};
  if (!task || !result || plan.now < disturbedUntil(plan)) return undefined;
  const limit_ms = mayBeStarting(result.Result) ? listenLabels.timeout.read(service.Spec!.Labels) : probeErrors_ms_max;
  if (!plan.seen.lasts(`probe ${service.ID}`, limit_ms)) return undefined;
  const { text, reasons } = explainProbe(task, result);
  const cause = { text: `errors of the service in front of it: ${task.ServiceName} ${text}`, reasons };
  return faultOf(plan, service, cause, { RoutedID: task.ServiceID });
}

/** One crash is no verdict, and neither is one incident, unless it leaves a replica down for good. */
function crashes(plan: ReleasePlan, service: Service): Fault | undefined {
  const { release } = plan;
  if (!hasNewTaskSpec(service) || !isWatched(service) || openCanariesOf(service)) return undefined;
  // The first tasks of a new service may have to wait for others.
  if (release.Phase === 'rolling' && !service.OpenRelease!.OtherSpec) return undefined;
  const slots = plan.slotsOf(service);
  const recent = crashesOf(slots, Date.parse(release.PhaseAt));
  const all = recent.length > 0 ? recent.filter(({ at_ms }) => at_ms > disturbedUntil(plan)) : [];
  const [first, last] = [all[0], all.at(-1)];
  if (!first || !last) return undefined;
  const isDown = slots.all.some((slot) => slot[0] === last.task && (slots.isAbandoned(slot) || slots.isComplete(slot)));
  if (last.at_ms - first.at_ms <= incident_ms && !(isDown && !isTaskWanted(last.task!))) return undefined;
  const ratio = new Set(all.map(({ slot }) => slot)).size / slots.desiredCount();
  if (Math.min(1, ratio) <= (service.Spec!.UpdateConfig?.MaxFailureRatio ?? 0)) return undefined;
  const cause = last.task
    ? taskFailure(last.task, `a crash of task ${last.task.ID}`)
    : explained('crashes', reason('task-failed', { task: '' }));
  const CrashMilliseconds = last.at_ms - (all.findLast((one) => one.slot === last.slot && one !== last) ?? last).at_ms;
  const Message = last.task && `${slots.nameOf(last.task)} ${explainFailure(last.task).Message}`;
  return faultOf(plan, service, cause, { CrashMilliseconds, ...(Message && { Message }) });
}

/** Of the tasks with the service's present spec, the oldest first. `task` is undefined if only its successor remembers it. */
export function crashesOf(slots: ServiceSlots, since_ms: number) {
  const found = slots.all.flatMap((slot) => {
    const own = slot.filter((task) => isReleaseTask(slots.service, task) && slots.hasPresentSpec(task));
    const known = slot.map(stateTimeOf);
    const forgotten = (own[0]?.Failures ?? []).filter(({ At }) => !known.includes(At));
    return [
      ...own.filter((task) => hasCrashed(slots, task)).map((task) => ({ time: stateTimeOf(task), task })),
      ...forgotten.map(({ At }) => ({ time: At, task: undefined })),
    ].map(({ time, task }) => ({ at_ms: Date.parse(time), task, slot: slots.keyOf(slot[0]) }));
  });
  return found.filter(({ at_ms }) => at_ms >= since_ms).sort((a, b) => a.at_ms - b.at_ms);
}

/** A worker may exit with 0 by design. What a node could not start, or somebody has stopped, says nothing about the program. */
function hasCrashed({ view, service }: ServiceSlots, { Status }: Task): boolean {
  if (Status?.State === 'complete') return Boolean(service.Spec!.EndpointSpec?.Ports.length) || isRouted(view, service);
  if (Status?.State !== 'failed' || hasReason(Status, 'outside-change', 'interrupted')) return false;
  return Status.RunningAt !== '' || hasReason(Status, 'exited', 'unhealthy', 'http-check-failed');
}

function failedRequests(plan: ReleasePlan): Fault | undefined {
  for (const { routed, suspects } of requestsJudgedBy(plan)) {
    const samples = plan.seen.requestsOf(plan, routed);
    if (!samples.judge()) continue;
    samples.forgetUntil(disturbedUntil(plan));
    const { Requests, FailedRequests } = samples.judge() ?? {};
    if (Requests === undefined) continue;
    const old = samples.baseline;
    const before = old.Requests > 0 ? `, compared with ${old.FailedRequests} of ${old.Requests} before the update` : '';
    const text = `a high error rate: ${FailedRequests} of ${Requests} requests failed${before}`;
    const more = { RoutedID: routed.ID, Requests, FailedRequests, SuspectIDs: suspects.map(({ ID }) => ID) };
    return faultOf(plan, suspects[0]!, explained(text, reason('release-requests-failed', {})), more);
  }
  return undefined;
}
