import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import type { LoadReport, LoadRequest, TaskTraffic } from '../../model/types.js';

/** What a balancer has seen since it was last asked. */
export interface RecentTraffic {
  /** Every task in rotation whose traffic is counted, possibly several times. */
  tasks: TaskTraffic[];
  /** Services for which a client found no task. */
  awaited: string[];
}

export interface TrafficSource {
  /** Open connections may be left out for other services than these. */
  takeTraffic(openConnectionsOf: ReadonlySet<string>): RecentTraffic | Promise<RecentTraffic>;
}

/** A client counts as waiting for this long, so that it is not missed when a report is lost. */
const waiting_ms = 5_000;

/** Adds up what the balancers of a node count. It does nothing until it is read. */
export class NodeTraffic {
  /** By task; the sources are added one by one, so that nothing is lost when one of them fails. */
  private readonly totals = new Map<string, TaskTraffic>();
  private readonly awaitedAt_ms = new Map<string, number>();
  private readonly readings = new SerialQueue();

  constructor(
    private readonly sources: readonly TrafficSource[],
    private readonly clock: Clock,
  ) {}

  /** Throws what a source throws: no report is better than one that shows no traffic. */
  read({
    ServiceIDs,
    OpenConnectionsOf,
  }: Omit<LoadRequest, 'Containers'>): Promise<Pick<LoadReport, 'Tasks' | 'AwaitedServiceIDs'>> {
    return this.readings.run(async () => {
      await this.collect(new Set(OpenConnectionsOf));
      const wanted = new Set(ServiceIDs);
      return {
        Tasks: [...this.totals.values()].filter(({ ServiceID }) => wanted.has(ServiceID)),
        AwaitedServiceIDs: ServiceIDs.filter((id) => this.awaitedAt_ms.has(id)),
      };
    });
  }

  private async collect(openConnectionsOf: ReadonlySet<string>): Promise<void> {
    const { totals, awaitedAt_ms } = this;
    const now_ms = this.clock.monotonic();
    const inRotation = new Set<string>();
    const connectionsOnly = new Set<string>();
    for (const source of this.sources) {
      const { tasks, awaited } = await source.takeTraffic(openConnectionsOf);
      for (const id of awaited) awaitedAt_ms.set(id, now_ms);
      for (const { IsConnectionsOnly, ...recent } of tasks) {
        if (IsConnectionsOnly && recent.Requests + recent.OpenConnections > 0) connectionsOnly.add(recent.TaskID);
        const { Requests = 0, Failed = 0, OpenConnections = 0 } = totals.get(recent.TaskID) ?? {};
        totals.set(recent.TaskID, {
          ...recent,
          ...(connectionsOnly.has(recent.TaskID) && { IsConnectionsOnly: true }),
          Requests: Requests + recent.Requests,
          Failed: Failed + recent.Failed,
          OpenConnections: (inRotation.has(recent.TaskID) ? OpenConnections : 0) + recent.OpenConnections,
        });
        inRotation.add(recent.TaskID);
      }
    }
    for (const id of totals.keys()) if (!inRotation.has(id)) totals.delete(id);
    for (const [id, at_ms] of awaitedAt_ms) if (now_ms - at_ms > waiting_ms) awaitedAt_ms.delete(id);
  }
}
