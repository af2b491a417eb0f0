import assert from 'node:assert/strict';
import { removeNode } from '../../../../src/manager/membership/removal.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import type { ServiceSpecInit } from '../../../../src/model/types.js';
import { processClock, type World } from '../../world.js';
import { type Move, MovingScenario, phases } from './moving-scenario.js';
import { replicas, service, setups } from './setups.js';

const roundsPerSeed = 7;

/** Volumes of services with other features are moved, while their owner changes them or something fails. */
class NeighboursScenario extends MovingScenario {
  private db = '';
  private specs: ServiceSpecInit[] = [];

  private readonly operations: Record<string, (move: Move) => unknown> = {
    nothing: () => {},
    'an update': () => this.update(this.oneOf(this.specs).Name!),
    'an update of all': async () => {
      for (const { Name } of this.specs) await this.update(Name!);
    },
    'a rollback': async () => {
      await this.update(this.db);
      await this.pass(this.world.between(0, 1_000));
      await this.request(this.db, {}, '&rollback=previous');
    },
    'down and up': async () => {
      const { Mode } = this.stored(this.db).Spec!;
      await this.request(this.db, replicas(0));
      await this.pass(this.world.between(0, 3_000));
      await this.request(this.db, { Mode });
    },
    'removal and creation': async () => {
      await this.remove();
      await this.pass(this.world.between(0, 3_000));
      await this.create(...this.specs);
    },
    'a new user': async ({ volumes }) => {
      if (this.cluster.hosts.filter((host) => host.volumes.read(volumes[0]!)).length > 2) return;
      this.specs.push(service(`${this.db}-late`, [volumes[0]!]));
      await this.create(this.specs.at(-1)!);
    },
    'a crash of the program': ({ source, volumes }) => {
      for (const { id } of source.volumes.usersOf(volumes)) source.engine.exit(id, 1);
    },
    'a pause of the source': async ({ source }) => {
      await this.setAvailability([source], 'pause');
      await this.pass(this.world.between(0, 3_000));
      await this.activate();
    },
    'a drain of the target': async ({ target }) => {
      await this.setAvailability([target], 'drain');
      await this.pass(this.world.between(0, 5_000));
      await this.setAvailability([target], 'active');
    },
    'start-empty': () =>
      this.request(this.db, {}, '&startEmpty=1').then(
        () => assert.fail('data that is being moved is given up'),
        (error) => assert.equal(error.code, 'failed-precondition', error.message),
      ),
  };

  async run(seed: number) {
    await this.found();
    const TaskHistoryRetentionLimit = this.oneOf([0, 1, 5]);
    await this.propose(() => {
      const cluster = this.view.cluster()!;
      const Spec = { ...cluster.Spec!, Orchestration: { TaskHistoryRetentionLimit } };
      return [updateIfUnchanged('Cluster', { ...cluster, Spec })];
    });
    const names = Object.keys(setups);
    for (let round = 0; round < roundsPerSeed; round++)
      await this.round(round, names[(seed * roundsPerSeed + round) % names.length]!);
    await this.loseWorker();
    await this.moveForConstraint();
    return { trace: this.cluster.trace.digest(), ...this.counts, starts: this.databases.starts };
  }

  private async round(round: number, setup: string): Promise<void> {
    const { world } = this;
    const data = `data${round}`;
    await this.setUp(`db${round}`, setups[setup]!(`db${round}`, data), setup);
    if (setup === 'no replicas') {
      await this.request(this.db, replicas(0));
      await this.settle();
    }
    // A task that is never restarted survives neither the loss of its node nor its own end.
    const events: typeof this.operations = world.oneIn(3) ? this.faults : this.operations;
    const isFatal = (name: string) => setup === 'no restarts' && /source|target|leader|crash/.test(name);
    const [name, event] = this.oneOf(Object.entries(events).filter(([name]) => !isFatal(name)));
    const phase = this.oneOf(phases);
    const volume = setup === 'a template' ? `${data}-${world.between(1, 5)}` : data;
    const holders = this.holdersOf(volume);
    const isDrain = holders.length > 1 || world.oneIn(3);
    this.story = `${name} in the phase ${phase} of a ${isDrain ? 'drain' : 'move'} with ${setup}`;
    const others = this.cluster.hosts.filter((host) => !holders.includes(host));
    const move = await (isDrain ? this.drain(this.oneOf(holders)) : this.move(volume, this.oneOf(others)));
    await this.reach(move, phase);
    this.tell(this.story);
    await event(move);
    await this.pass(events === this.faults && world.oneIn(3) ? 25_000 : world.between(50, 3_000));
    await this.recover();
    if (setup === 'no replicas') {
      await this.request(this.db, replicas(1));
      await this.settle();
    }
    const isDone = this.checkEnd(move);
    assert.ok(isDone || name !== 'nothing', `the move has failed after ${this.story}`);
    await this.activate();
    if (setup === 'a template' && isDrain) await this.awaitRebalancing();
    await this.remove();
    await this.settle();
  }

