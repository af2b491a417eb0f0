import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import { isDesiredUp } from '../../../../src/model/task/task-states.js';
import type { ServiceSpec } from '../../../../src/model/types.js';
import type { View } from '../../../../src/store/view.js';
import type { World } from '../../world.js';
import { taskOf } from '../hosts/engine.js';
import type { Host } from '../hosts/host.js';
import { ScriptedScenario } from '../scripted-scenario.js';

const faultsPerSeed = 8;

/** A database with one replica and the label `shoal.at-most-one` meets one fault after the other. After every event, one container runs at most. */
class LeasesScenario extends ScriptedScenario {
  private readonly started = new Set<string>();
  private readonly lease_ms = this.oneOf([10_000, 15_000]);
  private creations = 0;

  /** Each leaves the repair to `recover`. */
  private readonly faults: Record<string, (holder: Host) => unknown> = {
    cut: (holder) => this.isolate(holder),
    'dead daemon': (holder) => holder.kill(),
    'hanging daemon': (holder) => {
      this.isolate(holder);
      holder.stalledUntil_ms = this.world.now_ms + this.world.between(5_000, 45_000);
    },
    'power cut': (holder) => holder.powerOff(),
    'dead engine': (holder) => holder.engine.crash('live'),
    'cut after a restart was announced': async (holder) => {
      holder.stop({ isRestart: true }).catch((error) => this.cluster.failed(error));
      await this.pass(10_000, () => holder.process === undefined);
      this.isolate(holder);
      await this.pass(40_000);
    },
    'cut, and a new leader during the wait': async (holder) => {
      await this.cutOff(holder);
      await this.pass(this.world.between(1_000, 8_000));
      await this.restartLeader();
    },
    'cut, and clocks that are set forward': async (holder) => {
      await this.cutOff(holder);
      await this.pass(5_000);
      for (const { error } of this.cluster.hosts) error.wall_ms += 2 * 3_600_000;
      await this.setAvailability([holder], 'pause');
    },
    'cut, down and up': async (holder) => {
      await this.cutOff(holder);
      await this.scale(0);
      await this.pass(this.world.between(100, 3_000));
      await this.scale(1);
    },
    'cut, removal and creation': async (holder) => {
      await this.cutOff(holder);
      await this.propose(() => [{ Action: 'remove', Kind: 'Service', ID: this.stored('db').ID }]);
      await this.create();
    },
    'a cut of one direction': (holder) => {
      for (const other of this.cluster.hosts) if (other !== holder) this.cluster.cut(other, holder);
    },
    'a start that hangs in the engine': async (holder) => {
      await this.update();
      const isGranted = (host: Host) =>
        [...host.engine.containers.values()].some(
          (one) => one.phase === 'created' && this.cluster.leader?.view?.get('Lease', 'db.1')?.TaskID === taskOf(one),
        );
      await this.pass(30_000, () => this.cluster.hosts.some(isGranted));
      const next = this.cluster.hosts.find(isGranted) ?? holder;
      next.engine.hang();
      await this.pass(200);
      next.kill();
      await this.pass(40_000);
    },
    'no majority': async (holder) => {
      for (const manager of this.cluster.managers.filter((one) => one !== holder).slice(0, 2)) manager.kill();
      await this.pass(this.lease_ms + 5_000);
      assert.equal(this.running().length, 0, 'a task runs on without a majority');
    },
  };

  async run() {
    const { cluster, world } = this;
    for (const host of cluster.hosts) {
      host.rate = world.between(985, 1_015) / 1_000;
      host.watchdog.lateness_ms = world.between(0, 2_500);
    }
    await cluster.found({ 'shoal.local-restarts': 'on' });
    const { check } = world;
    world.check = () => {
      check();
      const running = this.running();
      assert.ok(running.length <= 1, `db runs twice: ${running.map(({ host, name }) => `${name} on ${host.name}`)}`);
      for (const { name } of running) this.started.add(name);
    };
    await this.create();
    await this.settle('the creation');
    await this.withoutFaults();
    await this.rebootBeforeStart();
    await this.hangInStop();
    for (let count = 0; count < faultsPerSeed; count++) {
      const [name, fault] = this.oneOf(Object.entries(this.faults));
      cluster.trace.add(`fault: ${name}`);
      await fault(this.holder);
      await this.pass(world.oneIn(3) ? world.between(1_000, 20_000) : 45_000);
      await this.recover(name);
    }
    await this.removeNode();
    await this.propose(() => [{ Action: 'remove', Kind: 'Service', ID: this.stored('db').ID }]);
    await this.pass(10_000);
    assert.equal(cluster.leader!.view!.count('Lease'), 0, 'a lease is left');
    const kills = cluster.hosts.reduce((sum, { watchdog }) => sum + watchdog.kills, 0);
    return { trace: cluster.trace.digest(), starts: this.started.size, kills };
  }

