import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { ServiceTotals, type TrafficCounts } from '../../model/metrics/service-totals.js';
import type { LoadReport, LoadRequest, TaskTraffic, TrafficTotals } from '../../model/types.js';

/** What a balancer has seen since it was last asked. */
export interface RecentTraffic {
  /** Every task in rotation whose traffic is counted, possibly several times. */
  tasks: TaskTraffic[];
  /** Services for which a client found no task. */
  awaited: string[];
  /** Of an HTTP proxy: its responses by service. They cover the requests in `tasks`, where every retry counts too. */
  responses?: ReadonlyMap<string, TrafficCounts>;
  /** Of an HTTP proxy: see `LatestTraffic`. Reading does not reset them. */
  latest?: readonly TaskTraffic[];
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
  /** Services, and tasks, since the last `read`: `readTotals` must not take them away from it. */
  private readonly unread = { awaited: new Set<string>(), connectionsOnly: new Set<string>() };
  private readonly services = new ServiceTotals();
  private latest: readonly TaskTraffic[] = [];
  private readonly startedAt_ms: number;
  private readonly readings = new SerialQueue();
  private readingTotals: Promise<TrafficTotals> | undefined;

  constructor(
    private readonly sources: readonly TrafficSource[],
    private readonly clock: Clock,
  ) {
    this.startedAt_ms = clock.now();
  }

  /** Throws what a source throws: no report is better than one that shows no traffic. */
  read({
    ServiceIDs,
    OpenConnectionsOf,
  }: Pick<LoadRequest, 'ServiceIDs' | 'OpenConnectionsOf'>): Promise<
    Pick<LoadReport, 'Tasks' | 'AwaitedServiceIDs' | 'Latest'>
  > {
    return this.readings.run(async () => {
      await this.collect(new Set(OpenConnectionsOf));
      const { awaitedAt_ms, unread } = this;
      const now_ms = this.clock.monotonic();
      for (const id of unread.awaited) awaitedAt_ms.set(id, now_ms);
      for (const [id, at_ms] of awaitedAt_ms) if (now_ms - at_ms > waiting_ms) awaitedAt_ms.delete(id);
      unread.awaited.clear();
      unread.connectionsOnly.clear();
      const wanted = new Set(ServiceIDs);
      const latest = this.latest.filter(({ ServiceID }) => wanted.has(ServiceID));
      return {
        ...(latest.length > 0 && { Latest: { Tasks: latest } }),
        Tasks: [...this.totals.values()].filter(({ ServiceID }) => wanted.has(ServiceID)),
        AwaitedServiceIDs: ServiceIDs.filter((id) => awaitedAt_ms.has(id)),
      };
    });
  }

  /** Throws like `read`. Concurrent calls share one reading. */
  readTotals(): Promise<TrafficTotals> {
    this.readingTotals ??= this.readings
      .run(() => this.collect(new Set()))
      .then(() => ({ Since: this.startedAt_ms, Services: this.services.list() }))
      .finally(() => {
        this.readingTotals = undefined;
      });
    return this.readingTotals;
  }

  private async collect(openConnectionsOf: ReadonlySet<string>): Promise<void> {
    const { totals, services, unread } = this;
    const now_ms = this.clock.monotonic();
    const inRotation = new Set<string>();
    const { connectionsOnly } = unread;
    for (const source of this.sources) {
      const { tasks, awaited, responses, latest } = await source.takeTraffic(openConnectionsOf);
      this.latest = latest ?? this.latest;
      for (const id of awaited) unread.awaited.add(id);
      for (const [id, counts] of responses ?? tasks.map(countsOfTask)) services.add(id, counts, now_ms);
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
    for (const id of connectionsOnly) if (!inRotation.has(id)) connectionsOnly.delete(id);
    services.removeIdle(now_ms);
  }
}

/** A number of connections says nothing about the number of requests. */
function countsOfTask(task: TaskTraffic): [string, Partial<TrafficCounts>] {
  const { ServiceID, Requests, Failed, OpenConnections, IsConnectionsOnly } = task;
  return [ServiceID, IsConnectionsOnly ? { Uncounted: Requests + OpenConnections } : { Requests, Errors: Failed }];
}
