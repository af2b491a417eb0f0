import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { reason } from '../../../src/model/reasons/reasons.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { ServiceSpecInit, Task } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';
import type { World } from '../world.js';
import { taskOf } from './hosts/engine.js';
import { ScriptedScenario } from './scripted-scenario.js';

/** A task starts for longer than the controller pauses between two looks. */
const Healthcheck = { Test: ['CMD', 'true'], Interval: 3e9 };

function service(Name: string, Replicas: number, Parallelism: number, container = {}): ServiceSpecInit {
  return {
    Name,
    Mode: { Replicated: { Replicas } },
    ...(Parallelism > 1 && { UpdateConfig: { Parallelism, Order: 'start-first' } }),
    TaskTemplate: { ContainerSpec: { Image: 'web', Healthcheck, StopGracePeriod: 1e9, ...container } },
  };
}

/** Each has its own reason to stay where it is. */
const staying: readonly ServiceSpecInit[] = [
  service('single', 1, 1),
  service('paused', 2, 1),
  service('volume', 2, 1, { Mounts: [{ Type: 'volume', Source: 'data', Target: '/data' }] }),
  service('image', 2, 1, { Image: 'db' }),
  service('folder', 2, 1, { Mounts: [{ Type: 'bind', Source: '/srv', Target: '/data' }] }),
  {
    ...service('port', 2, 1),
    EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8000, PublishMode: 'host' }] },
  },
];

const isRunning = ({ Status }: Task) => Status?.State === 'running';

/** Two empty nodes become active beside two full ones, and the leader is killed while tasks move. `picky` fails on the new nodes. */
class MovesScenario extends ScriptedScenario {
  private readonly newHosts = this.cluster.hosts.slice(2);
  private readonly specs = [
    ...staying,
    service('picky', 4, 1),
    service('web', this.world.between(7, 11), this.world.between(1, 2)),
    { ...service('alone', 4, 1), UpdateConfig: { Parallelism: 1, Order: 'stop-first' } },
    service('api', this.world.between(2, 5), 1),
  ];
  private isMoving = false;
  /** The task that has left each slot, by the slot's name. */
  private readonly moved = new Map<string, string>();
  private readonly failed = new Set<string>();

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    for (const { engine } of cluster.hosts) engine.volumes.ofImages.set('db', ['/data']);
    await this.setAvailability(this.newHosts, 'pause');
    await this.propose(() =>
      this.specs.map((spec) => {
        const Spec = withStoredDefaults(complete('ServiceSpec', spec));
        return { Action: 'create', Service: { ID: Spec.Name.padEnd(25, '0'), Spec } };
      }),
    );
    await this.pass(15_000);
    const UpdateStatus = {
      State: 'paused' as const,
      StartedAt: '',
      CompletedAt: '',
      Message: '',
      Reasons: [reason('by-user', {})],
    };
    await this.propose(() => [updateIfUnchanged('Service', { ...this.stored('paused'), UpdateStatus })]);
    this.isMoving = true;
    await this.setAvailability(this.newHosts, 'active');
    await this.pass(world.between(0, 15_000));
    await this.restartLeader();
    await this.pass(60_000);
    const view = cluster.leader!.view!;
    for (const name of ['web', 'api', 'alone']) {
      const tasks = [...view.tasksOfService(this.stored(name).ID)].filter(isRunning);
      const counts = cluster.hosts.map(({ nodeID }) => tasks.filter(({ NodeID }) => NodeID === nodeID).length);
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `the nodes have ${counts} tasks of ${name}`);
    }
    return { trace: cluster.trace.digest(), moves: this.moved.size, failures: this.failed.size };
  }

  protected check(view: View): void {
    if (!this.isMoving) return;
    for (const { ID, Spec } of view.list('Service')) {
      const tasks = [...view.tasksOfService(ID)];
      const serving = tasks.filter((task) => isRunning(task) && task.DesiredState === 'running');
      const [replicas, stopsFirst] = [Spec!.Mode!.Replicated!.Replicas!, Spec!.UpdateConfig?.Order === 'stop-first'];
      assert.ok(!stopsFirst || tasks.filter(isRunning).length <= replicas, `a replica of ${Spec!.Name} runs twice`);
      assert.ok(serving.length >= replicas - Number(stopsFirst), `${Spec!.Name} has only ${serving.length} tasks`);
      for (const task of tasks.filter(({ Rebalancing }) => Rebalancing === 'moving')) {
        assert.ok(!staying.some(({ Name }) => Name === Spec!.Name), `${task.Name} moves`);
        assert.equal(this.moved.get(task.Name) ?? task.ID, task.ID, `${task.Name} moves twice`);
        this.moved.set(task.Name, task.ID);
      }
    }
    for (const { engine } of this.newHosts) {
      for (const container of engine.running()) {
        if (view.get('Task', taskOf(container))?.ServiceName !== 'picky') continue;
        engine.exit(container.id, 1);
        this.failed.add(container.id);
      }
    }
    assert.ok(this.failed.size <= 1, 'a service moves again after its task has failed on the new node');
  }
}

export function simulateMoves(world: World) {
  return new MovesScenario(world, { rebalances: true }).run();
}
