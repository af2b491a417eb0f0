// The life of a release. See docs/decisions/0118-releases-are-objects.md.
//
//   rolling ──► watching ──► succeeded
//      │         │   ▲
//      ▼         ▼   │ the previous version is no better
//       comparing ───┘
//          │ it is better
//          ▼
//       reverting ──► rolled-back, or failed if a service stays
//
// A release also fails if it has no way back, and succeeds after all if its services recover. A change that overtakes it supersedes it.

import { removedJobOf } from '../../manager/reconcile/placement/dependencies.js';
import { isPaused } from '../../manager/reconcile/policy.js';
import { isInTheFuture } from '../../manager/reconcile/time.js';
import { judgeSpec } from '../../manager/status/spec-outcome.js';
import { isOneOf } from '../../model/collections.js';
import { isSuspended } from '../../model/service/downtime.js';
import { hasGoneBack, isWatched } from '../../model/service/release.js';
import { isJob } from '../../model/service/service-mode.js';
import type { Release, ReleasePhase, Service } from '../../model/types.js';
import { comparePrevious, failsAfterGoingBack, hasFailedToGoBack, hasGoneBackFully, haveLasted } from './comparison.js';
import { type Fault, findFault, isUntried, isWell, wasDisturbed, works } from './faults.js';
import {
  goBack,
  goForward,
  holdJobs,
  leave,
  noteChangedData,
  pauseMember,
  resumeMember,
  sharersOf,
  whyStays,
} from './going-back.js';
import type { ReleasePlan } from './release-plan.js';

const watch_ms = 5 * 60_000;

/** Plans the next step of the release. */
export function advanceRelease(plan: ReleasePlan): void {
  const { release, members } = plan;
  if (isOvertaken(plan)) supersede(plan);
  else if (release.IsAccepted && isOneOf(release.Phase, ['watching', 'comparing', 'failed'])) accept(plan);
  // The errors of a stack that is being stopped say nothing, and a stopped one shows nothing.
  else if (release.Phase === 'watching' && members.some(({ Stop }) => Stop)) end(plan, 'succeeded');
  else if (!members.some(isSuspended) && !isTakingOver(plan)) {
    noteChangedData(plan);
    steps[release.Phase]?.(plan);
  }
}

const steps: Partial<Record<ReleasePhase, (plan: ReleasePlan) => void>> = {
  rolling: roll,
  watching: watch,
  comparing: compare,
  reverting: revert,
  failed: recover,
};

/** Until every service has shown that it works. */
function roll(plan: ReleasePlan): void {
  for (const service of plan.members) if (wasDisturbed(plan, service)) resumeMember(plan, service);
  const fault = findFault(plan);
  if (fault) doubt(plan, fault);
  else if (!plan.members.every((service) => works(plan, service)) || !hasSwitchedRoutes(plan)) return;
  else if (!plan.members.some(isWatched)) end(plan, 'succeeded');
  else plan.enter('watching', { WatchedUntil: new Date(plan.now + watch_ms).toISOString() });
}

/** Whoever learns the outcome and visits the site must get the version that the outcome names. */
const hasSwitchedRoutes = (plan: ReleasePlan): boolean =>
  !plan.members.some((service) => plan.seen.reachesReplacedTask(plan.slotsOf(service)));

/** A failure that both versions have is tried once. The next one counts when that one is over. */
function watch(plan: ReleasePlan): void {
  const { release, members, now } = plan;
  const fault = release.Fault ? undefined : findFault(plan);
  const until = Date.parse(release.WatchedUntil);
  const isOver = now >= until || isInTheFuture(until - watch_ms, now) || members.length === 0;
  if (fault) doubt(plan, fault);
  else if (isOver && !members.some(isUntried)) end(plan, 'succeeded');
  else if (release.Fault && isWell(plan)) {
    for (const service of members) plan.setStep(service, 'applied');
    plan.enter('watching', { Fault: undefined, Remark: '' });
  }
}

/** The release looks bad. */
function doubt(plan: ReleasePlan, { stays, ...Fault }: Fault): void {
  const suspects = plan.suspects(Fault);
  const canGoBack = plan.members.some(({ OpenRelease }) => OpenRelease!.OtherSpec || OpenRelease!.Step === 'undone');
  if (canGoBack && !stays) {
    holdJobs(plan);
    const SuspectIDs = suspects.flatMap((service) => sharersOf(plan, service).map(({ ID }) => ID));
    plan.enter('comparing', { Fault: { ...Fault, SuspectIDs: [...new Set(SuspectIDs)] } });
    return;
  }
  for (const service of suspects)
    if (service.OpenRelease!.OtherSpec && service.Spec!.UpdateConfig?.FailureAction !== 'continue')
      pauseMember(plan, service, Fault);
  plan.enter('failed', { Fault });
}

/** The suspects go back first. Only if that helps is the release to blame. */
function compare(plan: ReleasePlan): void {
  const { release } = plan;
  const suspects = plan.suspects(release.Fault!);
  if (!goBack(plan, suspects)) return;
  const tried = suspects.filter(hasGoneBack);
  const verdict = tried.length > 0 ? comparePrevious(plan, tried) : 'better';
  // What has worked is not given up on suspicion.
  if (tried.length === 0 && suspects.length > 0 && release.WatchedUntil) fail(plan, suspects);
  else if (verdict === 'better') plan.enter('reverting');
  else if (verdict === 'no better') keep(plan, tried);
}

