import assert from 'node:assert/strict';
import { promotedUpdate } from '../../../../src/features/canaries/routes.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { rollbackTarget } from '../../../../src/manager/services/write-service.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { Service, ServiceSpec, Task } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import { unmetDeclaration } from '../invariants/convergence.js';
import { ScriptedScenario } from '../scripted-scenario.js';
import { CanaryInvariants, duration_ms, share_percent, versionOf } from './invariants.js';

const rounds = 4;

/** Good and bad versions of a service are deployed with canaries, while leaders are killed, tasks end, nodes are drained and users scale. */
class CanaryScenario extends ScriptedScenario {
  private readonly canaries = this.world.between(1, 2);
  private readonly isManual = this.world.oneIn(3);
  private readonly rollsBack = this.world.oneIn(2);
  private readonly usualFailures = this.oneOf([0, 0.2]);
  private readonly invariants = new CanaryInvariants(this.canaries, this.isManual);
  private versions = 0;
  private latest = '';

  async run() {
    const { cluster, world } = this;
    cluster.traffic.demand = () => ({ requestsPerSecond: 200 });
    cluster.traffic.failureRatio = ({ Spec }) => this.usualFailures + (versionOf(Spec).endsWith('errors') ? 0.2 : 0);
    await cluster.found();
    const Service = { ID: 'web'.padEnd(25, '0'), Spec: this.firstSpec() };
    await this.propose(() => [{ Action: 'create', Service }]);
    await this.settle();
    for (let round = 0; round < rounds; round++) {
      await this.deploy();
      await this.pass(world.between(200, 6_000));
      await this.oneOf([
        this.killLeader,
        this.endStableTask,
        this.drain,
        this.scale,
        this.deploy,
        this.silenceNodes,
      ]).call(this);
      await this.finishUpdate();
    }
    const promotions = this.invariants.approved.length - 1;
    return { trace: cluster.trace.digest(), promotions, refusals: rounds - promotions, simulated_ms: world.now_ms };
  }

  protected check(view: View): void {
    for (const service of view.list('Service')) this.invariants.check(view, service, this.world.now_ms);
  }