  /** Planned changes wait for no lease to run out, and restarts of daemons cost no task. */
  private async withoutFaults(): Promise<void> {
    const replace = async (what: string, change: () => Promise<void>) => {
      const before = this.started.size;
      await change();
      await this.pass(this.lease_ms - 1_000, () => this.started.size > before);
      assert.ok(this.started.size > before, `${what} waits for a lease`);
      await this.settle(what);
    };
    await replace('an update', () => this.update());
    const drained = this.holder;
    await replace('a drain', () => this.setAvailability([drained], 'drain'));
    await this.setAvailability([drained], 'active');
    await replace('a scale down and up', async () => {
      await this.scale(0);
      // Otherwise the leader may see only the second change, and keep the task.
      await this.pass(1_000, () => ![...this.cluster.leader!.view!.list('Task')].some(isDesiredUp));
      await this.scale(1);
    });
    const before = this.started.size;
    this.holder.restart('stop', 25_000).catch((error) => this.cluster.failed(error));
    await this.pass(45_000);
    await this.restartLeader();
    await this.pass(this.lease_ms);
    assert.deepEqual([this.started.size, this.running().length], [before, 1], 'a restart has cost the task');
    const [lease] = this.cluster.leader!.view!.list('Lease');
    assert.equal(lease?.Milliseconds, this.lease_ms, 'the lease stays extended');
  }

  /** The permit of a container that was only created goes with its machine. Managers may not have heard of that container. */
  private async rebootBeforeStart(): Promise<void> {
    const [worker] = this.cluster.hosts.slice(-1) as [Host];
    await this.setAvailability(this.cluster.managers, 'pause');
    const known = new Set(worker.engine.containers.keys());
    const isKnownToManagers = this.world.oneIn(2);
    if (isKnownToManagers) await this.update();
    else {
      await this.scale(0);
      await this.pass(5_000);
      await this.scale(1);
    }
    const created = () => [...worker.engine.containers].find(([id]) => !known.has(id))?.[1];
    const isReported = () => this.cluster.leader?.view?.get('Task', taskOf(created()!))?.Status?.State === 'ready';
    await this.pass(10_000, () => created() !== undefined && (!isKnownToManagers || isReported()));
    assert.equal(created()?.phase, 'created');
    worker.powerOff();
    await this.pass(200);
    await this.recover('a reboot before a start');
  }

  /** The engine answers all else, so its node stays up. */
  private async hangInStop(): Promise<void> {
    const { holder } = this;
    const { latency_ms } = holder.engine;
    holder.engine.latency_ms = (call) => (call === 'stop' ? 600_000 : latency_ms(call));
    await this.setAvailability([holder], 'drain');
    await this.pass(20_000);
    assert.ok(this.running()[0]?.host === holder, 'a task is killed within its grace period and the margin');
    const hasMoved = () => this.running().some(({ host }) => host !== holder);
    await this.pass(70_000, hasMoved);
    assert.ok(hasMoved(), 'a stop that hangs keeps the successor from starting');
    holder.engine.latency_ms = latency_ms;
    holder.engine.crash('live');
    await this.recover('a stop that hangs');
  }