function keep(plan: ReleasePlan, tried: readonly Service[]): void {
  const hasWorked = plan.release.WatchedUntil !== '';
  for (const service of plan.members) goForward(plan, service);
  if (!hasWorked) for (const { ID } of tried) pauseMember(plan, plan.member(ID), plan.release.Fault!);
  plan.enter(hasWorked ? 'watching' : 'failed', {
    Remark: 'The previous version does no better, so the release stays',
  });
}

/** All services go back. One whose previous version does not work goes forward again. */
function revert(plan: ReleasePlan): void {
  for (const service of plan.members) if (service.OpenRelease!.Step === 'compared') plan.setStep(service, 'undone');
  if (plan.hasChanges || !goBack(plan, plan.members)) return;
  const undone = plan.members.filter((service) => hasGoneBack(service) && !isJob(service.Spec!.Mode));
  for (const service of undone)
    if (hasFailedToGoBack(plan, service) || failsAfterGoingBack(plan, service)) goForward(plan, service);
  if (plan.hasChanges || !undone.every((service) => hasGoneBackFully(plan, service))) return;
  if (!haveLasted(plan, undone) || !hasSwitchedRoutes(plan)) return;
  const staying = plan.members.filter((service) => !hasGoneBack(service));
  if (staying.length === 0) end(plan, 'rolled-back');
  else {
    // The jobs that it has ended remain its own: its new services must not start without them.
    for (const service of undone) leave(plan, service);
    fail(plan, staying);
  }
}

function fail(plan: ReleasePlan, staying: readonly Service[]): void {
  for (const service of plan.members) if (service.OpenRelease!.Step === 'held') plan.setStep(service, 'applied');
  plan.enter('failed', { Remark: staying.map(whyStays).join('. ') });
}

function recover(plan: ReleasePlan): void {
  const { view, now, members } = plan;
  if (members.length === 0 || plan.leavers.length > 0 || members.some(hasGoneBack)) return;
  const hasRecovered = (service: Service) =>
    works(plan, service, { isPatient: true }) &&
    (!isWatched(service) || judgeSpec({ view, service, now_ms: now }).state === 'succeeded');
  const outlive_ms = 2 * (plan.release.Fault?.CrashMilliseconds ?? 0);
  if (members.every(hasRecovered) && plan.seen.lasts('recovered', outlive_ms)) end(plan, 'succeeded');
}

/** The owner's word stands for all evidence. What has gone back for good stays so. */
function accept(plan: ReleasePlan): void {
  const isPartlyBack = plan.release.Phase === 'failed' && (plan.leavers.length > 0 || plan.members.some(hasGoneBack));
  for (const service of plan.members) {
    if (!isPartlyBack) goForward(plan, service);
    if (isPaused(plan.member(service.ID).UpdateStatus)) resumeMember(plan, plan.member(service.ID));
  }
  if (isPartlyBack) {
    for (const service of plan.members) leave(plan, service);
    plan.enter('failed', { IsAccepted: false });
  } else end(plan, 'succeeded');
}

/** Only a deployment, which says what all services are to be, or a change of a suspect ends a comparison. The removal of a job is a fault. */
function isOvertaken({ view, release, leavers, members }: ReleasePlan): boolean {
  if (release.Phase === 'rolling') return leavers.length > 0 && !members.some((one) => removedJobOf(view, one));
  if (release.Phase !== 'comparing') return false;
  const hasAllSuspects = release.Fault!.SuspectIDs.every((id) => members.some(({ ID }) => ID === id));
  return !hasAllSuspects || leavers.some((one) => view.get('Deployment', one?.OpenRelease?.ID ?? ''));
}

/** The release that has overtaken this one takes over its other services, so that they still go back together. */
function supersede(plan: ReleasePlan): void {
  const ID = plan.leavers.find((service) => service?.OpenRelease)?.OpenRelease?.ID;
  for (const service of plan.members) {
    const OpenRelease = { ...service.OpenRelease!, ID: ID!, Step: 'applied' as const };
    if (ID && OpenRelease.OtherSpec && !hasGoneBack(service)) plan.write({ ...service, OpenRelease });
    else leave(plan, service);
  }
  plan.enter('superseded');
}

/** Whether another release has yet to hand over its services. */
function isTakingOver({ view, release, members }: ReleasePlan): boolean {
  const mayHandOver = ({ Phase }: Release) => isOneOf(Phase, ['rolling', 'comparing']);
  const hadMember = ({ ID, ServiceIDs }: Release) =>
    ID !== release.ID && members.some((one) => ServiceIDs.includes(one.ID));
  return mayHandOver(release) && [...view.list('Release')].some((other) => mayHandOver(other) && hadMember(other));
}

function end(plan: ReleasePlan, phase: 'succeeded' | 'rolled-back'): void {
  for (const service of plan.members) leave(plan, service);
  const WatchedUntil = new Date(plan.now).toISOString();
  plan.enter(phase, phase === 'succeeded' ? { WatchedUntil, Fault: undefined, Remark: '' } : {});
}
