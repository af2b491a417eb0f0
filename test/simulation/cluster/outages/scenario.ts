import assert from 'node:assert/strict';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { ServiceSpecInit, Task, TaskSpecInit } from '../../../../src/model/types.js';
import { isServing } from '../../../../src/network/routes/published-routes.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import { ScriptedScenario } from '../scripted-scenario.js';

const flapping_ms = 10 * 60_000;
const slowStart_ms = 30_000;

function service(Name: string, Replicas: number, container = {}, task: TaskSpecInit = {}): ServiceSpecInit {
  return {
    Name,
    Mode: { Replicated: { Replicas } },
    TaskTemplate: { ContainerSpec: { Image: 'web', StopGracePeriod: 1e9, ...container }, ...task },
    EndpointSpec: { Ports: [{ TargetPort: 80 }] },
  };
}

/** Each has its own reason why no task can take its place. */
const pinned: readonly ServiceSpecInit[] = [
  service('volume', 1, { Mounts: [{ Type: 'volume', Source: 'data', Target: '/data' }] }),
  service('constraint', 1, {}, { Placement: { Constraints: ['node.labels.tier==a'] } }),
  service('once', 1, {}, { RestartPolicy: { Condition: 'none' } }),
  { ...service('global', 1), Mode: { Global: {} } },
];
/** Its successor is not healthy yet when the first cut is over. */
const slow = service('slow', 1, { Healthcheck: { Test: ['CMD', 'true'], Interval: slowStart_ms * 1e6 } });

/** The links of one node, which may be the leader, fail for up to a minute, again and again. In the end its daemon is killed, and it reboots. */
class OutagesScenario extends ScriptedScenario {
  private readonly victim = this.oneOf(this.cluster.hosts);
  private readonly others = this.cluster.hosts.filter((host) => host !== this.victim);
  /** By slot: the tasks that have served there. */
  private readonly ran = new Map<string, Set<string>>();
  /** Their machine has lost power. */
  private dead: readonly Task[] = [];
  private outages = 0;

  async run() {
    const { cluster, world } = this;
    await this.deploy();
    const kept = pinned.map(({ Name }) => this.onVictim(Name!)[0]!);
    const slowTask = this.onVictim('slow')[0]!;
    const end_ms = world.now_ms + flapping_ms;
    await this.cutOff(12_000, kept);
    await this.awaitAdoption([...kept, slowTask]);
    while (world.now_ms < end_ms) {
      await this.pass(world.between(0, 40_000));
      await this.cutOff(world.between(12_000, 60_000), kept);
      if (!world.oneIn(3)) await this.awaitAdoption(kept);
    }
    await this.awaitAdoption(kept);
    await this.create([service('late', 4)]);
    await this.pass(5_000);
    assert.equal(this.onVictim('late').length, 0, 'new tasks go to a node that flaps');
    const replaced = this.replaced.length;
    await this.restartSlowly(kept, false);
    await this.restartSlowly(kept, true);
    assert.equal(this.onVictim('volume').length, 1);
    return { trace: cluster.trace.digest(), outages: this.outages, replaced };
  }

  /** The engine takes longer to tell of its containers than a node usually has to report. */
  private async restartSlowly(kept: readonly Task[], losesPower: boolean): Promise<void> {
    const { victim } = this;
    if (losesPower) victim.powerOff();
    else victim.kill();
    await this.pass(45_000);
    if (losesPower) this.dead = kept;
    const usual = victim.engine.latency_ms;
    victim.engine.latency_ms = (call) => (call === 'inspect' ? 5_000 : usual(call));
    if (losesPower) victim.powerOn();
    else victim.start();
    if (losesPower) await this.pass(30_000);
    else await this.awaitAdoption(kept);
    victim.engine.latency_ms = usual;
  }

  private async deploy(): Promise<void> {
    // Where connections are held, nodes run a health check before the engine does. That one must fail too.
    for (const { engine } of this.cluster.hosts) {
      const run = engine.run.bind(engine);
      engine.run = async (id, ...rest) =>
        engine.age_ms(id) < slowStart_ms ? { exitCode: 1, output: '' } : run(id, ...rest);
    }
    await this.cluster.found();
    await this.propose(() => {
      const node = this.view.get('Node', this.victim.nodeID)!;
      return [updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec!, Labels: { tier: 'a' } } })];
    });
    await this.setAvailability(this.others, 'pause');
    await this.create([...pinned, slow]);
    await this.pass(5_000);
    await this.setAvailability(this.others, 'active');
    await this.create([service('web', 12)]);
    await this.pass(45_000);
    assert.ok(this.onVictim('web').length > 0);
  }

  private create(specs: readonly ServiceSpecInit[]): Promise<void> {
    return this.propose(() =>
      specs.map((spec) => {
        const Spec = withStoredDefaults(complete('ServiceSpec', spec));
        return { Action: 'create', Service: { ID: Spec.Name.padEnd(25, '0'), Spec } };
      }),
    );
  }

  private async cutOff(time_ms: number, kept: readonly Task[]): Promise<void> {
    for (const other of this.others) {
      this.cluster.cut(this.victim, other);
      this.cluster.cut(other, this.victim);
    }
    await this.pass(time_ms);
    for (const { name, plane } of this.others)
      for (const { ID, Name } of kept) assert.ok(!plane!.routesTo(ID), `${name} routes to ${Name}, which is cut off`);
    assert.equal(this.onVictim('web').length, 0);
    this.outages++;
    this.cluster.heal();
  }

  private async awaitAdoption(tasks: readonly Task[]): Promise<void> {
    const isRouted = ({ ID }: Task) => this.cluster.hosts.every(({ plane }) => plane!.routesTo(ID));
    await this.pass(20_000, () => tasks.every(isRouted));
    const running = this.victim.engine.running().map(taskOf);
    for (const task of tasks) assert.ok(running.includes(task.ID) && isRouted(task), `${task.Name} is not kept`);
  }

  protected check(view: View): void {
    for (const { ID, Name } of [...view.list('Task')].filter(isServing)) {
      assert.ok(!this.dead.some((task) => task.ID === ID), `${Name} is adopted, though it has ended`);
      const ran = this.ran.getOrInsertComputed(Name, () => new Set()).add(ID);
      assert.ok(ran.size <= 2, `${Name} is replaced twice`);
    }
  }

  private get replaced(): string[] {
    return [...this.ran].flatMap(([name, { size }]) => (size > 1 ? [name] : []));
  }

  private get view(): View {
    return this.cluster.leader!.view!;
  }

  private onVictim(name: string): Task[] {
    return [...this.view.tasksOfNode(this.victim.nodeID)].filter(
      (task) => task.ServiceName === name && isServing(task),
    );
  }
}

export function simulateOutages(world: World) {
  return new OutagesScenario(world, { rebalances: true }).run();
}
