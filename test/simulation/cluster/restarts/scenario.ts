import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../src/model/random.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import { ScriptedScenario } from '../scripted-scenario.js';
import { runSeed } from '../turns.js';

const restarts = 10;
const replicas = 4;

/** Daemons restart, as in an upgrade, while a service is updated. Their kernels go on with the routes that they have. */
class RestartsScenario extends ScriptedScenario {
  private readonly routed = new Set<string>();

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    await this.create();
    await this.pass(15_000);
    for (let count = 1; count <= restarts; count++) {
      await this.update(count);
      await this.watch(world.between(0, 1_000));
      this.oneOf(cluster.hosts)
        .restart(this.oneOf(['kill', 'stop']), world.between(100, 5_000))
        .catch((error) => cluster.failed(error));
      await this.watch(15_000);
      await this.watch(60_000, () => this.isUpdated);
      assert.ok(this.isUpdated, 'the update does not end');
    }
    return { trace: cluster.trace.digest(), restarts, tasks: this.routed.size };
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

  private create(): Promise<void> {
    const Spec = withStoredDefaults(
      complete('ServiceSpec', {
        Name: 'web',
        Mode: { Replicated: { Replicas: replicas } },
        UpdateConfig: { Parallelism: 1, Order: this.oneOf(['stop-first', 'start-first']) },
        TaskTemplate: { ContainerSpec: { Image: 'web' } },
        EndpointSpec: { Ports: [{ TargetPort: 80 }] },
      }),
    );
    return this.propose(() => [{ Action: 'create', Service: { ID: 'web'.padEnd(25, '0'), Spec } }]);
  }

  private update(ForceUpdate: number): Promise<void> {
    return this.propose(() => {
      const service = this.stored('web');
      const Spec = { ...service.Spec!, TaskTemplate: { ...service.Spec!.TaskTemplate!, ForceUpdate } };
      return [updateIfUnchanged('Service', { ...service, Spec })];
    });
  }
}

export function simulateRestarts(seed: number) {
  return runSeed('restarts', seed, (turns) =>
    new RestartsScenario(new World(seededRandom(seed), () => turns.settled())).run(),
  );
}
