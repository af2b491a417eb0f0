import { type TaskReading, usesResources } from '../../manager/usage/node-reading.js';
import type { UsageRound } from '../../manager/usage/usage-monitor.js';
import { addTraffic, noTraffic, type TrafficCounts } from '../../model/metrics/service-totals.js';
import type { Node, Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { type Counting, countingOf } from './counting.js';
import { type Figure, sumToFigure, toFigure } from './figure.js';

/** Left out where they do not apply: without a route or a port, and latency without requests. */
type TrafficFigures = Partial<Record<'RequestsPerSecond' | 'ErrorsPerSecond' | 'LatencySeconds', Figure>>;

/** Sums up a round by service and by node. Traffic and tasks of other services than the given ones are left out. */
export class RoundSummary {
  readonly services = new Map<string, Counting & { name: string; tasks: TaskReading[]; traffic: TrafficCounts }>();
  /** What holds for at least one of the services. */
  private readonly counting: Counting;
  private readonly hasAllProxies: boolean;
  private readonly hasAllBalancers: boolean;

  constructor(
    readonly view: View,
    readonly round: UsageRound,
    services: readonly Service[],
  ) {
    for (const service of services) {
      const name = service.Spec?.Name ?? '';
      this.services.set(service.ID, { ...countingOf(view, service), name, tasks: [], traffic: noTraffic() });
    }
    for (const { tasks, traffic = [] } of round.nodes.values()) {
      for (const task of tasks.values()) this.services.get(task.serviceID)?.tasks.push(task);
      for (const [id, rates] of traffic) {
        const service = this.services.get(id);
        if (service === undefined) continue;
        addTraffic(service.traffic, rates);
        service.atProxies ||= rates.TimedRequests > 0; // a route may lead to no port of its service
      }
    }
    const any = (key: keyof Counting) => [...this.services.values()].some((service) => service[key]);
    this.counting = {
      atProxies: any('atProxies'),
      atBalancers: any('atBalancers'),
      lacksIngressPorts: any('lacksIngressPorts'),
      lacksHostPorts: any('lacksHostPorts'),
    };
    const nodeIDs = [...round.nodes.keys()];
    const haveTraffic = (ids: string[]) => ids.length > 0 && ids.every((id) => round.nodes.get(id)!.traffic);
    this.hasAllProxies = haveTraffic(nodeIDs.filter((id) => this.isProxy(id)));
    this.hasAllBalancers = haveTraffic(nodeIDs);
  }

  ofService(id: string): Record<'CPUs' | 'MemoryBytes', Figure> & TrafficFigures {
    const { tasks, traffic, atProxies, atBalancers, lacksIngressPorts, lacksHostPorts } = this.services.get(id)!;
    const lacksProxy = atProxies && !this.hasAllProxies;
    const isPartial = lacksProxy || (atBalancers && !this.hasAllBalancers) || lacksIngressPorts || lacksHostPorts;
    const readings: Partial<TaskReading>[] = this.hasUnsampledTasks(id) ? [...tasks, {}] : tasks;
    return {
      CPUs: sumToFigure(readings.map(({ cpus }) => cpus)),
      MemoryBytes: sumToFigure(readings.map(({ memory_bytes }) => memory_bytes)),
      ...((atProxies || atBalancers || isPartial) && trafficFigures(traffic, isPartial, lacksProxy)),
    };
  }

  hasUnsampledTasks(serviceID: string): boolean {
    return [...this.view.tasksOfService(serviceID)].some(
      (task) => usesResources(task) && !this.round.nodes.get(task.NodeID)?.tasks.has(task.ID),
    );
  }

  /** Requests are those that the node has forwarded, wherever their tasks run. */
  ofNode(id: string): Record<'CPUs' | 'MemoryBytes' | 'DiskBytes', Figure> & TrafficFigures {
    const { report, cpus, traffic } = this.round.nodes.get(id) ?? {};
    const sum = noTraffic();
    for (const [serviceID, rates] of traffic ?? []) if (this.services.has(serviceID)) addTraffic(sum, rates);
    const lacksPorts = this.counting.lacksIngressPorts || this.counting.lacksHostPorts;
    return {
      CPUs: toFigure(cpus),
      MemoryBytes: toFigure(report?.MemoryBytes),
      DiskBytes: toFigure(report?.Disk?.UsedBytes),
      ...((this.countsRequests(id) || lacksPorts) &&
        trafficFigures(sum, lacksPorts || !traffic, !traffic && this.isProxy(id))),
    };
  }

  /** Whether the node is expected to count requests for one of the services. */
  countsRequests(nodeID: string): boolean {
    return this.counting.atBalancers || (this.counting.atProxies && this.isProxy(nodeID));
  }

  private isProxy(nodeID: string): boolean {
    return this.view.get('Node', nodeID)?.Description?.Http?.Role === 'proxy';
  }
}

function trafficFigures(rates: TrafficCounts, isPartial: boolean, lacksProxy: boolean): TrafficFigures {
  const requests = toFigure(rates.Requests, isPartial || rates.Uncounted > 0);
  return {
    RequestsPerSecond: requests,
    // No errors among the requests that were seen is an observation, even if others were not seen.
    ErrorsPerSecond: requests.value === null ? requests : { ...toFigure(rates.Errors), isPartial: requests.isPartial },
    ...((rates.TimedRequests > 0 || lacksProxy) && {
      LatencySeconds: toFigure(rates.LatencySeconds / rates.TimedRequests, lacksProxy),
    }),
  };
}

/** What the node has in all; null if unknown. */
export function nodeCapacityOf({ ID, Description }: Node, round: UsageRound | undefined) {
  const report = round?.nodes.get(ID)?.report;
  const { NanoCPUs = 0, MemoryBytes = 0 } = Description?.Resources ?? {};
  return {
    CPUs: report?.CPUs || NanoCPUs / 1e9 || null,
    MemoryBytes: report?.MemoryTotal || MemoryBytes || null,
    DiskBytes: report?.Disk?.TotalBytes || null,
  };
}