  /** A worker keeps its lease whichever manager is cut off from the others. Then it is cut off itself, and removed as by `node rm --force`. */
  private async removeNode(): Promise<void> {
    const { managers, hosts } = this.cluster;
    const worker = hosts.at(-1)!;
    // A manager that still hangs from the last fault would make it two of three.
    await this.pass(50_000, () => hosts.every((host) => host.stalledUntil_ms + 5_000 < this.world.now_ms));
    await this.setAvailability(managers, 'drain');
    await this.pass(30_000, () => this.running()[0]?.host === worker);
    await this.setAvailability(managers, 'active');
    const before = this.started.size;
    for (const manager of managers) {
      this.isolate(manager, managers);
      await this.pass(this.lease_ms + 1_000);
      this.cluster.heal();
      await this.pass(5_000);
    }
    assert.deepEqual(
      [this.started.size, this.running().length],
      [before, 1],
      'a minority of managers has cost the task',
    );
    this.isolate(worker);
    await this.propose(() => [{ Action: 'remove', Kind: 'Node', ID: worker.nodeID }]);
    await this.pass(this.lease_ms + 10_000);
    assert.ok(managers.includes(this.holder), 'the task of a removed node has no successor');
  }

  protected check(view: View): void {
    for (const { Name, Status } of view.list('Task'))
      assert.ok(!['failed', 'rejected'].includes(Status?.State ?? ''), `${Name} counts as a failure: ${Status?.Err}`);
  }

  private running() {
    return this.cluster.hosts.flatMap((host) => host.engine.running().map(({ name }) => ({ host, name })));
  }

  private get holder(): Host {
    return this.running()[0]?.host ?? assert.fail('db does not run');
  }

  /** Returns once the others have a leader. They may need the vote of a manager that still hangs from the last fault. */
  private async cutOff(host: Host): Promise<void> {
    this.isolate(host);
    const hang_ms = Math.max(0, ...this.cluster.managers.map((one) => one.stalledUntil_ms - this.world.now_ms));
    await this.pass(hang_ms + 20_000, () => (this.cluster.leader ?? host) !== host);
  }

  private async recover(after: string): Promise<void> {
    this.cluster.heal();
    for (const host of this.cluster.hosts) {
      host.engine.resume();
      host.powerOn();
    }
    await this.pass(8_000);
    await this.setAvailability(this.cluster.hosts, 'active');
    await this.settle(after);
  }

  private async settle(after: string): Promise<void> {
    const isSettled = () => {
      const view = this.cluster.leader?.view;
      const wanted = [...(view?.list('Task') ?? [])].filter(({ DesiredState }) => DesiredState !== 'shutdown');
      const isGranted = [...(view?.list('Lease') ?? [])].some((one) => one.TaskID === wanted[0]?.ID && !one.IsRevoked);
      return wanted.length === 1 && wanted[0]!.Status?.State === 'running' && isGranted && this.running().length === 1;
    };
    await this.pass(90_000, isSettled);
    await this.pass(this.world.between(1_000, 6_000));
    await this.pass(90_000, isSettled);
    assert.ok(isSettled(), `db does not run again after ${after}`);
  }

  private create(): Promise<void> {
    const Spec = withStoredDefaults(
      complete('ServiceSpec', {
        Name: 'db',
        Labels: { 'shoal.at-most-one': 'true', 'shoal.at-most-one.lease': `${this.lease_ms}ms` },
        UpdateConfig: { Parallelism: 1, Order: this.oneOf(['stop-first', 'start-first']), FailureAction: 'continue' },
        TaskTemplate: { ContainerSpec: { Image: 'db' } },
      }),
    );
    return this.propose(() => [{ Action: 'create', Service: { ID: `db${++this.creations}x`.padEnd(25, '0'), Spec } }]);
  }

  private update(): Promise<void> {
    return this.changeSpecs(['db'], (spec) => ({
      ...spec,
      TaskTemplate: { ...spec.TaskTemplate!, ForceUpdate: spec.TaskTemplate!.ForceUpdate + 1 },
    }));
  }

  private scale(Replicas: number): Promise<void> {
    return this.changeSpecs(
      ['db'],
      (spec): ServiceSpec => ({ ...spec, Mode: { ...spec.Mode!, Replicated: { Replicas } } }),
    );
  }
}

export function simulateLeases(world: World) {
  return new LeasesScenario(world).run();
}
