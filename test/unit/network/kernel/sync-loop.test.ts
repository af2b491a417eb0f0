import assert from 'node:assert/strict';
import { SyncLoop, type SyncScope } from '../../../../src/network/kernel/sync-loop.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const world = (pass: (work: SyncScope) => Promise<void> = async () => {}, isSettled = false) => {
  const clock = new ManualClock();
  const done: SyncScope[] = [];
  const passes = new SyncLoop({
    sync: (work) => {
      done.push(work);
      return pass(work);
    },
    isNeeded: () => true,
    isSettled: () => isSettled,
    clock,
  });
  return { clock, done, passes };
};

describe('synchronisation of the kernel', () => {
  it('combines requests that come while one is running, and reads everything if one of them asks for it', async () => {
    const { done, passes } = world();
    const first = passes.request('changes');
    await Promise.resolve();
    await Promise.all([first, passes.request('changes'), passes.request('all'), passes.request('changes')]);
    assert.deepEqual(done, ['changes', 'all']);
  });

  it('answers a request after its own synchronisation, however many follow', async () => {
    const { clock, passes } = world(() => new Promise((resolve) => clock.after(300, resolve)));
    const waits_ms: number[] = [];
    for (let count = 0; count < 20; count++) {
      const began_ms = clock.monotonic();
      void passes.request('changes').then(() => waits_ms.push(clock.monotonic() - began_ms));
      await clock.advance(250);
    }
    await clock.advance(600);
    assert.equal(waits_ms.length, 20);
    assert.ok(Math.min(...waits_ms) >= 300 && Math.max(...waits_ms) <= 600, String(waits_ms));
  });

  it('misses no request that comes as a run ends', async () => {
    for (let turns = 0; turns < 12; turns++) {
      const { done, passes } = world(async () => {
        if (done.length === 1) void late();
      });
      let asked: Promise<void> | undefined;
      const late = async () => {
        for (let turn = 0; turn < turns; turn++) await Promise.resolve();
        asked = passes.request('changes');
      };
      await passes.request('changes');
      await new Promise(setImmediate);
      await asked;
      assert.equal(done.length, 2, `${turns} turns after the pass`);
    }
  });

  it('runs periodically without requests, until it is closed', async () => {
    const { clock, done, passes } = world();
    await passes.request('changes');
    await clock.advance(7_000);
    assert.deepEqual(done, ['changes', 'all', 'all']);
    await passes.close();
    await passes.request('changes');
    await clock.advance(7_000);
    assert.equal(done.length, 3);
  });

  it('reads the kernel again soon after a change, and otherwise rarely once everything is settled', async () => {
    const { clock, done, passes } = world(undefined, true);
    await passes.request('all');
    await clock.advance(59_000);
    assert.equal(done.length, 1);
    await clock.advance(1_000);
    assert.equal(done.length, 2);
    await clock.advance(10_000);
    passes.recordChange();
    await clock.advance(1_000);
    assert.equal(done.length, 3);
    // One that changes all the time does not keep it busy, and does not put it off.
    for (let passed_ms = 0; passed_ms < 9_000; passed_ms += 100) {
      passes.recordChange();
      await clock.advance(100);
    }
    assert.equal(done.length, 6);
  });
});
