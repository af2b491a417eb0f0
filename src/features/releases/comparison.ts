// Going back must prove itself too.

import { isPaused, isUpdating } from '../../manager/reconcile/policy.js';
import { isRouted } from '../../manager/reconcile/routed-ports.js';
import { failedProbeOf } from '../../manager/reconcile/updates/frontend-probes.js';
import { isTaskWanted } from '../../manager/status/service-slots.js';
import { hasTaskFailed } from '../../model/status/rollout.js';
import type { ReleaseFault, Service, Task } from '../../model/types.js';
import { failMoreOften } from '../canaries/failure-rates.js';
import { crashesOf, placement_ms } from './faults.js';
import type { ReleasePlan } from './release-plan.js';

/** The previous version must outlive the release's tasks by this much, but need not run longer than the limit. */
const survival_ms = { more: 5_000, most: 120_000 };
/** A frontend gets a good response within this time. */
const probe_ms = 15_000;
/** A quiet site gets a few requests within this time. */
const requests_ms_max = 60_000;

/** Failed requests lead to a verdict within this time. */
const trial_ms = 25_000;

type Verdict = 'better' | 'no better';

/** How the previous version of the services does where the release has failed. Undefined while that is not known. */
export function comparePrevious(plan: ReleasePlan, tried: readonly Service[]): Verdict | undefined {
  const fault = plan.release.Fault!;
  if (tried.some((service) => hasFailedToGoBack(plan, service) || (!runs(plan, service) && findsNoNode(plan, service))))
    return 'no better';
  if (!tried.every((service) => serves(plan, service))) return undefined;
  const routed = plan.view.get('Service', fault.RoutedID);
  if (routed && fault.Requests > 0) return compareRequests(plan, routed, fault);
  if (routed && failedProbeOf(plan.view, routed)) return plan.seen.lasts('probe', probe_ms) ? 'no better' : undefined;
  const needed_ms = fault.CrashMilliseconds && Math.min(fault.CrashMilliseconds + survival_ms.more, survival_ms.most);
  return plan.seen.lasts('serving', needed_ms) ? 'better' : undefined;
}

/** A rollback that the service itself has asked for has no way forward. */
export function hasFailedToGoBack(plan: ReleasePlan, service: Service): boolean {
  if (!service.OpenRelease!.OtherSpec) return false;
  const slots = plan.slotsOf(service);
  const crashed = crashesOf(slots, 0).flatMap(({ task }) => task ?? []);
  const unstarted = slots.tasks.filter((task) => hasTaskFailed(task) && !task.Status?.RunningAt);
  return (
    isPaused(service.UpdateStatus) ||
    [...crashed, ...unstarted].some((task) => task.SpecVersion === service.SpecVersion)
  );
}

const isUncompared = ({ release }: ReleasePlan, { ID }: Service) => !release.Fault!.SuspectIDs.includes(ID);

/** Whether the previous version of a site that was no suspect fails the requests that it served before. */
export const failsAfterGoingBack = (plan: ReleasePlan, service: Service): boolean =>
  isUncompared(plan, service) &&
  Boolean(service.OpenRelease!.OtherSpec) &&
  isRouted(plan.view, service) &&
  plan.seen.requestsOf(plan, service).judge() !== undefined;

/** Whether the tasks that were started for services that were no suspects have had time to fail. */
export function haveLasted(plan: ReleasePlan, undone: readonly Service[]): boolean {
  const isNew = (task: Task) => isTaskWanted(task) && task.CreatedAt >= plan.release.PhaseAt;
  const restarted = undone.filter((service) => isUncompared(plan, service) && plan.slotsOf(service).tasks.some(isNew));
  return restarted.length === 0 || plan.seen.lasts('back', trial_ms);
}

/** Or as far as the cluster has room. */
export const hasGoneBackFully = (plan: ReleasePlan, service: Service): boolean =>
  !isUpdating(service.UpdateStatus) || findsNoNode(plan, service);

const findsNoNode = (plan: ReleasePlan, service: Service): boolean =>
  plan.progressOf(service).Waiting?.For === 'node' && plan.seen.lasts(`node ${service.ID}`, placement_ms);

const serves = (plan: ReleasePlan, service: Service): boolean =>
  runs(plan, service) && (service.OpenRelease!.Step === 'compared' || hasGoneBackFully(plan, service));

/** Whether a task with its present spec is ready, or none is needed. */
function runs(plan: ReleasePlan, service: Service): boolean {
  const slots = plan.slotsOf(service);
  return slots.ready().some((task) => slots.hasPresentSpec(task)) || plan.progressOf(service).IsReached;
}

/** With the tasks of the release that still serve, or else with the requests that it has failed. */
function compareRequests(plan: ReleasePlan, routed: Service, fault: ReleaseFault): Verdict | undefined {
  const slots = plan.slotsOf(routed);
  const { beside = [], back = [] } = Object.groupBy(slots.ready(), (task) =>
    slots.hasPresentSpec(task) ? 'back' : 'beside',
  );
  const counts = plan.seen.countSideBySide(routed, beside, back);
  const previous = { Requests: counts.OtherRequests, FailedRequests: counts.OtherFailedRequests };
  if (plan.seen.requestsOf(plan, routed).exceedsBaseline(previous, 'early')) return 'no better';
  const { Requests, FailedRequests } = beside.length > 0 ? counts : fault;
  const isBetter = (when: 'early' | 'final') =>
    previous.Requests > 0 && failMoreOften({ ...counts, Requests, FailedRequests }, 0, when);
  if (isBetter('early')) return 'better';
  if (!plan.seen.lasts('requests', requests_ms_max)) return undefined;
  return isBetter('final') ? 'better' : 'no better';
}
