import { addTraffic, noTraffic, type TrafficCounts } from '../../../model/metrics/service-totals.js';
import type { HttpRoute, TaskTraffic } from '../../../model/types.js';
import type { RecentTraffic } from '../../../network/traffic/node-traffic.js';
import type { HostTraffic } from '../proxy/configuration.js';

/** Keeps what the processes have counted until the managers ask: metrics ask the processes too, and one that ends reports unasked. */
export class UnreadTraffic {
  readonly #tasks = new Map<string, TaskTraffic>();
  readonly #awaited = new Set<string>();
  readonly #responses = new Map<string, TrafficCounts>();

  /** Before all processes are asked: requests in progress are a level, not a sum over time. Forgets tasks that are no longer counted. */
  beginReading(isCounted: (taskID: string) => boolean): void {
    for (const [id, task] of this.#tasks) {
      if (isCounted(id)) task.OpenConnections = 0;
      else this.#tasks.delete(id);
    }
  }

  add({ tasks, awaited }: RecentTraffic): void {
    for (const id of awaited) this.#awaited.add(id);
    for (const { ServiceID, TaskID, Requests, Failed, OpenConnections } of tasks) {
      const sum = this.#tasks.getOrInsert(TaskID, { ServiceID, TaskID, Requests: 0, Failed: 0, OpenConnections: 0 });
      sum.Requests += Requests;
      sum.Failed += Failed;
      sum.OpenConnections += OpenConnections;
    }
  }

  /** Only services that have one of the `routes` are counted, whatever a process reports. */
  addResponses(hosts: readonly HostTraffic[], routes: ReadonlyMap<string, HttpRoute>): void {
    const routed = new Set([...routes.values()].map(({ ServiceID }) => ServiceID));
    for (const { serviceID, answers, duration_s } of hosts) {
      if (!routed.has(serviceID)) continue;
      const Requests = answers.reduce((sum, count) => sum + count, 0);
      const counts = { Requests, Errors: answers[4] ?? 0, TimedRequests: Requests, LatencySeconds: duration_s };
      addTraffic(this.#responses.getOrInsertComputed(serviceID, noTraffic), counts);
    }
  }

  take(): RecentTraffic {
    const traffic = {
      tasks: [...this.#tasks.values()],
      awaited: [...this.#awaited],
      responses: new Map(this.#responses),
    };
    this.#responses.clear();
    this.#tasks.clear();
    this.#awaited.clear();
    return traffic;
  }
}
