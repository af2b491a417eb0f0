import assert from 'node:assert/strict';
import type { World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import { Operator, type SimulatedRun } from './operator.js';

const faultsPerSeed = 8;

/** Runs meet a fault at any moment of their life. Some are of a service with `shoal.at-most-one`, which is scaled up meanwhile. */
class OneOffScenario extends Operator {
  private readonly faults: Record<string, (node: Host, manager: Host, run: SimulatedRun) => unknown> = {
    'dead client': (_node, _manager, run) => run.disconnect(),
    'dead manager': (_node, manager) => manager.kill(),
    'dead leader': () => this.cluster.leader?.kill(),
    'dead daemon': (node) => node.kill(),
    'power cut': (node) => node.powerOff(),
    'stopped engine': (node) => node.engine.shutDown(),
    'partitioned node': (node) => this.isolate(node),
    'partitioned manager': (_node, manager) => this.isolate(manager),
    'crash without managers': async (node, _manager, run) => {
      this.isolate(node);
      await this.wait(8);
      if (this.isRunning(run)) node.engine.exit(this.containerOf(run)!.container.id, 1);
    },
    prune: (node) => node.engine.prune(),
  };

  async run() {
    await this.found();
    await this.create('web', '-p 8080:80');
    await this.create('db', '--at-most-one --replicas 0');
    const { check } = this.world;
    this.world.check = () => {
      check();
      const running = this.hosts.flatMap(({ engine }) => engine.running()).filter(({ name }) => name.startsWith('db.'));
      assert.ok(running.length <= 1, `db runs twice: ${running.map(({ name }) => name)}`);
    };
    await this.outlastElections();
    await this.loseAllTraces();
    let starts = 0;
    for (let count = 0; count < faultsPerSeed; count++) starts += await this.meetFault();
    return { trace: this.cluster.trace.digest(), starts };
  }

  private async outlastElections(): Promise<void> {
    const [worker, manager] = [this.hosts.at(-1)!, this.cluster.managers.find((one) => one !== this.cluster.leader)!];
    const run = await this.start('web', { node: worker.nodeID }, manager);
    await this.restartLeader();
    for (const other of this.cluster.managers) if (other !== manager) other.kill();
    await this.wait(90);
    await this.recover();
    await this.setAvailability([worker], 'drain');
    await this.wait(70);
    assert.ok(this.isRunning(run), 'an election, a lost quorum or a drain has killed the run');
    assert.deepEqual(await this.finish(run), { exitCode: 0 });
    await this.setAvailability([worker], 'active');
  }

  /** The command ends, and its container is pruned, before any manager has heard of its start. */
  private async loseAllTraces(): Promise<void> {
    const worker = this.hosts.at(-1)!;
    const run = this.begin('web', { node: worker.nodeID });
    await this.until('the start is ordered', () => this.view.get('Task', run.id)?.DesiredState === 'complete');
    for (const manager of this.cluster.managers) this.cluster.cut(worker, manager);
    await this.pass(1_000, () => this.isRunning(run));
    worker.kill();
    worker.engine.removeExternally(this.containerOf(run)!.container.id);
    await this.recover();
    await this.untilRemoved(run);
    assert.notEqual(run.result!.exitCode, 0);
  }

  private async meetFault(): Promise<number> {
    const [name, fault] = this.oneOf(Object.entries(this.faults));
    const [service, node, manager] = [
      this.oneOf(['web', 'db']),
      this.oneOf(this.hosts),
      this.oneOf(this.cluster.managers),
    ];
    this.cluster.trace.add(`fault: ${name}, run of ${service} on ${node.name} through ${manager.name}`);
    const run = this.begin(service, { node: node.nodeID }, manager);
    await this.pass(this.world.between(1, this.oneOf([100, 500, 5_000])));
    if (service === 'db') await this.shoal('service scale --detach db=1');
    await fault(node, manager, run);
    await this.wait(this.oneOf([1, 20, 90]));
    await this.recover();
    const succeeds = this.isRunning(run) && this.world.oneIn(2);
    if (succeeds) node.engine.exit(this.containerOf(run)!.container.id, 0);
    else run.disconnect();
    await this.untilRemoved(run);
    assert.ok(succeeds || run.result?.exitCode !== 0, `exit code 0 after: ${name}`);
    if (service === 'db') {
      await this.until('db starts', () => this.replicas('db').length);
      await this.shoal('service scale --detach db=0');
    }
    return this.startsOf(run);
  }

  private async recover(): Promise<void> {
    this.cluster.heal();
    for (const host of this.hosts) host.powerOn();
    await this.wait(15);
  }
}

export function simulateOneOffTasks(world: World) {
  return new OneOffScenario(world).run();
}
