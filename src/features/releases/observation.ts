import type { ControllerInputs } from '../../manager/controllers/controller.js';
import { isNodeUp, runsOnLiveNode, type ServiceSlots } from '../../manager/status/service-slots.js';
import { canaryPolicyOf } from '../../model/service/canary-policy.js';
import { isReleaseTask } from '../../model/service/release.js';
import { mustDrain } from '../../model/task/draining.js';
import { slotKey } from '../../model/task/task-names.js';
import type { Release, RequestBaseline, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { CanaryCounts } from '../canaries/failure-rates.js';
import { RequestTally } from '../canaries/request-tally.js';
import { RequestSamples, sample_ms } from './request-samples.js';

/** Unlike canaries, the two releases are measured at different times, with different visitors. */
const tolerance_min = 0.05;
/** Nodes have been polled within this time. Later figures of a frontend include the requests of the release. */
const firstFigures_ms = 7_000;

/** What is needed of the ReleasePlan, which itself imports this file. */
interface ObservedPlan {
  view: View;
  now: number;
  release: Release;
  slotsOf(service: Service): ServiceSlots;
  change(fields: Partial<Release>): void;
}

/** What this leader has seen of one phase of a release. The next leader has the stored baselines, and collects its own evidence. */
export class Observation {
  /** Whether this step waits for nodes to apply routes, which no change of the store announces. */
  awaitsRoutes = false;
  #now_ms = 0;
  /** By condition: since when it has held at every step, and at this one so far. */
  #held = new Map<string, number>();
  #holding = new Map<string, number>();
  readonly #samples = new Map<string, { samples: RequestSamples; at_ms: number }>();
  readonly #tally = new RequestTally();

  constructor(
    readonly phaseAt: string,
    private readonly inputs: ControllerInputs,
  ) {}

  /** The requests that a release has failed while it rolled still count in its watch. */
  continueFrom(earlier: Observation): void {
    for (const [id, samples] of earlier.#samples) this.#samples.set(id, samples);
  }

  beginStep(now_ms: number): void {
    [this.#now_ms, this.#held, this.#holding] = [now_ms, this.#holding, new Map()];
    this.awaitsRoutes = false;
  }

  /** Whether a node may still send new requests to a task of the service that has been replaced. */
  reachesReplacedTask({ view, tasks }: ServiceSlots): boolean {
    const applied = this.inputs.appliedRoutesIndex?.() ?? Number.POSITIVE_INFINITY;
    const isReached = tasks.some(
      (task) => mustDrain(task) && runsOnLiveNode(view, task) && task.Version!.Index > applied,
    );
    this.awaitsRoutes ||= isReached;
    return isReached;
  }

  /** Call it at every step at which the condition holds. Returns whether it has for that long. */
  lasts(condition: string, time_ms: number): boolean {
    const since_ms = this.#held.get(condition) ?? this.#now_ms;
    this.#holding.set(condition, since_ms);
    return this.#now_ms - since_ms >= time_ms;
  }

  /** The requests to the routed service's present tasks, sampled anew if that is due. */
  requestsOf(plan: ObservedPlan, routed: Service): RequestSamples {
    const known = this.#samples.getOrInsertComputed(routed.ID, () => ({ samples: new RequestSamples(), at_ms: 0 }));
    const load = this.inputs.load?.of(routed.ID, ['traffic']);
    if (load === undefined || Math.abs(plan.now - known.at_ms) < sample_ms) return known.samples;
    const slots = plan.slotsOf(routed);
    const isReachable = ({ NodeID }: Task) => isNodeUp(plan.view, NodeID) && !load.silentNodes.includes(NodeID);
    const idsOf = (isPresent: boolean) =>
      slots.tasks.filter((task) => isReachable(task) && slots.hasPresentSpec(task) === isPresent).map(({ ID }) => ID);
    known.at_ms = plan.now;
    known.samples.add(load.tasks, idsOf(true), idsOf(false), plan.now);
    known.samples.baseline = this.baselineOf(plan, routed) ?? known.samples.baseline;
    const { MaxFailureRatio = 0 } = routed.Spec!.UpdateConfig ?? {};
    known.samples.tolerance = Math.max(tolerance_min, MaxFailureRatio, canaryPolicyOf(routed.Spec)?.tolerance ?? 0);
    return known.samples;
  }

  /** The first figures of the tasks that served before the release. They are stored with it. */
  baselineOf(plan: ObservedPlan, routed: Service): RequestBaseline | undefined {
    const ServiceID = routed.ID;
    const { view, release, now } = plan;
    const stored = release.Baselines.find((one) => one.ServiceID === ServiceID);
    if (stored || now - Date.parse(release.CreatedAt) > firstFigures_ms) return stored;
    const isOwn = (task: Task) => routed.OpenRelease?.ID === release.ID && isReleaseTask(routed, task);
    // The last requests to a task that crashed or lost its node have failed, and say nothing about its successor.
    const served = [...view.tasksOfService(ServiceID)].filter(
      (task) => task.Status?.RunningAt && task.Status.RunningAt < release.CreatedAt && !isOwn(task),
    );
    // Not the newest task of a slot: after a comparison, that is the one that has lost.
    const servedUntil = ({ Status }: Task) => (Status!.State === 'running' ? now : Date.parse(Status!.Timestamp));
    served.sort((a, b) => servedUntil(a) - servedUntil(b) || a.CreatedIndex - b.CreatedIndex);
    const ids = new Set(new Map(served.map((task) => [slotKey(task), task.ID])).values());
    const traffic = this.inputs.load?.of(ServiceID, ['traffic']).latest.filter(({ TaskID }) => ids.has(TaskID)) ?? [];
    if (traffic.length === 0) return undefined;
    const Requests = traffic.reduce((sum, one) => sum + one.Requests, 0);
    const baseline = { ServiceID, Requests, FailedRequests: traffic.reduce((sum, one) => sum + one.Failed, 0) };
    plan.change({ Baselines: [...release.Baselines, baseline] });
    return baseline;
  }

  /**
   * The requests to the tasks of the release, and to the service's others. Figures lag, so they count only from those that have a request to the
   * previous version: earlier failures may be of an outage that it has not met.
   */
  countSideBySide({ ID }: Service, ofRelease: readonly Task[], previous: readonly Task[]): CanaryCounts {
    const totals = this.inputs.load?.of(ID, ['traffic']).tasks;
    const releaseIDs = ofRelease.map((task) => task.ID);
    if (totals && previous.some((task) => totals.get(task.ID)?.requests)) this.#tally.add(totals, releaseIDs);
    return this.#tally.counts;
  }
}
