import { isInTheFuture } from '../../manager/reconcile/time.js';
import type { ServiceLoad } from '../../manager/usage/service-load.js';
import { explained, hasReason, nodeIDsOf, reason } from '../../model/reasons/reasons.js';
import type { CanaryPolicy } from '../../model/service/canary-policy.js';
import { describeCanaryRequests, failedCanaries, promoted } from '../../model/service/canary-status.js';
import type { CanaryStatus } from '../../model/types.js';
import { failMoreOften } from './failure-rates.js';
import { RequestTally } from './request-tally.js';

/** A leader promotes nothing before it has counted for this long: the one before it may not have saved what it saw last. */
const counted_ms_min = 5_000;
/** A longer gap in the reports is more than the start of a measurement, or the time until a lost node is down. */
const gap_ms_max = 20_000;
/** This many counted requests stand for any number of connections whose requests could not be counted. */
const sampleRequests_min = 20;
/** If their share comes to this many requests, getting none is no chance: clients keep their connections. */
const expectedRequests_min = 5;
/** The time in which a request usually shows in the leader's counts. */
const reportDelay_ms = 3_000;

/** What this leader has counted of the requests to one set of canaries, on top of what was saved when it began. */
export class CanaryObservation {
  readonly since: string;
  readonly #requests: RequestTally;
  /** Through nodes that cannot read HTTP. These can fail canaries, but never speak for them. */
  readonly #connectionsOnly = new RequestTally();
  readonly #connectionsOnlyNodes = new Set<string>();
  #measuredSince: number | undefined;
  #lastMeasuredAt: number | undefined;
  #hadGap: boolean;
  #silentNodes: readonly string[] = [];
  /** A canary has had a connection whose requests were not counted. */
  #wasUncounted: boolean;
  /** Requests to the others that were reported at the very beginning: they may be older than the canaries. */
  #earlyRequests = 0;

  constructor(stored: CanaryStatus) {
    this.since = stored.ObservedSince;
    this.#requests = new RequestTally(stored);
    this.#hadGap = hasReason(stored, 'unmeasured');
    this.#wasUncounted = hasReason(stored, 'requests-uncounted');
    for (const id of nodeIDsOf(stored, 'requests-uncounted')) this.#connectionsOnlyNodes.add(id);
  }

  /** Adds what has happened since the last call. `nodes`: how many are not down. */
  count(load: ServiceLoad, canaryIDs: readonly string[], nodes: number, now: number): void {
    const { silentNodes } = load;
    this.#requests.add(load.tasks, canaryIDs);
    if (now - Date.parse(this.since) <= reportDelay_ms) this.#earlyRequests = this.#requests.counts.OtherRequests;
    this.#connectionsOnly.add(load.connectionsOnly, canaryIDs);
    for (const id of load.connectionsOnlyNodes) this.#connectionsOnlyNodes.add(id);
    this.#wasUncounted ||= canaryIDs.some((id) => load.connectionsOnly.has(id));
    this.#silentNodes = silentNodes;
    // All nodes balance alike, so any of them gives a fair sample. Without requests, those that are silent may have had them.
    const hasSample = silentNodes.length === 0 || (silentNodes.length < nodes && this.#requests.counts.Requests > 0);
    this.#measuredSince = hasSample ? (this.#measuredSince ?? now) : undefined;
    this.#lastMeasuredAt = hasSample ? now : (this.#lastMeasuredAt ?? now);
    this.#hadGap ||= now - this.#lastMeasuredAt > gap_ms_max;
  }

  /** The status with the counts so far, and what follows from them. `needsShare`: canaries of a busy service do not pass without a request. */
  judge(stored: CanaryStatus, policy: CanaryPolicy, now: number, needsShare = false): CanaryStatus {
    const status = { ...stored, ...this.#requests.counts, Message: '', Reasons: [] };
    const since = Date.parse(status.ObservedSince);
    // The requests of a gap may be lost, so having counted none does not show that there were none.
    const wasMissed =
      this.#hadGap && this.#measuredSince !== undefined && status.State === 'observing' && status.Requests === 0;
    const lacksSample = this.#wasUncounted && status.Requests < sampleRequests_min;
    if (isInTheFuture(since, now) || (wasMissed && !lacksSample))
      return { ...status, ObservedSince: new Date(now).toISOString() };
    const isOver = now - since >= policy.duration_ms;
    const isMeasured = now - (this.#measuredSince ?? now) >= counted_ms_min;
    const isBypassed =
      needsShare &&
      status.Requests === 0 &&
      ((status.OtherRequests - this.#earlyRequests) * policy.share_percent) / 100 >= expectedRequests_min;
    const hasSample = !lacksSample && !isBypassed && status.Requests >= policy.minRequests;
    const isDue = status.State === 'observing' && isOver && isMeasured && hasSample;
    for (const counted of [status, { ...status, ...this.#connectionsOnly.counts }]) {
      // The only other task may have moved between two counts. Its successor has requests in the next one.
      const mayLackOthers = counted.OtherRequests === 0 && !isMeasured;
      if (!mayLackOthers && failMoreOften(counted, policy.tolerance, isDue ? 'final' : 'early'))
        return failedCanaries(
          counted,
          explained(describeCanaryRequests(counted), reason('canary-requests-failed', {})),
        );
    }
    if (isDue || status.State === 'passed') return passedCanaries(status, policy);
    if (lacksSample) {
      const Reasons = [reason('requests-uncounted', {}, asNodes(this.#connectionsOnlyNodes))];
      return { ...status, Message: 'canary traffic passes through nodes that cannot count HTTP requests', Reasons };
    }
    if (this.#measuredSince === undefined && (isOver || this.#hadGap)) {
      const Reasons = [reason('unmeasured', {}, asNodes(this.#silentNodes))];
      return { ...status, Message: 'waiting for nodes to report their requests', Reasons };
    }
    if (isOver && isBypassed) {
      const Message = 'waiting for the first request to a canary; all requests have gone to the other tasks';
      return { ...status, Message, Reasons: [reason('canaries-bypassed', {})] };
    }
    if (!isOver || status.Requests >= policy.minRequests) return status;
    const Reasons = [reason('canary-requests-awaited', { requests: String(policy.minRequests) })];
    return { ...status, Message: `waiting until the canaries have received ${policy.minRequests} requests`, Reasons };
  }
}

const asNodes = (ids: Iterable<string>) => [...ids].map((ID) => ({ ID }));

export function passedCanaries(status: CanaryStatus, { isManual }: CanaryPolicy): CanaryStatus {
  return isManual
    ? { ...status, State: 'passed', Reasons: [reason('promotion-awaited', {})] }
    : promoted(status, 'the canaries have passed');
}
