import type { Runtime } from '../../model/runtime.js';
import type { LoadReport, LoadRequest, Node, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { containerOf, NodePolls, usageByTask } from './node-polls.js';
import type { NodeLoadSource } from './node-usage-client.js';
import type { LoadExtra, LoadSource, ServiceLoad } from './service-load.js';
import { ServiceMeasurement } from './service-measurement.js';

export interface LoadMonitorOptions extends Runtime {
  view: View;
  connect: (node: Node) => NodeLoadSource;
}

const interval_ms = { usual: 2_000, waiting: 1_000 };
/** In a large cluster the interval grows: 200 calls a second at most. */
const intervalPerNode_ms = 5;
/** Thousands of calls at once would block the event loop for a second. */
const batchSize = 100;
/** A node may be late by this much, as by one call that timed out, before its figures are not used. */
const late_ms_max = 6_000;
/** For how long a request for a service counts, and one for an extra. */
const interest_ms = { service: 30_000, extra: 5_000 };

interface MeasuredService {
  measurement: ServiceMeasurement;
  askedAt_ms: number;
  /** When each was last asked for. */
  extras: Map<LoadExtra, number>;
}

/**
 * Polls nodes for the load of the services that controllers ask for: those with their tasks for CPU time and memory, and all for traffic. While controllers
 * ask for none, it has no timer and no connection.
 */
export class LoadMonitor implements LoadSource {
  private readonly services = new Map<string, MeasuredService>();
  private readonly nodes: NodePolls<NodeLoadSource>;
  /** The nodes that were not down when the last round began, polled or not. */
  private nodeIDs: readonly string[] = [];
  private polledCount = 0;
  private cancelNext: (() => void) | undefined;

  constructor(private readonly options: LoadMonitorOptions) {
    this.nodes = new NodePolls(options);
  }

  of(serviceID: string, extras: readonly LoadExtra[] = []): ServiceLoad {
    const now_ms = this.options.clock.monotonic();
    const service = this.services.getOrInsertComputed(serviceID, () => ({
      measurement: new ServiceMeasurement(),
      askedAt_ms: 0,
      extras: new Map(),
    }));
    service.askedAt_ms = now_ms;
    for (const extra of extras) service.extras.set(extra, now_ms);
    if (this.cancelNext === undefined) this.poll();
    return service.measurement.load(this.nodeIDs, now_ms - this.intervalOf('usual') - late_ms_max);
  }

  stop(): void {
    this.cancelNext?.();
    this.cancelNext = undefined;
    this.services.clear();
    this.nodes.keepOnly([]);
  }

  private intervalOf(kind: keyof typeof interval_ms): number {
    return Math.max(interval_ms[kind], this.polledCount * intervalPerNode_ms);
  }

  private poll(): void {
    const { view, clock } = this.options;
    this.forgetUnwanted(clock.monotonic());
    if (this.services.size === 0) {
      this.stop();
      return;
    }
    const ServiceIDs = [...this.services.keys()];
    const wanting = (extra: LoadExtra) => ServiceIDs.filter((id) => this.services.get(id)!.extras.has(extra));
    const request = { ServiceIDs, OpenConnectionsOf: wanting('connections') };
    const tasks = wanting('usage')
      .flatMap((id) => [...view.tasksOfService(id)])
      .filter(({ Status }) => Status?.State === 'running');
    const nodes = [...view.list('Node')].filter(({ Status }) => Status?.State !== 'down');
    const tasksByNode = Map.groupBy(tasks, ({ NodeID }) => NodeID);
    const pollsAll = wanting('traffic').length > 0;
    const polled = nodes.filter(({ ID }) => pollsAll || tasksByNode.has(ID));
    // All that a node counts until it is polled again would pass for new traffic.
    for (const { measurement } of pollsAll ? [] : this.services.values())
      measurement.prune((kind, id) => kind === 'Task' || tasksByNode.has(id));
    this.nodeIDs = nodes.map(({ ID }) => ID);
    this.polledCount = polled.length;
    this.nodes.keepOnly(polled);
    const round_ms = this.intervalOf(wanting('waiting').length > 0 ? 'waiting' : 'usual');
    const pollBatch = (from: number) => {
      for (const node of polled.slice(from, from + batchSize)) {
        const own = tasksByNode.get(node.ID) ?? [];
        const asked = { ...request, Containers: own.map(containerOf) };
        void this.nodes.ask(node, async (source) => this.record(node.ID, request, own, await source.readLoad(asked)));
      }
      this.cancelNext =
        from + batchSize < polled.length
          ? clock.after(batchSize * intervalPerNode_ms, () => pollBatch(from + batchSize))
          : clock.after(round_ms - from * intervalPerNode_ms, () => this.poll());
    };
    pollBatch(0);
  }

  private forgetUnwanted(now_ms: number): void {
    for (const [serviceID, { measurement, askedAt_ms, extras }] of this.services) {
      if (now_ms - askedAt_ms > interest_ms.service) this.services.delete(serviceID);
      for (const [extra, at_ms] of extras) if (now_ms - at_ms > interest_ms.extra) extras.delete(extra);
      measurement.prune((kind, id) => this.options.view.get(kind, id) !== undefined);
    }
  }

  private record(
    nodeID: string,
    request: Pick<LoadRequest, 'ServiceIDs' | 'OpenConnectionsOf'>,
    tasks: readonly Task[],
    report: LoadReport,
  ): void {
    if (!Number.isFinite(report.Time)) return;
    const usage = usageByTask(tasks, report.Containers);
    const traffic = Map.groupBy(report.Tasks, ({ ServiceID }) => ServiceID);
    const latest = Map.groupBy(report.Latest?.Tasks ?? [], ({ ServiceID }) => ServiceID);
    for (const id of request.ServiceIDs) {
      const measured = tasks.filter((task) => task.ServiceID === id && usage.has(task.ID));
      this.services.get(id)?.measurement.add(nodeID, {
        time_s: report.Time,
        receivedAt_ms: this.options.clock.monotonic(),
        traffic: new Map(traffic.get(id)?.map((one) => [one.TaskID, one])),
        latest: latest.get(id),
        usage: new Map(measured.map(({ ID }) => [ID, usage.get(ID)!])),
        hasOpenConnections: request.OpenConnectionsOf.includes(id),
        isAwaited: report.AwaitedServiceIDs.includes(id),
      });
    }
  }
}