  private firstSpec(): ServiceSpec {
    const Labels = {
      'shoal.canary.replicas': String(this.canaries),
      'shoal.canary.share': `${share_percent}%`,
      'shoal.canary.duration': `${duration_ms}ms`,
      'shoal.canary.promote': this.isManual ? 'manual' : 'auto',
    };
    return withStoredDefaults(
      complete('ServiceSpec', {
        Name: 'web',
        Labels,
        Mode: { Replicated: { Replicas: this.world.between(3, 6) } },
        TaskTemplate: { ContainerSpec: { Image: 'web', Hostname: '0-good', StopGracePeriod: 1e9 } },
        UpdateConfig: {
          Parallelism: this.world.between(0, 2),
          Order: this.oneOf(['stop-first', 'start-first']),
          FailureAction: this.rollsBack ? 'rollback' : 'pause',
        },
        EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8000 }] },
      }),
    );
  }

  /** One that crashes does so after the monitoring period of updates. */
  private async deploy(): Promise<void> {
    const kind = this.oneOf(['good', 'good', 'errors', 'crashes']);
    if (this.stored('web').UpdateStatus?.State === 'rollback_started') await this.settle();
    this.latest = `${++this.versions}-${kind}`;
    const Command = kind === 'crashes' ? ['sh', '-c', 'sleep 12; exit 1'] : [];
    await this.update((spec) => Object.assign(spec.TaskTemplate!.ContainerSpec!, { Hostname: this.latest, Command }));
  }

  private async scale(): Promise<void> {
    const Replicas = this.world.between(3, 8);
    await this.update((spec) => Object.assign(spec.Mode!.Replicated!, { Replicas }));
  }

  private async killLeader(): Promise<void> {
    await this.pass(this.world.between(0, duration_ms));
    await this.restartLeader();
  }

  private async endStableTask(): Promise<void> {
    const view = this.cluster.leader!.view!;
    const stable = this.cluster.hosts
      .flatMap(({ engine }) =>
        engine.running().map((container) => ({ engine, container, task: view.get('Task', taskOf(container)) })),
      )
      .filter(({ task }) => versionOf(task?.Spec) === this.invariants.approved.at(-1));
    const { engine, container } = this.oneOf(stable);
    if (this.canCompareWithout(({ ID }) => ID === taskOf(container))) engine.exit(container.id, 1);
  }

  /** Without another task to compare with, the usual failures rightly count against the canaries. */
  private canCompareWithout(isLost: (task: Task) => boolean): boolean {
    const serving = [...this.cluster.leader!.view!.list('Task')].filter(
      (task) => !isLost(task) && task.DesiredState === 'running' && task.Status?.State === 'running',
    );
    return this.usualFailures === 0 || new Set(serving.map(({ Slot }) => Slot)).size > this.canaries;
  }

  private async drain(): Promise<void> {
    const { nodeID } = this.oneOf(this.cluster.hosts);
    if (!this.canCompareWithout(({ NodeID }) => NodeID === nodeID)) return;
    for (const Availability of ['drain', 'active'] as const) {
      await this.propose(() => {
        const node = this.cluster.leader!.view!.get('Node', nodeID)!;
        return [updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec!, Availability } })];
      });
      await this.pass(5_000);
    }
  }

  /** Requests fail all the same. The silence begins early in the observation, so not even a good version has proved itself. */
  private async silenceNodes(): Promise<void> {
    const { traffic, hosts } = this.cluster;
    for (const { nodeID } of hosts) traffic.silent.add(nodeID);
    await this.pass(2 * duration_ms);
    const { State, Message } = this.stored('web').CanaryStatus ?? {};
    assert.ok(State !== 'passed' && State !== 'promoted', `${this.latest} is ${State} without reports (${Message})`);
    traffic.silent.clear();
  }

  /** A good version ends up in all tasks; after a bad one all have the stable version again. */
  private async finishUpdate(): Promise<void> {
    const isGood = this.latest.endsWith('good');
    await this.pass(1_000);
    await this.reach(isGood ? (this.isManual ? 'passed' : 'promoted') : 'failed');
    await this.pass(duration_ms);
    if (isGood && this.isManual)
      await this.change((service) => promotedUpdate(service, new Date(this.now()).toISOString()));
    if (!isGood && !this.rollsBack) {
      await this.scale(); // which would continue any other paused update
      await this.pass(5_000);
      assert.equal(this.stored('web').UpdateStatus?.State, 'paused', 'the update goes on after its canaries failed');
      if (this.world.oneIn(2)) {
        await this.deploy();
        return this.finishUpdate();
      }
      const UpdateStatus = {
        State: 'rollback_started' as const,
        StartedAt: '',
        CompletedAt: '',
        Message: '',
        Reasons: [],
        Restart: null,
      };
      await this.change(({ Spec, PreviousSpec }) => ({ Spec: PreviousSpec, PreviousSpec: Spec, UpdateStatus }));
    }
    await this.settle();
    const tasks = [...this.cluster.leader!.view!.list('Task')].filter(({ Status }) => Status?.State === 'running');
    const versions = [...new Set(tasks.map(({ Spec }) => versionOf(Spec)))].join();
    assert.equal(
      versions,
      isGood ? this.latest : this.invariants.approved.at(-1),
      `${versions} runs after ${this.latest}`,
    );
  }

  private async reach(state: string): Promise<void> {
    await this.pass(5 * duration_ms, () => this.stored('web').CanaryStatus?.State === state);
    const { State, Message } = this.stored('web').CanaryStatus ?? {};
    assert.equal(State, state, `the canaries of ${this.latest} are ${State} (${Message})`);
  }

  private async settle(): Promise<void> {
    for (let seconds = 0; seconds < 200; seconds++) {
      await this.pass(1_000);
      if (unmetDeclaration(this.cluster) === undefined) return;
    }
    assert.fail(`not settled: ${unmetDeclaration(this.cluster)}`);
  }

  private update(edit: (spec: ServiceSpec) => void): Promise<void> {
    return this.change((service) => {
      const Spec = complete('ServiceSpec', service.Spec!);
      edit(Spec);
      return { Spec, PreviousSpec: rollbackTarget(service, Spec), UpdateStatus: null };
    });
  }

  private change(fields: (service: Service) => Partial<Service>): Promise<void> {
    return this.propose(() => [updateIfUnchanged('Service', { ...this.stored('web'), ...fields(this.stored('web')) })]);
  }
}

export function simulateCanaries(world: World) {
  return new CanaryScenario(world).run();
}
