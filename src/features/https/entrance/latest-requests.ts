import type { TaskTraffic } from '../../../model/types.js';

/** Enough to know an error rate within a few percent, and few enough to show an outage that has just begun. */
const requests_max = 400;
/** A task that has left rotation is remembered for as long as its successor may take to start. */
const kept_ms = 10 * 60_000;

/** A moving average of each task's requests. It is always kept: when a release arrives, it is too late to measure the old one. */
export class LatestRequests {
  readonly #tasks = new Map<string, { counts: TaskTraffic; seenAt_ms: number }>();

  /** `tasks`: those in rotation, with their requests since the last call. */
  add(tasks: readonly TaskTraffic[], now_ms: number): void {
    for (const { ServiceID, TaskID, Requests, Failed } of tasks) {
      const before = this.#tasks.get(TaskID)?.counts ?? { Requests: 0, Failed: 0 };
      const added = Math.min(Requests, requests_max);
      const kept = Math.min(before.Requests, requests_max - added);
      const failed = Failed * shareOf(added, Requests) + before.Failed * shareOf(kept, before.Requests);
      const counts = { ServiceID, TaskID, Requests: kept + added, Failed: failed, OpenConnections: 0 };
      this.#tasks.set(TaskID, { counts, seenAt_ms: now_ms });
    }
    for (const [id, { seenAt_ms }] of this.#tasks) if (now_ms - seenAt_ms > kept_ms) this.#tasks.delete(id);
  }

  list(): TaskTraffic[] {
    return [...this.#tasks.values()].flatMap(({ counts }) =>
      counts.Requests > 0 ? { ...counts, Failed: Math.min(counts.Requests, Math.round(counts.Failed)) } : [],
    );
  }
}

const shareOf = (part: number, whole: number) => (whole === 0 ? 1 : part / whole);
