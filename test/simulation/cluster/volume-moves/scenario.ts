import assert from 'node:assert/strict';
import { trash_ms } from '../../../../src/model/trash.js';
import type { World } from '../../world.js';
import { MovingScenario, phases } from './moving-scenario.js';

const movesPerSeed = 20;
const hour_ms = 3_600_000;

/** A database is moved again and again, and each move meets a fault. Consecutive seeds go through all pairs of a phase and a fault. */
class FaultsScenario extends MovingScenario {
  async run(seed: number) {
    await this.found();
    const Mounts = [{ Type: 'volume', Source: 'data', Target: '/data' }];
    await this.create({ Name: 'db', TaskTemplate: { ContainerSpec: { Image: 'db', Mounts } } });
    await this.settle();
    await this.thereAndBack();
    for (let count = 0; count < movesPerSeed; count++) await this.moveWithFault(seed * movesPerSeed + count);
    await this.plainDrain();
    await this.passWeek();
    assert.equal(this.counts.done + this.counts.failed, movesPerSeed, 'not every move has ended');
    return { trace: this.cluster.trace.digest(), ...this.counts, starts: this.databases.starts };
  }

  private get holder() {
    return this.holdersOf('data')[0]!;
  }

  private otherHost() {
    return this.oneOf(this.cluster.hosts.filter((host) => host !== this.holder));
  }

  private async thereAndBack(): Promise<void> {
    this.story = 'a move without faults';
    for (const target of [this.otherHost(), this.holder]) {
      const starts = this.databases.starts;
      const move = await this.move('data', target);
      await this.reach(move, 'done');
      await this.settle();
      this.checkEnd(move);
      assert.equal(this.databases.starts, starts + 1, 'a move costs more than one start');
    }
    this.counts.done = 0;
  }

  private async moveWithFault(number: number): Promise<void> {
    const { world } = this;
    const faults = Object.entries(this.faults);
    const [name, fault] = faults[number % faults.length]!;
    const phase = phases[Math.floor(number / faults.length) % phases.length]!;
    const isDrain = world.oneIn(3);
    this.story = `${name} in the phase ${phase} of a ${isDrain ? 'drain' : 'move'}`;
    const starts = this.databases.starts;
    const move = await (isDrain ? this.drain(this.holder) : this.move('data', this.otherHost()));
    await this.reach(move, phase);
    this.tell(this.story);
    await fault(move);
    const isRefused = name === 'cancel' || name === 'full target';
    if (isRefused) await this.settle();
    else await this.pass(world.oneIn(6) ? world.between(15_000, 30_000) : world.between(50, 3_000));
    await this.recover();
    const isDone = this.checkEnd(move);
    if (isRefused && phase === 'waiting') {
      assert.ok(!isDone, `the move is done after ${this.story}`);
      assert.equal(this.databases.starts, starts, `${this.story} has cost the task`);
    }
    await this.activate();
  }

  /** Without a move the task waits for its node, however empty the others are. */
  private async plainDrain(): Promise<void> {
    this.story = 'a plain drain';
    const { holder } = this;
    const known = this.view.count('VolumeChange');
    await this.setAvailability([holder], 'drain');
    await this.pass(5_000);
    assert.deepEqual(
      this.cluster.hosts.flatMap(({ engine }) => engine.running()).length,
      0,
      'db runs in a plain drain',
    );
    await this.activate();
    await this.settle();
    assert.ok(this.holder === holder && this.view.count('VolumeChange') <= known, 'a plain drain has moved data');
  }

  private async passWeek(): Promise<void> {
    const copies = () => [...this.view.list('VolumeCopy')].filter(({ Purpose }) => Purpose === 'moved').length;
    const skip = async (time_ms: number) => {
      for (const { error } of this.cluster.hosts) error.wall_ms += time_ms;
      await this.setAvailability([this.holder], 'active'); // wakes the leader: timers do not follow the time of day
      await this.settle();
    };
    this.story = 'a week';
    const kept = copies();
    await skip(trash_ms - 2 * hour_ms);
    assert.ok(kept > 0 && copies() === kept, 'an old copy is removed before a week has passed');
    await skip(3 * hour_ms);
    assert.equal(copies(), 0, 'an old copy is left after a week');
  }
}

export function simulateVolumeMoves(world: World, seed: number) {
  return new FaultsScenario(world, { rebalances: true }).run(seed);
}
