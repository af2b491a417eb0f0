import type { RequestCounts } from '../../manager/usage/service-load.js';
import type { CanaryCounts } from './failure-rates.js';

const none: CanaryCounts = { Requests: 0, FailedRequests: 0, OtherRequests: 0, OtherFailedRequests: 0 };

/** Adds up the increases of the tasks' counters, for the canaries and for the others. */
export class RequestTally {
  readonly counts: CanaryCounts;
  #seen: ReadonlyMap<string, RequestCounts> | undefined;

  constructor({ Requests, FailedRequests, OtherRequests, OtherFailedRequests } = none) {
    this.counts = { Requests, FailedRequests, OtherRequests, OtherFailedRequests };
  }

  /** The first call only sets the starting point. */
  add(tasks: ReadonlyMap<string, RequestCounts>, canaryIDs: readonly string[]): void {
    const seen = this.#seen ?? tasks;
    for (const [id, { requests, failed }] of tasks) {
      const [all, bad] = canaryIDs.includes(id)
        ? (['Requests', 'FailedRequests'] as const)
        : (['OtherRequests', 'OtherFailedRequests'] as const);
      this.counts[all] += Math.max(0, requests - (seen.get(id)?.requests ?? 0));
      this.counts[bad] += Math.max(0, failed - (seen.get(id)?.failed ?? 0));
    }
    this.#seen = structuredClone(tasks);
  }
}
