import assert from 'node:assert/strict';
import type { Task } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';

const interval_ms = 15_000;
const watched = { 'shoal.lb.discovery': '15s' };
/** `single` has no other task that the proxy could send to, so keeping its task would only make the gap longer. */
const unhurried = ['shop', 'blog'];
const prompt = ['plain', 'single'];

const isInRotation = ({ DesiredState, Status }: Task) => DesiredState === 'running' && Status?.State === 'running';

/** A proxy asks for the tasks of two services as Traefik does, while all replicas are drained off one node, move, are updated and scaled down. */
class ProxiesScenario extends ScriptedScenario {
  /** The tasks that the proxy sends to, by service. */
  private readonly known = new Map<string, string[]>();
  /** When each task was first seen out of rotation while it ran. */
  private readonly leftAt = new Map<string, number>();
  private isLeaderRestarting = false;
  private polls = 0;

  async run() {
    const { cluster, world } = this;
    await cluster.found();
    const [first, ...others] = cluster.hosts as [Host, ...Host[]];
    await this.setAvailability(others, 'pause');
    await this.createService('shop', world.between(2, 4), 'start-first', { Labels: watched });
    await this.createService('blog', world.between(3, 4), 'stop-first', { Labels: watched });
    await this.createService('plain', 3, 'stop-first');
    await this.createService('single', 1, 'stop-first', { Labels: watched });
    await this.pass(15_000 + world.between(0, interval_ms));
    this.poll();
    this.watchRequests();

    await this.setAvailability([first], 'drain'); // before there is a node to move to, or rebalancing would be first
    await this.step(() => this.setAvailability([others[0]!], 'active'));
    await this.step(() => this.setAvailability(cluster.hosts, 'active'));
    await this.step(() =>
      this.changeSpecs([...unhurried, ...prompt], (spec) => ({
        ...spec,
        TaskTemplate: { ...spec.TaskTemplate!, ForceUpdate: 1 },
      })),
    );
    await this.step(() =>
      this.changeSpecs(unhurried, (spec) => ({ ...spec, Mode: { ...spec.Mode!, Replicated: { Replicas: 1 } } })),
    );
    return { trace: cluster.trace.digest(), polls: this.polls, stops: this.leftAt.size };
  }

  /** Makes the change, perhaps loses the leader in its middle, and waits until only tasks in rotation run. */
  private async step(change: () => Promise<void>): Promise<void> {
    await change();
    await this.pass(this.world.between(12_000, 30_000));
    if (this.world.oneIn(2)) {
      this.isLeaderRestarting = true;
      await this.restartLeader();
      await this.pass(10_000);
      this.isLeaderRestarting = false;
    }
    await this.pass(150_000);
    const view = this.cluster.leader!.view!;
    for (const { ID, Spec } of view.list('Service')) {
      const running = [...view.tasksOfService(ID)].filter(({ Status }) => Status?.State === 'running');
      assert.equal(running.length, Spec!.Mode!.Replicated!.Replicas, `running tasks of ${Spec!.Name}`);
      assert.ok(running.every(isInRotation), `a task of ${Spec!.Name} is kept for ever`);
    }
  }

  private poll(): void {
    const view = this.cluster.checks.latest()!;
    for (const name of unhurried) {
      const tasks = [...view.tasksOfService(view.byName('Service', name)!.ID)].filter(isInRotation);
      this.known.set(
        name,
        tasks.map(({ ID }) => ID),
      );
    }
    this.polls++;
    this.world.after(interval_ms, () => this.poll());
  }

  /** A task may be kept for its requests. They end without an entry, so `check` would not see until when they lasted. */
  private watchRequests(): void {
    const { cluster, world } = this;
    const busy = cluster.hosts.flatMap(({ process }) => process?.plane.drainingTasks() ?? []);
    for (const id of busy) if (this.leftAt.has(id)) this.leftAt.set(id, world.now_ms);
    world.after(1_000, () => this.watchRequests());
  }

  protected check(view: View): void {
    const running = new Set(this.cluster.hosts.flatMap(({ engine }) => engine.running().map(taskOf)));
    for (const [name, taskIDs] of this.known) {
      assert.notEqual(taskIDs.length, 0, `the proxy has no task of ${name}`);
      for (const id of taskIDs) assert.ok(running.has(id), `the proxy sends to ${id} of ${name}, which has stopped`);
    }
    const { now_ms } = this.world;
    for (const task of view.list('Task')) {
      if (task.Status?.State !== 'running' || task.DesiredState === 'running') continue;
      if (!this.leftAt.has(task.ID) || this.isLeaderRestarting) this.leftAt.set(task.ID, now_ms);
    }
    for (const [id, left_ms] of this.leftAt) {
      const { ServiceName = '', Status, Rebalancing } = view.get('Task', id) ?? {};
      if (Rebalancing === 'moving') continue; // it waits for its connections
      const isKept = Status?.State === 'running' && now_ms - left_ms > 10_000;
      assert.ok(!isKept || !prompt.includes(ServiceName), `a task of ${ServiceName} is kept, though that helps nobody`);
    }
  }
}

export function simulateProxies(world: World) {
  return new ProxiesScenario(world, { rebalances: true }).run();
}
