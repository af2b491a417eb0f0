import type { NodeLoadSource } from '../../../../src/manager/usage/node-usage-client.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { trafficOptions } from '../../../../src/model/labels/label-table.js';
import type { LoadReport, LoadRequest, Service, Task } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';

/** What the clients of a service cause, in all of its tasks together. */
export interface Demand {
  requestsPerSecond?: number;
  connections?: number;
  cpus?: number;
  memory_bytes?: number;
}

/** As much of a host as its counters depend on. */
interface CountingHost {
  nodeID: string;
  /** Its daemon, while that runs. */
  process: object | undefined;
}

/** Of one daemon. */
interface Counters {
  startedAt_ms: number;
  tasks: Map<string, { at_ms: number; requests: number; failed: number; cpu_s: number }>;
}

/** Clients, and what nodes report of them. They come evenly through all nodes whose daemons run, and go evenly to all tasks that run. */
export class SimulatedTraffic {
  demand: (service: Service) => Demand = () => ({});
  /** The share of a task's requests that fail. */
  failureRatio: (task: Task) => number = () => 0;
  /** Processors that a task uses whatever its clients do. */
  ownCPUs: (task: Task) => number = () => 0;
  /** Ids of nodes that serve clients, but do not report. */
  readonly silent = new Set<string>();
  /** How often a node was asked. */
  calls = 0;
  private readonly counters = new WeakMap<object, Counters>();

  constructor(
    private readonly world: World,
    private readonly hosts: readonly CountingHost[],
  ) {}

  /** `view`: of the manager that asks. */
  connect(nodeID: string, view: () => View | undefined): NodeLoadSource {
    return {
      readLoad: async (request) => {
        this.calls += 1;
        await this.world.sleep(2);
        const [state, daemon] = [view(), this.hosts.find((host) => host.nodeID === nodeID)?.process];
        if (!state || !daemon || this.silent.has(nodeID)) throw new ShoalError('unavailable', 'no answer');
        if (!this.counters.has(daemon))
          this.counters.set(daemon, { startedAt_ms: this.world.now_ms, tasks: new Map() });
        return this.report(nodeID, state, this.counters.get(daemon)!, request);
      },
      close: () => {},
    };
  }

  private report(nodeID: string, view: View, counters: Counters, request: LoadRequest): LoadReport {
    const { now_ms } = this.world;
    const report: LoadReport = {
      Time: (now_ms - counters.startedAt_ms) / 1000,
      Tasks: [],
      AwaitedServiceIDs: [],
      Containers: [],
    };
    const nodes = this.hosts.filter(({ process }) => process !== undefined).length;
    for (const service of request.ServiceIDs.flatMap((id) => view.get('Service', id) ?? [])) {
      const { requestsPerSecond = 0, connections = 0, cpus = 0, memory_bytes = 0 } = this.demand(service);
      const { CountsTraffic, StartsOnDemand } = trafficOptions(service.Spec?.Labels ?? {});
      const tasks = [...view.tasksOfService(service.ID)].filter(
        ({ DesiredState, Status }) => DesiredState === 'running' && Status?.State === 'running',
      );
      if (StartsOnDemand && tasks.length === 0 && requestsPerSecond + connections > 0)
        report.AwaitedServiceIDs.push(service.ID);
      const share = 1 / tasks.length / nodes;
      for (const task of tasks) {
        const counts = counters.tasks.get(task.ID) ?? { at_ms: now_ms, requests: 0, failed: 0, cpu_s: 0 };
        counters.tasks.set(task.ID, counts);
        const elapsed_s = (now_ms - counts.at_ms) / 1000;
        counts.at_ms = now_ms;
        counts.requests += requestsPerSecond * share * elapsed_s;
        counts.failed += requestsPerSecond * share * elapsed_s * this.failureRatio(task);
        counts.cpu_s += (cpus / tasks.length + this.ownCPUs(task)) * elapsed_s;
        const container = request.Containers.find(({ ID }) => ID === task.Status?.ContainerStatus?.ContainerID);
        if (container && task.NodeID === nodeID)
          report.Containers.push({
            ID: container.ID,
            CPUSeconds: counts.cpu_s,
            MemoryBytes: memory_bytes / tasks.length,
          });
        if (!CountsTraffic) continue;
        report.Tasks.push({
          ServiceID: service.ID,
          TaskID: task.ID,
          Requests: Math.floor(counts.requests),
          Failed: Math.floor(counts.failed),
          OpenConnections: request.OpenConnectionsOf.includes(service.ID) ? connections * share : 0,
        });
      }
    }
    return report;
  }
}
