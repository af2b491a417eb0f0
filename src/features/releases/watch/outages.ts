import { isRouted } from '../../../manager/reconcile/routed-ports.js';
import { writableDataOf } from '../../../manager/services/release-strategy.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { isNodeUp, isTaskWanted, ServiceSlots, stateTimeOf } from '../../../manager/status/service-slots.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { runSameBuild } from '../../../model/service/release.js';
import { scheduleOf } from '../../../model/service/schedule.js';
import { isJob } from '../../../model/service/service-mode.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { expectedPortsOf, isTaskReady } from '../../../model/task/readiness.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import type { Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

/** A server refuses its clients before its task has ended. */
const shutdown_ms = 15_000;
/** Clients reconnect within this time. */
const recovery_ms = 5_000;
/** A lost node is marked as down sooner. One that is silent for longer runs, and only cannot be polled. */
const silence_ms_max = 45_000;
/** Every node is silent at the start of a measurement. */
const silence_ms_min = 7_000;
/** An outage that began this long before a release shows in the baseline. */
const earlier_ms = 60_000;
/** So many exits are a crash loop, which must not excuse the releases of all its neighbours. */
const loopExits_min = 3;

export interface Period {
  from_ms: number;
  to_ms: number;
}

/** Finds the times at which a server that a release may rely on, such as its database, was away. They would have hit any release. */
export class Outages {
  readonly #releasedAt_ms: number;
  /** By node. */
  #silentSince_ms = new Map<string, number>();
  #measuredSince_ms: number | undefined;
  /** The latest outage of a server outside the cluster. */
  #external: Period | undefined;

  constructor(releasedAt_ms: number) {
    this.#releasedAt_ms = releasedAt_ms;
  }

  noteSilence(nodeIDs: readonly string[], now_ms: number): void {
    this.#measuredSince_ms ??= now_ms;
    const silent = now_ms - this.#measuredSince_ms > silence_ms_min ? nodeIDs : [];
    this.#silentSince_ms = new Map(silent.map((id) => [id, this.#silentSince_ms.get(id) ?? now_ms]));
  }

  noteExternalOutage(now_ms: number): void {
    const [from_ms, last] = [now_ms - shutdown_ms, this.#external];
    this.#external = { from_ms: last && last.to_ms >= from_ms ? last.from_ms : from_ms, to_ms: now_ms };
  }

  /** Whether the node is down, or may be about to be marked as down. */
  isLost(view: View, nodeID: string, now_ms: number): boolean {
    return !isNodeUp(view, nodeID) || now_ms - (this.#silentSince_ms.get(nodeID) ?? -Infinity) < silence_ms_max;
  }

  find({ view, service, now_ms }: JudgedService): Period[] {
    return [...view.list('Service')]
      .filter((other) => mayRelyOn(view, service, other))
      .flatMap((other) => this.#outagesOf(new ServiceSlots({ view, service: other, now_ms })))
      .concat(this.#external ?? []);
  }

  #outagesOf({ view, service, now_ms, all }: ServiceSlots): Period[] {
    const untilNow = (time: string) => {
      const from_ms = Date.parse(time) - shutdown_ms;
      return from_ms > this.#releasedAt_ms - earlier_ms ? [{ from_ms, to_ms: now_ms }] : [];
    };
    if (all.length === 0) return service.ScaleStatus ? [] : untilNow(service.UpdatedAt);
    return all.flatMap((slot) => {
      const starts = slot.filter((task) => task.ReplacesTaskID !== '' || task.Slot === 1).map(outageUntilReady);
      const serving = slot.find((task) => isTaskWanted(task) && isTaskReady(task));
      if (serving === undefined)
        return [...starts, ...untilNow(isTaskWanted(slot[0]) ? slot[0].CreatedAt : slot[0].UpdatedAt)];
      const isLost = this.isLost(view, serving.NodeID, now_ms);
      return isLost ? [...starts, { from_ms: now_ms - silence_ms_max, to_ms: now_ms }] : starts;
    });
  }
}

function outageUntilReady(task: Task): Period {
  const readyAt = task.Status?.ReadyAt || task.Status?.RunningAt || stateTimeOf(task);
  return { from_ms: Date.parse(task.CreatedAt) - shutdown_ms, to_ms: Date.parse(readyAt) + recovery_ms };
}

/** Few files declare all dependencies, so every server that the service can reach counts, except for the sites of other stacks. */
function mayRelyOn(view: View, service: Service, other: Service): boolean {
  const [spec, theirs] = [service.Spec!, other.Spec!];
  if (other.ID === service.ID || isJob(theirs.Mode) || scheduleOf(other)) return false;
  if (dependenciesOf(spec.Labels).some((one) => one.service === theirs.Name)) return true;
  if (dependenciesOf(theirs.Labels).some((one) => one.service === spec.Name)) return false;
  if (runSameBuild(service, other)) return false; // it is part of the release
  const isOfStack = stackOf(other) === stackOf(service);
  const isSite = isRouted(view, other);
  if (!isOfStack && (isSite || !canReach(service, other))) return false;
  const tasks = [...view.tasksOfService(other.ID)];
  const hasData = writableDataOf(view, theirs) !== '';
  if (tasks.filter(hasExited).length >= loopExits_min && !(isOfStack && hasData)) return false;
  if (!tasks.some(({ Status }) => Status?.Listening)) return hasData || (isOfStack && tasks.length === 0);
  return tasks.some((task) => task.Status?.Listening?.Ports.length || expectedPortsOf(task).length > 0);
}

export function canReach({ Spec }: Service, { Spec: theirs }: Service): boolean {
  const networks = ['host', ...networkAttachmentsOf(Spec).map(({ Target }) => Target)];
  const isPublished = Boolean(theirs!.EndpointSpec?.Ports.length);
  return isPublished || networkAttachmentsOf(theirs).some(({ Target }) => networks.includes(Target));
}
