import { counterIncrease } from '../../model/metrics/counter-increase.js';
import type { ContainerUsage, TaskTraffic } from '../../model/types.js';
import { noLoad, type RequestCounts, type ResourceUse, rateWindow_ms, type ServiceLoad } from './service-load.js';

/** What one report of a node says about one service. */
export interface LoadSample {
  /** By the node's clock. */
  time_s: number;
  /** By this manager's monotonic clock. */
  receivedAt_ms: number;
  /** Both by task. */
  traffic: ReadonlyMap<string, TaskTraffic>;
  usage: ReadonlyMap<string, ContainerUsage>;
  latest?: readonly TaskTraffic[] | undefined;
  hasOpenConnections: boolean;
  isAwaited: boolean;
}

/** With the requests of all tasks since the node's first sample. */
type CountedSample = LoadSample & { requests: number; hasUncountedRequests?: boolean };

/** A rate over less time is mostly noise. */
const span_s_min = 3;

/** Turns the counters that nodes report of one service into totals and rates. */
export class ServiceMeasurement {
  private readonly totals = new Map<string, RequestCounts>();
  private readonly connectionsOnly = new Map<string, RequestCounts>();
  /** By node, the oldest first: those of the last `rateWindow_ms`, and at least two. */
  private readonly samples = new Map<string, CountedSample[]>();

  add(nodeID: string, sample: LoadSample): void {
    const earlier = this.samples.get(nodeID) ?? [];
    const last = earlier.at(-1);
    // What a node had counted before its first sample is of an unknown time. A clock that went back is that of a new daemon.
    if (last === undefined || sample.time_s < last.time_s) {
      this.samples.set(nodeID, [{ ...sample, requests: 0 }]);
      return;
    }
    let { requests } = last;
    let hasUncountedRequests = false;
    for (const [taskID, { Requests, Failed, OpenConnections, IsConnectionsOnly }] of sample.traffic) {
      const totals = IsConnectionsOnly ? this.connectionsOnly : this.totals;
      const before = last.traffic.get(taskID);
      const total = totals.get(taskID) ?? { requests: 0, failed: 0 };
      const more = counterIncrease(before?.Requests, Requests);
      requests += more;
      if (IsConnectionsOnly && more + OpenConnections === 0 && !totals.has(taskID)) continue;
      if (IsConnectionsOnly && more + OpenConnections > 0) hasUncountedRequests = true;
      totals.set(taskID, {
        requests: total.requests + more,
        failed: total.failed + counterIncrease(before?.Failed, Failed),
      });
    }
    const kept = earlier.filter((one) => one === last || (sample.time_s - one.time_s) * 1000 <= rateWindow_ms);
    this.samples.set(nodeID, [...kept, { ...sample, requests, hasUncountedRequests }]);
  }

  /** Forgets tasks and nodes that no longer exist. */
  prune(exists: (kind: 'Task' | 'Node', id: string) => boolean): void {
    for (const totals of [this.totals, this.connectionsOnly]) {
      for (const id of totals.keys()) if (!exists('Task', id)) totals.delete(id);
    }
    for (const id of this.samples.keys()) if (!exists('Node', id)) this.samples.delete(id);
  }

  /** The sum over these nodes. One whose last sample is from before `since_ms` is silent. */
  load(nodeIDs: Iterable<string>, since_ms: number): ServiceLoad {
    const usage = new Map<string, ResourceUse>();
    const silentNodes: string[] = [];
    const connectionsOnlyNodes: string[] = [];
    const load: ServiceLoad = {
      ...noLoad,
      tasks: new Map(this.totals),
      connectionsOnly: new Map(this.connectionsOnly),
      latest: [...this.samples.values()].flatMap((samples) => samples.at(-1)?.latest ?? []),
      connectionsOnlyNodes,
      usage,
      silentNodes,
      openConnections: 0,
    };
    for (const nodeID of nodeIDs) {
      const samples = this.samples.get(nodeID) ?? [];
      const [first, last] = [samples[0], samples.at(-1)];
      const isCurrent = first !== undefined && last !== undefined && last.receivedAt_ms >= since_ms;
      if (isCurrent && last.isAwaited) load.isAwaited = true;
      if (isCurrent && samples.some((one) => one.hasUncountedRequests)) connectionsOnlyNodes.push(nodeID);
      if (!isCurrent || last.time_s - first.time_s < span_s_min) {
        silentNodes.push(nodeID);
        continue;
      }
      load.requestsPerSecond += (last.requests - first.requests) / (last.time_s - first.time_s);
      if (!last.hasOpenConnections) load.openConnections = undefined;
      if (load.openConnections !== undefined) {
        for (const { OpenConnections } of last.traffic.values()) load.openConnections += OpenConnections;
      }
      for (const [taskID, { CPUSeconds, MemoryBytes }] of last.usage) {
        const from = samples.find((one) => one.usage.has(taskID))!;
        const span_s = last.time_s - from.time_s;
        const used_s = counterIncrease(from.usage.get(taskID)!.CPUSeconds, CPUSeconds);
        if (span_s >= span_s_min) usage.set(taskID, { cpus: used_s / span_s, memory_bytes: MemoryBytes });
      }
    }
    return load;
  }
}