  /** A node is empty and active again, beside one with several replicas. */
  private async awaitRebalancing(): Promise<void> {
    await this.settle();
    const state = () => [this.databases.starts, this.view.count('VolumeChange')];
    const before = state();
    await this.pass(30_000);
    assert.deepEqual(state(), before, 'rebalancing moves a task with a volume');
  }

  /** The worker is lost during a move from or to it, and removed, or its data is given up. Only data that was nowhere else is lost with it. */
  private async loseWorker(): Promise<void> {
    const { cluster, world } = this;
    const worker = cluster.hosts.at(-1)!;
    const isSource = world.oneIn(2);
    await this.setAvailability(isSource ? cluster.managers : [worker], 'pause');
    await this.setUp('last', [service('last', ['last'])], 'one replica');
    await this.activate();
    const phase = this.oneOf(phases);
    this.story = `the loss of the ${isSource ? 'source' : 'target'} in the phase ${phase}`;
    const move = await this.move('last', isSource ? this.oneOf(cluster.managers) : worker);
    await this.reach(move, phase);
    this.tell(this.story);
    worker.powerOff();
    const isRemoved = world.oneIn(2);
    await this.pass(isRemoved && world.oneIn(2) ? world.between(100, 1_000) : 25_000);
    const isDone = this.view.get('VolumeChange', move.id)!.Phase === 'done';
    const isDataLost = isSource !== isDone;
    if (isDataLost) this.databases.giveUp('last');
    if (!isRemoved) {
      if (isDataLost) await this.request('last', {}, '&startEmpty=1');
      await this.pass(world.between(0, 3_000));
      return this.recover();
    }
    const clock = processClock(world, 1, () => true);
    await this.complete(removeNode(cluster.leader!.manager!, clock, worker.nodeID, true));
    if (isDataLost && isDone && cluster.setting('shoal.volume.on-loss') === 'wait') {
      // The move has left a copy on its source, so the owner has to choose.
      await this.pass(25_000);
      const waits = [...this.view.tasksOfService(this.stored('last').ID)].map(({ Status }) => Status?.Err);
      assert.match(waits.join(), /shoal volume promote/, `after ${this.story} no task waits for the copy`);
      await this.request('last', {}, '&startEmpty=1');
    }
    await this.settle();
  }

  /** The owner changes a constraint first, and then moves the volume for which the update waits. */
  private async moveForConstraint(): Promise<void> {
    await this.setUp('bound', [service('bound', ['bound'])], 'one replica');
    const target = this.oneOf(this.cluster.managers.filter((host) => !this.holdersOf('bound').includes(host)));
    const Placement = { Constraints: [`node.id==${target.nodeID}`] };
    await this.request('bound', { TaskTemplate: { ...this.stored('bound').Spec!.TaskTemplate, Placement } });
    await this.pass(this.world.between(0, 10_000));
    this.story = 'a move to the node that a new constraint names';
    const move = await this.move('bound', target);
    await this.settle();
    assert.ok(this.checkEnd(move), `${this.story} has failed`);
    assert.equal(this.stored('bound').UpdateStatus?.State, 'completed');
  }

  private async setUp(db: string, specs: ServiceSpecInit[], setup: string): Promise<void> {
    [this.db, this.specs, this.story] = [db, specs, `the creation of ${setup}`];
    for (const spec of specs) {
      await this.create(spec);
      await this.settle();
    }
  }

  private remove(): Promise<void> {
    return this.propose(() =>
      this.specs.map(({ Name }) => ({ Action: 'remove', Kind: 'Service', ID: this.stored(Name!).ID })),
    );
  }
}

export function simulateMovesBesideFeatures(world: World, seed: number) {
  return new NeighboursScenario(world, { rebalances: true }).run(seed);
}
