import assert from 'node:assert/strict';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import { ScriptedScenario } from '../scripted-scenario.js';

const restarts = 10;
const replicas = 4;

/** Daemons restart, as in an upgrade, while a service is updated. Their kernels go on with the routes that they have. */
class RestartsScenario extends ScriptedScenario {
  private readonly routed = new Set<string>();

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    await this.createService('web', replicas, this.oneOf(['stop-first', 'start-first']), { StopGracePeriod: 60e9 });
    await this.pass(15_000);
    for (let count = 1; count <= restarts; count++) {
      await this.changeSpecs(['web'], (spec) => ({
        ...spec,
        TaskTemplate: { ...spec.TaskTemplate!, ForceUpdate: count },
      }));
      await this.watch(world.between(0, 1_000));
      this.oneOf(cluster.hosts)
        .restart(this.oneOf(['kill', 'stop']), world.between(100, 5_000))
        .catch((error) => cluster.failed(error));
      await this.watch(15_000);
      await this.watch(120_000, () => this.isUpdated);
      assert.ok(this.isUpdated, 'the update does not end');
    }
    await this.leave();
    return { trace: cluster.trace.digest(), restarts, tasks: this.routed.size };
  }

  /** Nothing waits for a node that has removed its routes. Simulated connections last 20 s at most, which is less than a restart may take. */
  private async leave(): Promise<void> {
    const { hosts } = this.cluster;
    const worker = hosts.at(-1)!;
    await this.setAvailability([worker], 'drain');
    await this.watch(40_000);
    worker.stop().catch((error) => this.cluster.failed(error));
    await this.changeSpecs(['web'], (spec) => ({ ...spec, Mode: { ...spec.Mode!, Replicated: { Replicas: 0 } } }));
    await this.watch(25_000);
    assert.equal(hosts.flatMap(({ engine }) => engine.running()).length, 0, 'a task waits for a node that has left');
  }

  protected check(): void {}

  private get isUpdated(): boolean {
    return this.cluster.leader?.view?.byName('Service', 'web')?.UpdateStatus?.State === 'completed';
  }

  /** Lets time pass. After every event, each kernel must lead to running containers only. */
  private watch(time_ms: number, isDone = () => false): Promise<void> {
    const { hosts } = this.cluster;
    return this.pass(time_ms, () => {
      const running = new Set(hosts.flatMap(({ engine }) => engine.running().map(taskOf)));
      for (const { name, kernelRoutes } of hosts) {
        for (const { TaskID } of kernelRoutes.flatMap(({ Endpoints }) => Endpoints)) {
          assert.ok(running.has(TaskID), `${name} routes to ${TaskID}, which has stopped`);
          this.routed.add(TaskID);
        }
      }
      return isDone();
    });
  }
}

export function simulateRestarts(world: World) {
  return new RestartsScenario(world).run();
}
