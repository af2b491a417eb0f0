import { retryOnConflict, updateIfUnchanged } from '../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { newestLevel } from '../../../src/model/feature-level.js';
import { outageOf } from '../../../src/model/node/powered-off.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { NodeAvailability, OperationInit, ServiceSpec } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';
import { processClock, type World } from '../world.js';
import { Cluster } from './cluster.js';
import type { Host } from './hosts/host.js';

/** A scenario that takes one step after the other, by default on three managers and a worker. */
export abstract class ScriptedScenario {
  protected readonly cluster: Cluster;
  readonly now: () => number;
  private checkedIndex = 0;

  constructor(
    protected readonly world: World,
    { rebalances = false, level = newestLevel, managers = 3, workers = 1 } = {},
  ) {
    this.cluster = new Cluster(world, workers, level, rebalances, managers);
    this.now = processClock(world, 1, () => true).now;
  }

  protected abstract check(view: View): void;

  protected async restartLeader(): Promise<void> {
    const leader = this.cluster.leader!;
    leader.kill();
    this.world.after(this.world.between(1, 500), () => leader.start());
    await this.pass(10_000);
  }

  protected isolate(host: Host, from: readonly Host[] = this.cluster.hosts): void {
    for (const other of from.filter((one) => one !== host)) {
      this.cluster.cut(host, other);
      this.cluster.cut(other, host);
    }
  }

  /** Lets time pass, and checks each new state of the leader. */
  protected async pass(time_ms: number, isDone = () => false): Promise<void> {
    await this.world.run(this.world.now_ms + time_ms, () => {
      const view = this.cluster.leader?.view;
      if (view !== undefined && view.index > this.checkedIndex) {
        this.checkedIndex = view.index;
        this.check(view);
      }
      return isDone();
    });
  }

  protected async propose(operations: () => OperationInit[]): Promise<void> {
    let isApplied = false;
    const attempt = () =>
      this.cluster.leader!.propose({ Time: new Date(this.now()).toISOString(), Operations: operations() });
    retryOnConflict(attempt).then(
      () => (isApplied = true),
      (error) => this.cluster.failed(error),
    );
    await this.pass(10_000, () => isApplied);
  }

  setLabel(name: string, value: string): Promise<void> {
    return this.propose(() => {
      const cluster = this.cluster.leader!.view!.cluster()!;
      const Spec = { ...cluster.Spec!, Labels: { ...cluster.Spec!.Labels, [name]: value } };
      return [updateIfUnchanged('Cluster', { ...cluster, Spec })];
    });
  }

  /** Creates a service that publishes a port, and is updated one task at a time. */
  protected createService(
    Name: string,
    Replicas: number,
    Order: string,
    { Labels = {}, StopGracePeriod = 2e9 } = {},
  ): Promise<void> {
    const Spec = withStoredDefaults(
      complete('ServiceSpec', {
        Name,
        Labels,
        Mode: { Replicated: { Replicas } },
        UpdateConfig: { Parallelism: 1, Order },
        TaskTemplate: { ContainerSpec: { Image: 'web', StopGracePeriod } },
        EndpointSpec: { Ports: [{ TargetPort: 80 }] },
      }),
    );
    return this.propose(() => [{ Action: 'create', Service: { ID: Name.padEnd(25, '0'), Spec } }]);
  }

  protected changeSpecs(names: readonly string[], changed: (spec: ServiceSpec) => ServiceSpec): Promise<void> {
    return this.propose(() =>
      names.map((name) =>
        updateIfUnchanged('Service', { ...this.stored(name), Spec: changed(this.stored(name).Spec!) }),
      ),
    );
  }

  protected setAvailability(hosts: readonly Host[], Availability: NodeAvailability): Promise<void> {
    return this.propose(() =>
      hosts.map(({ nodeID }) => {
        const node = this.cluster.leader!.view!.get('Node', nodeID)!;
        return updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec!, Availability } });
      }),
    );
  }

  /** As the owner, who has powered off a node that is down. */
  protected confirmOff(nodeID: string): Promise<void> {
    return this.propose(() => {
      const node = this.cluster.leader!.view!.get('Node', nodeID)!;
      const Labels = { ...node.Spec!.Labels, 'shoal.powered-off': outageOf(node) };
      return [updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec!, Labels } })];
    });
  }

  protected stored(name: string) {
    return this.cluster.leader!.view!.byName('Service', name)!;
  }

  protected oneOf<T>(choices: readonly T[]): T {
    return this.world.pick(choices)!;
  }
}
