import assert from 'node:assert/strict';
import { TickTimer } from '../../../../src/raft/driver/tick-timer.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the ticks of a member', () => {
  const setUp = (due: number) => {
    const clock = new ManualClock();
    const world = { clock, due, counts: [] as number[], late: 0, timer: undefined as unknown as TickTimer };
    world.timer = new TickTimer({
      clock,
      tick_ms: 100,
      ticksUntilDue: () => world.due,
      onTicks: (count) => world.counts.push(count),
      onLate: () => world.late++,
    });
    world.timer.start();
    return world;
  };

  it('come one by one while each may have an effect, and otherwise together', async () => {
    const { clock, counts } = setUp(1);
    await clock.advance(300);
    assert.deepEqual(counts, [1, 1, 1]);
    const idle = setUp(3);
    await idle.clock.advance(600);
    assert.deepEqual(idle.counts, [3, 3]);
  });

  it('are announced as late after a stall, and only then', async () => {
    const world = setUp(5);
    await world.clock.advance(2_000);
    assert.equal(world.late, 0);
    world.clock.skip(700);
    await world.clock.advance(0);
    assert.deepEqual([world.late, world.counts.at(-1)], [1, 5]);
  });

  it('are counted before a message that depends on them, and none twice', async () => {
    const { clock, counts, timer } = setUp(5);
    await clock.advance(250);
    timer.catchUp();
    timer.catchUp();
    assert.deepEqual(counts, [2]);
    await clock.advance(250);
    assert.deepEqual(counts, [2, 3]);
  });

  it('come sooner once one is due sooner', async () => {
    const world = setUp(5);
    await world.clock.advance(150);
    world.due = 1;
    world.timer.update();
    assert.deepEqual(world.counts, [1]);
    await world.clock.advance(50);
    assert.deepEqual(world.counts, [1, 1]);
  });

  it('count at most five for the time in which the process was stopped', async () => {
    const { clock, counts, timer } = setUp(20);
    clock.skip(60_000);
    timer.catchUp();
    await clock.advance(100);
    assert.ok(counts.reduce((sum, count) => sum + count) <= 5, String(counts));
  });

  it('end when they are stopped, also by one of them', async () => {
    const world = setUp(1);
    world.counts.push = () => {
      world.timer.stop();
      return 0;
    };
    await world.clock.advance(1_000);
    assert.equal(world.counts.length, 0);
    world.timer.catchUp();
  });
});
