import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TopRow } from '../../src/features/usage/top/response.js';
import { addTraffic, noTraffic, type TrafficCounts } from '../../src/model/metrics/service-totals.js';
import type { NodeUsageReport, NodeUsageRequestInit } from '../../src/model/types.js';
import { type CliEnvironment, cli } from './cli.js';
import { StackCluster } from './deployments/stack-cluster.js';
import { localNodeID } from './memory-backend.js';

/** Three nodes, of which the first has the HTTP proxy. Each uses one core and 2 GiB, and each task a quarter of a core and 100 MiB. */
export class UsageCluster extends StackCluster {
  readonly silentNodes = new Set<string>();
  /** They report neither their disk nor requests. */
  readonly partialNodes = new Set<string>();
  /** Per second at the first node, by name of the service. */
  readonly traffic: Record<string, Partial<TrafficCounts>> = {};
  openConnections = 0;

  override async start(): Promise<this> {
    const { backend } = this.api;
    backend.usageClock = this.clock;
    backend.usage = (nodeID) => {
      this.openConnections++;
      return { read: async (request) => this.report(nodeID, request), close: () => void this.openConnections-- };
    };
    await super.start();
    const { ID, Description, Status } = this.store.get('Node', localNodeID)!;
    const Node = { ID, Status, Description: { ...Description, Http: { Role: 'proxy' as const } } };
    backend.commit({ Operations: [{ Action: 'observe', Node }] });
    return this;
  }

  /** Runs `shoal LINE --detach`, and lets its tasks start. */
  async change(line: string): Promise<void> {
    const [group, command, ...rest] = line.split(' ');
    const { code, err } = await cli(this, [group!, command!, '--detach', ...rest]);
    assert.equal(code, 0, err);
    this.settle();
  }

  override settle(): void {
    super.settle();
    for (const { ID, Status } of [...this.store.list('Task')]) {
      if (Status?.State !== 'running' || Status.ContainerStatus) continue;
      const Task = { ID, Status: { ...Status, ContainerStatus: { ContainerID: ID, PID: 1 } } };
      this.api.backend.commit({ Operations: [{ Action: 'observe', Task }] });
    }
  }

  /** Moves the clock until `work` is done. */
  async during<T>(work: Promise<T>): Promise<T> {
    while (await Promise.race([work.then(() => false), sleep(1, true)])) await this.clock.advance(500);
    return work;
  }

  top(args: string[] = [], environment?: CliEnvironment) {
    return this.during(cli(this, ['top', ...args], environment));
  }

  async rows(...args: string[]): Promise<Record<string, TopRow>> {
    const { out } = await this.top(['--format', 'json', ...args]);
    const rows = out
      .trim()
      .split('\n')
      .map((line): TopRow => JSON.parse(line));
    return Object.fromEntries(rows.map((row) => [row.Name, row]));
  }

  private report(nodeID: string, { Containers }: NodeUsageRequestInit): NodeUsageReport {
    if (this.silentNodes.has(nodeID)) throw new Error('no response');
    const Time = this.clock.monotonic() / 1000;
    const age_s = (id: string) => (this.clock.now() - Date.parse(this.store.get('Task', id)!.CreatedAt)) / 1000;
    const Services = Object.entries(nodeID === localNodeID ? this.traffic : {}).map(([name, rates]) => ({
      ServiceID: this.store.byName('Service', name)!.ID,
      Since: 0,
      ...addTraffic(noTraffic(), rates, Time),
    }));
    return {
      Time,
      CPUSeconds: Time,
      CPUs: 4,
      MemoryBytes: 2 ** 31,
      MemoryTotal: 2 ** 33,
      Containers: (Containers ?? []).map(({ ID = '' }) => ({
        ID,
        CPUSeconds: age_s(ID) / 4,
        MemoryBytes: 100 * 2 ** 20,
      })),
      ...(!this.partialNodes.has(nodeID) && {
        Disk: { UsedBytes: 2 ** 34, TotalBytes: 2 ** 36 },
        Traffic: { Since: 0, Services },
      }),
    };
  }
}

/** `web` has a route, traffic and a task on each node, and is of the stack `shop`. `db` has one task, on the third node. */
export async function startUsageCluster(): Promise<UsageCluster> {
  const cluster = await new UsageCluster(1).start();
  const labels = '-l com.docker.stack.namespace=shop -l shoal.http.host=shop.test -l shoal.http.port=80';
  await cluster.change(`service create --name web --replicas 3 ${labels} app:1`);
  await cluster.change('service create --name db --limit-memory 1g --constraint node.hostname==node3 db:1');
  cluster.traffic.web = { Requests: 20, Errors: 0.02, TimedRequests: 20, LatencySeconds: 0.5 };
  return cluster;
}
