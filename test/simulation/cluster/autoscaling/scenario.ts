import assert from 'node:assert/strict';
import { scaleMetrics } from '../../../../src/features/autoscaling/labels.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { OperationInit } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { ScriptedScenario } from '../scripted-scenario.js';
import { downDelay_ms, measured_ms, WatchedService, warmup_ms } from './watched-service.js';

const phases = 8;
/** In replicas. The whole numbers are where an autoscaler would flap. */
const levels = [0, 0, 0.3, 1, 2, 2.5, 4, 5.5, 12];

/** A service for each kind of target, whose loads jump while leaders are killed, nodes do not report, and updates run. */
class AutoscalingScenario extends ScriptedScenario {
  private readonly services: WatchedService[];

  constructor(world: World) {
    super(world);
    this.services = scaleMetrics.map(
      (metric) => new WatchedService(world, metric, this.oneOf([0, 0, 1, 2]), this.oneOf([4, 8])),
    );
    const { traffic } = this.cluster;
    traffic.demand = ({ ID }) => this.services.find(({ id }) => id === ID)!.demand;
    traffic.ownCPUs = ({ Status }) => (this.now() - Date.parse(Status?.RunningAt ?? '') < warmup_ms - 3_000 ? 4 : 0);
  }

  async run() {
    const { cluster, services, world } = this;
    await cluster.found();
    await this.expectNoPolling();
    await this.propose(() => services.map(creationOf));
    await this.pass(warmup_ms + measured_ms);
    for (let phase = 0; phase < phases; phase++) {
      await this.oneOf([this.jump, this.jump, this.killLeader, this.silenceNodes, this.update]).call(this);
      await this.expect(300_000, 'did not settle', ({ isSettled }) => isSettled);
      await this.pass(warmup_ms + 2 * measured_ms);
    }
    await this.propose(() => services.map(({ id }) => ({ Action: 'remove', Kind: 'Service', ID: id })));
    await this.pass(35_000);
    await this.expectNoPolling();
    const changes = services.reduce((sum, service) => sum + service.changes, 0);
    return { trace: cluster.trace.digest(), changes, simulated_ms: world.now_ms, steps: world.steps };
  }

  private changeLoads(): void {
    for (const service of this.services) {
      service.level = this.oneOf(levels);
      service.idleConnections = service.level === 0 && this.world.oneIn(3) ? 1 : 0;
    }
  }

  /** Without faults replicas come at once. Processor time and memory may move to tasks that warm up, so only traffic is seen whole in time. */
  private async jump(): Promise<void> {
    this.changeLoads();
    await this.expect(2_000, 'was not started', ({ level, replicas }) => level === 0 || replicas > 0);
    await this.expect(
      2 * measured_ms,
      'has too few replicas',
      ({ metric, hasEnough }) => hasEnough || metric === 'cpu' || metric === 'memory',
    );
  }

  private async killLeader(): Promise<void> {
    this.changeLoads();
    await this.pass(this.world.between(0, downDelay_ms));
    await this.restartLeader();
  }

  /** Their part of the load is not seen, and is still there. */
  private async silenceNodes(): Promise<void> {
    const { traffic, hosts } = this.cluster;
    for (const { nodeID } of hosts.slice(this.world.random.below(hosts.length))) traffic.silent.add(nodeID);
    await this.pass(2 * downDelay_ms);
    assert.match(this.stored('requests').ScaleStatus?.State ?? '', /unmeasured|at-maximum/);
    traffic.silent.clear();
  }

  private async update(): Promise<void> {
    this.changeLoads();
    await this.propose(() =>
      this.services.map(({ metric }) => {
        const service = this.stored(metric);
        const Spec = complete('ServiceSpec', service.Spec!);
        Spec.TaskTemplate!.ForceUpdate += 1;
        return updateIfUnchanged('Service', { ...service, Spec, PreviousSpec: service.Spec, UpdateStatus: null });
      }),
    );
    await this.expect(
      600_000,
      'was not updated',
      ({ metric }) => this.stored(metric).UpdateStatus?.State !== 'updating',
      2_000,
    );
  }

  private async expectNoPolling(): Promise<void> {
    const { calls } = this.cluster.traffic;
    await this.pass(10_000);
    assert.equal(this.cluster.traffic.calls, calls, 'nodes are polled though no service is autoscaled');
  }

  private async expect(
    within_ms: number,
    problem: string,
    holds: (service: WatchedService) => boolean,
    after_ms = 0,
  ): Promise<void> {
    await this.pass(after_ms);
    await this.pass(within_ms, () => this.services.every(holds));
    for (const one of this.services)
      assert.ok(holds(one), `${one.metric} ${problem}: ${one.replicas} at a load of ${one.level}`);
  }

  protected check(view: View): void {
    for (const service of view.list('Service')) this.services.find(({ id }) => id === service.ID)!.check(service);
  }
}

function creationOf({ id, metric, labels, replicas }: WatchedService, at: number): OperationInit {
  const spec = complete('ServiceSpec', {
    Name: metric,
    Labels: labels,
    Mode: { Replicated: { Replicas: replicas } },
    TaskTemplate: { ContainerSpec: { Image: 'web' } },
    UpdateConfig: { Parallelism: 1, Delay: 10e9, Order: 'start-first' },
    EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8000 + at }] },
  });
  return { Action: 'create', Service: { ID: id, Spec: withStoredDefaults(spec) } };
}

export function simulateAutoscaling(world: World) {
  return new AutoscalingScenario(world).run();
}
