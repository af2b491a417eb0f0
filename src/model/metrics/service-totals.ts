import type { ServiceTraffic } from '../types.js';

export type TrafficCounts = Omit<ServiceTraffic, 'ServiceID' | 'Since'>;

const counterNames = ['Requests', 'Errors', 'TimedRequests', 'LatencySeconds', 'Uncounted'] as const;

export const noTraffic = (): TrafficCounts => ({
  Requests: 0,
  Errors: 0,
  TimedRequests: 0,
  LatencySeconds: 0,
  Uncounted: 0,
});

/** Adds `more`, multiplied by `factor`, to `sum`, and returns `sum`. */
export function addTraffic(sum: TrafficCounts, more: Partial<TrafficCounts>, factor = 1): TrafficCounts {
  for (const name of counterNames) sum[name] += (more[name] ?? 0) * factor;
  return sum;
}

/** Longer than the time between two polls of the largest cluster. */
const idle_ms_max = 3 * 3_600_000;

/** Counters by service. They outlive its tasks, and reading does not reset them, so any number of managers can read. */
export class ServiceTotals {
  private readonly services = new Map<string, { total: ServiceTraffic; changedAt_ms: number }>();

  add(ServiceID: string, counts: Partial<TrafficCounts>, now_ms: number): void {
    if (!counterNames.some((name) => counts[name])) return;
    const entry = this.services.getOrInsertComputed(ServiceID, () => ({
      total: { ServiceID, Since: now_ms, ...noTraffic() },
      changedAt_ms: now_ms,
    }));
    addTraffic(entry.total, counts);
    entry.changedAt_ms = now_ms;
  }

  removeIdle(now_ms: number): void {
    for (const [id, { changedAt_ms }] of this.services)
      if (now_ms - changedAt_ms > idle_ms_max) this.services.delete(id);
  }

  list(): ServiceTraffic[] {
    return [...this.services.values()].map(({ total }) => ({ ...total }));
  }
}
