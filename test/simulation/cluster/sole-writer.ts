import assert from 'node:assert/strict';
import { complete } from '../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import { isDesiredUp } from '../../../src/model/task/task-states.js';
import type { World } from '../world.js';
import type { Host } from './hosts/host.js';
import { ScriptedScenario } from './scripted-scenario.js';

/**
 * A database on NFS, with one replica and no label, in a cluster with one manager. Its node meets each fault while its owner changes the service.
 * After every event, one container runs at most.
 */
class SoleWriterScenario extends ScriptedScenario {
  readonly #started = new Set<string>();
  #creations = 0;

  readonly #faults: Record<string, (holder: Host) => unknown> = {
    'a stall': (holder) => {
      this.isolate(holder);
      holder.stalledUntil_ms = this.world.now_ms + this.world.between(3_000, 10_000);
    },
    'a network partition': (holder) => this.isolate(holder),
    'a dead daemon': (holder) => holder.kill(),
    'a dead engine with live containers': (holder) => holder.engine.crash('live'),
    'a power cut': (holder) => holder.powerOff(),
  };

  readonly #changes: Record<string, (holder: Host) => unknown> = {
    nothing: () => {},
    'an update': () =>
      this.changeSpecs(['db'], (spec) => ({
        ...spec,
        TaskTemplate: { ...spec.TaskTemplate!, ForceUpdate: spec.TaskTemplate!.ForceUpdate + 1 },
      })),
    'a drain': (holder) => this.setAvailability([holder], 'drain'),
    'a scale down and up': async () => {
      await this.#scale(0);
      await this.pass(this.world.between(100, 3_000));
      await this.#scale(1);
    },
    'a removal and a new creation': async () => {
      await this.propose(() => [{ Action: 'remove', Kind: 'Service', ID: this.stored('db').ID }]);
      await this.#create();
    },
  };

  async run() {
    const { cluster, world } = this;
    await cluster.found({ 'shoal.local-restarts': 'on' });
    const { check } = world;
    world.check = () => {
      check();
      const running = this.#running();
      assert.ok(running.length <= 1, `db runs twice: ${running.map(({ host, name }) => `${name} on ${host.name}`)}`);
      for (const { name } of running) this.#started.add(name);
    };
    await this.setAvailability(cluster.managers, 'pause');
    await this.#create();
    await this.#recover('its creation');
    for (const [what, change] of Object.entries(this.#changes)) {
      const [[name, fault], holder] = [this.oneOf(Object.entries(this.#faults)), this.#running()[0]!.host];
      cluster.trace.add(`${name} and ${what}`);
      for (const step of world.oneIn(2) ? [fault, change] : [change, fault]) {
        await step(holder);
        await this.pass(world.oneIn(2) ? world.between(0, 300) : world.between(300, 8_000));
      }
      await this.pass(world.between(5_000, 20_000));
      await this.#recover(`${name} and ${what}`);
    }
    await this.#loseManager();
    await this.#loseNode();
    return { trace: cluster.trace.digest(), starts: this.#started.size };
  }

  async #loseManager(): Promise<void> {
    const before = this.#running();
    this.cluster.managers[0]!.powerOff();
    await this.pass(60_000);
    assert.deepEqual(this.#running(), before, 'the loss of the only manager has stopped db');
    await this.#recover('the return of the manager');
    assert.deepEqual(this.#running(), before, 'the return of the manager has replaced db');
  }

  async #loseNode(): Promise<void> {
    const { host } = this.#running()[0]!;
    host.powerOff();
    await this.pass(20_000);
    assert.match(this.#wanted()[0]!.Status!.Err, /which is down and may still run the previous task/);
    await this.confirmOff(host.nodeID);
    await this.pass(20_000, () => this.#running().length > 0);
    assert.equal(this.#running().length, 1, 'db does not start although its node is known to be off');
  }

  protected check(): void {}

  #running() {
    return this.cluster.hosts.flatMap((host) => host.engine.running().map(({ name }) => ({ host, name })));
  }

  #wanted() {
    return [...(this.cluster.leader?.view?.list('Task') ?? [])].filter(isDesiredUp);
  }

  async #recover(after: string): Promise<void> {
    const { cluster } = this;
    cluster.heal();
    for (const host of cluster.hosts) {
      host.engine.resume();
      host.powerOn();
    }
    await this.pass(12_000);
    await this.setAvailability(
      cluster.hosts.filter((host) => !cluster.managers.includes(host)),
      'active',
    );
    const isSettled = () =>
      this.#wanted().length === 1 && this.#wanted()[0]!.Status?.State === 'running' && this.#running().length === 1;
    await this.pass(90_000, isSettled);
    assert.ok(isSettled(), `db does not run after ${after}: ${this.#wanted().map(({ Status }) => Status?.Err)}`);
  }

  #create(): Promise<void> {
    const DriverConfig = { Name: 'local', Options: { type: 'nfs', device: ':/export' } };
    const Mounts = [{ Type: 'volume', Source: 'data', Target: '/data', VolumeOptions: { DriverConfig } }];
    const Spec = withStoredDefaults(
      complete('ServiceSpec', {
        Name: 'db',
        UpdateConfig: { Parallelism: 1, Order: this.oneOf(['stop-first', 'start-first']), FailureAction: 'continue' },
        TaskTemplate: { ContainerSpec: { Image: 'db', Mounts } },
      }),
    );
    return this.propose(() => [{ Action: 'create', Service: { ID: `db${++this.#creations}x`.padEnd(25, '0'), Spec } }]);
  }

  #scale(Replicas: number): Promise<void> {
    return this.changeSpecs(['db'], (spec) => ({ ...spec, Mode: { ...spec.Mode!, Replicated: { Replicas } } }));
  }
}

export function simulateSoleWriter(world: World) {
  return new SoleWriterScenario(world, { managers: 1, workers: 3 }).run();
}
