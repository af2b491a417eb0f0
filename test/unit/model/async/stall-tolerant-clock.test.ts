import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { StallTolerantClock, startDeadline } from '../../../../src/model/async/stall-tolerant-clock.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { scaled } from '../../../helpers/seeds.js';

describe('the stall-tolerant clock', () => {
  it('keeps real time while the process runs, whether it is read or not', async () => {
    const real = new ManualClock();
    const clock = new StallTolerantClock(real);
    await real.advance(60_000);
    assert.equal(clock.monotonic(), 60_000);
    assert.equal(clock.now(), real.now());
  });

  it('hardly advances over a stall, never goes back, and never outruns real time', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.record({ stall_ms: fc.nat(20_000), run_ms: fc.nat(2_000) }), { maxLength: 8 }),
        async (life) => {
          const real = new ManualClock();
          const clock = new StallTolerantClock(real);
          let ran_ms = 0;
          let before_ms = 0;
          for (const { stall_ms, run_ms } of life) {
            real.skip(stall_ms);
            await real.advance(run_ms);
            ran_ms += run_ms;
            const now_ms = clock.monotonic();
            assert.ok(now_ms >= before_ms && now_ms <= real.monotonic());
            before_ms = now_ms;
          }
          assert.ok(before_ms >= ran_ms, `${before_ms} of ${ran_ms}`);
          assert.ok(before_ms <= ran_ms + 650 * life.length, `${before_ms} of ${ran_ms}`);
        },
      ),
      { numRuns: scaled(50) },
    );
  });

  it('wakes the process once for all timers that are due at about the same time', async () => {
    const real = new ManualClock();
    const clock = new StallTolerantClock(real);
    const calls: string[] = [];
    const repeat = (name: string, delay_ms: number) => {
      clock.after(delay_ms, () => {
        calls.push(`${name} ${real.monotonic()}`);
        repeat(name, delay_ms);
      });
    };
    await real.advance(7);
    repeat('a', 500);
    await real.advance(300);
    repeat('b', 496);
    repeat('c', 1_000);
    await real.advance(60_000 - 307);
    assert.equal(real.waiting, 1);
    calls.length = 0;
    await real.advance(1_000);
    assert.deepEqual(calls.sort(), ['a 60500', 'a 61000', 'b 60500', 'b 61000', 'c 60500']);
  });

  it('keeps timers that repeat together while it is late itself', async () => {
    const real = new ManualClock();
    const clock = new StallTolerantClock(real);
    let calls = 0;
    const repeat = () =>
      clock.after(500, () => {
        calls++;
        repeat();
      });
    repeat();
    repeat();
    for (let tick = 0; tick < 20; tick++) {
      await real.advance(400);
      real.skip(200);
      await real.advance(0);
      assert.equal(real.waiting, 1);
      await real.advance(400);
    }
    assert.equal(calls, 80);
  });

  it('calls the others nevertheless when one fails or is cancelled, also by one of them', async () => {
    const real = new ManualClock();
    const clock = new StallTolerantClock(real);
    const calls: string[] = [];
    const uncaught = new Promise((resolve) => {
      const listeners = process.listeners('uncaughtException');
      process.removeAllListeners('uncaughtException').once('uncaughtException', (error) => {
        for (const listener of listeners) process.on('uncaughtException', listener);
        resolve(error.message);
      });
    });
    clock.after(1_000, () => {
      cancel();
      throw new Error('broken');
    });
    const cancel = clock.after(1_000, () => calls.push('cancelled'));
    clock.after(1_000, () => calls.push('other'));
    clock.after(1_500, () => calls.push('later'));
    await real.advance(2_000);
    assert.equal(await uncaught, 'broken');
    assert.deepEqual(calls, ['other', 'later']);
  });

  it('keeps a deadline from expiring with the first timer after a stall', async () => {
    const real = new ManualClock();
    const clock = new StallTolerantClock(real);
    let late = 0;
    startDeadline(clock, 3_000, () => late++);
    await real.advance(1_000);
    real.skip(60_000);
    await real.advance(1_300);
    assert.equal(late, 0);
    await real.advance(700);
    assert.equal(late, 1);
    await real.advance(60_000);
    assert.equal(late, 1);
  });

  it('lets a deadline be cancelled, however often it was postponed', async () => {
    const real = new ManualClock();
    const clock = new StallTolerantClock(real);
    const cancel = startDeadline(clock, 3_000, () => assert.fail('it was cancelled'));
    real.skip(10_000);
    await real.advance(1_000);
    cancel();
    await real.advance(60_000);
  });
});
