import type { Route } from '../../model/types.js';
import type { RecentTraffic } from '../traffic/node-traffic.js';
import type { TaskCounts } from '../traffic/request-meter.js';

/** Counts the traffic of one route in user space, as traffic/kernel-traffic.ts does in the kernel. */
export class RouteTraffic {
  private route: Route | undefined;
  private counts = new Map<string, TaskCounts>();
  private isAwaited = false;

  setRoute(route: Route, endpoints: readonly { taskID: string }[]): void {
    this.route = route;
    const counted = route.CountsTraffic ? endpoints : [];
    this.counts = new Map(counted.map(({ taskID }) => [taskID, this.counts.get(taskID) ?? { requests: 0, failed: 0 }]));
  }

  /** The port is no longer published. */
  clear(): void {
    this.route = undefined;
  }

  /** Undefined: the task's traffic is not counted. */
  of(taskID: string): TaskCounts | undefined {
    return this.counts.get(taskID);
  }

  countConnection(taskID: string, { hasFailed } = { hasFailed: false }): void {
    const counts = this.of(taskID);
    if (counts === undefined) return;
    counts.requests += 1;
    if (hasFailed) counts.failed += 1;
  }

  /** A client has found no task. Returns whether one will be started for it, or is on its way. */
  demandTask(): boolean {
    this.isAwaited = this.route?.StartsOnDemand === true;
    return this.isAwaited || this.route?.HoldsClients === true;
  }

  /** `open`: connections by task. */
  take(open: ReadonlyMap<string, number>): RecentTraffic {
    const ServiceID = this.route?.ServiceID ?? '';
    const recent: RecentTraffic = { tasks: [], awaited: this.isAwaited ? [ServiceID] : [] };
    this.isAwaited = false;
    for (const [TaskID, { requests: Requests, failed: Failed }] of this.counts) {
      recent.tasks.push({ ServiceID, TaskID, Requests, Failed, OpenConnections: open.get(TaskID) ?? 0 });
      this.counts.set(TaskID, { requests: 0, failed: 0 });
    }
    return recent;
  }
}
