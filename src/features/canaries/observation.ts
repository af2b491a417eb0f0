import { isInTheFuture } from '../../manager/reconcile/time.js';
import type { RequestCounts, ServiceLoad } from '../../manager/usage/service-load.js';
import { explained, reason } from '../../model/reasons/reasons.js';
import type { CanaryPolicy } from '../../model/service/canary-policy.js';
import { describeCanaryRequests, failedCanaries, promoted } from '../../model/service/canary-status.js';
import type { CanaryStatus } from '../../model/types.js';
import { type CanaryCounts, failMoreOften } from './failure-rates.js';

/** A leader promotes nothing before it has counted for this long: the one before it may not have saved what it saw last. */
const counted_ms_min = 5_000;

/** What this leader has counted of the requests to one set of canaries, on top of what was saved when it began. */
export class CanaryObservation {
  readonly #counts: CanaryCounts;
  readonly since: string;
  #seen: ReadonlyMap<string, RequestCounts> | undefined;
  #measuredSince: number | undefined;

  constructor({ Requests, FailedRequests, OtherRequests, OtherFailedRequests, ObservedSince }: CanaryStatus) {
    this.#counts = { Requests, FailedRequests, OtherRequests, OtherFailedRequests };
    this.since = ObservedSince;
  }

  /** Adds what has happened since the last call. `nodes`: how many are not down. */
  count({ tasks, silentNodes }: ServiceLoad, canaryIDs: readonly string[], nodes: number, now: number): void {
    const seen = this.#seen ?? tasks;
    for (const [id, { requests, failed }] of tasks) {
      const [all, bad] = canaryIDs.includes(id)
        ? (['Requests', 'FailedRequests'] as const)
        : (['OtherRequests', 'OtherFailedRequests'] as const);
      this.#counts[all] += Math.max(0, requests - (seen.get(id)?.requests ?? 0));
      this.#counts[bad] += Math.max(0, failed - (seen.get(id)?.failed ?? 0));
    }
    this.#seen = structuredClone(tasks);
    // All nodes balance alike, so any of them gives a fair sample. Without requests, those that are silent may have had them.
    const hasSample = silentNodes.length === 0 || (silentNodes.length < nodes && this.#counts.Requests > 0);
    this.#measuredSince = hasSample ? (this.#measuredSince ?? now) : undefined;
  }

  /** The status with the counts so far, and what follows from them. */
  judge(stored: CanaryStatus, policy: CanaryPolicy, now: number): CanaryStatus {
    const status = { ...stored, ...this.#counts, Message: '', Reasons: [] };
    const since = Date.parse(status.ObservedSince);
    if (isInTheFuture(since, now)) return { ...status, ObservedSince: new Date(now).toISOString() };
    const isOver = now - since >= policy.duration_ms;
    const isMeasured = now - (this.#measuredSince ?? now) >= counted_ms_min;
    const isDue = status.State === 'observing' && isOver && isMeasured && status.Requests >= policy.minRequests;
    // The only other task may have moved between two counts. Its successor has requests in the next one.
    const mayLackOthers = status.OtherRequests === 0 && !isMeasured;
    if (!mayLackOthers && failMoreOften(status, policy.tolerance, isDue ? 'final' : 'early'))
      return failedCanaries(status, explained(describeCanaryRequests(status), reason('canary-requests-failed', {})));
    if (isDue || status.State === 'passed') return passedCanaries(status, policy);
    if (!isOver) return status;
    if (this.#measuredSince === undefined)
      return { ...status, Message: 'waiting for nodes to report their requests', Reasons: [reason('unmeasured', {})] };
    if (status.Requests >= policy.minRequests) return status;
    const Reasons = [reason('canary-requests-awaited', { requests: String(policy.minRequests) })];
    return { ...status, Message: `waiting until they have had ${policy.minRequests} requests`, Reasons };
  }
}

export function passedCanaries(status: CanaryStatus, { isManual }: CanaryPolicy): CanaryStatus {
  return isManual
    ? { ...status, State: 'passed', Reasons: [reason('promotion-awaited', {})] }
    : promoted(status, 'they have passed');
}
