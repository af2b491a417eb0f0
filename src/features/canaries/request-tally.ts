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
    const others = [...tasks.keys()].filter((id) => !canaryIDs.includes(id));
    const added = countIncreases(this.#seen ?? tasks, tasks, canaryIDs, others);
    for (const field of Object.keys(none) as (keyof CanaryCounts)[]) this.counts[field] += added[field];
    this.#seen = structuredClone(tasks);
  }
}

/** The requests between two readings of the tasks' counters. */
export function countIncreases(
  before: ReadonlyMap<string, RequestCounts>,
  after: ReadonlyMap<string, RequestCounts>,
  taskIDs: Iterable<string>,
  otherTaskIDs: Iterable<string>,
): CanaryCounts {
  const increase = (ids: Iterable<string>, of: keyof RequestCounts) =>
    [...ids].reduce((sum, id) => sum + Math.max(0, (after.get(id)?.[of] ?? 0) - (before.get(id)?.[of] ?? 0)), 0);
  return {
    Requests: increase(taskIDs, 'requests'),
    FailedRequests: increase(taskIDs, 'failed'),
    OtherRequests: increase(otherTaskIDs, 'requests'),
    OtherFailedRequests: increase(otherTaskIDs, 'failed'),
  };
}
