import type { TaskTraffic } from '../../../model/types.js';
import type { RecentTraffic } from '../../../network/traffic/node-traffic.js';

/** Keeps what the processes have counted until the managers ask: metrics ask the processes too, and one that ends reports unasked. */
export class UnreadTraffic {
  readonly #tasks = new Map<string, TaskTraffic>();
  readonly #awaited = new Set<string>();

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
      const sum = this.#tasks.get(TaskID) ?? { ServiceID, TaskID, Requests: 0, Failed: 0, OpenConnections: 0 };
      sum.Requests += Requests;
      sum.Failed += Failed;
      sum.OpenConnections += OpenConnections;
      this.#tasks.set(TaskID, sum);
    }
  }

  take(): RecentTraffic {
    const traffic = { tasks: [...this.#tasks.values()], awaited: [...this.#awaited] };
    this.#tasks.clear();
    this.#awaited.clear();
    return traffic;
  }
}
