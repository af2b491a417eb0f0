import assert from 'node:assert/strict';
import {
  NotificationBatcher,
  weightOfTables,
} from '../../../../../src/manager/dispatcher/publishing/notification-batcher.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

describe('notifications of nodes', () => {
  /** Tells of everything until now to so many nodes; `told` has how much there was each time. */
  function newsFor(nodes: number) {
    const clock = new ManualClock();
    const told: number[] = [];
    let waiting = 0;
    const gathered = new NotificationBatcher(clock, () => {
      told.push(waiting);
      waiting = 0;
      return nodes;
    });
    const happen = async () => {
      waiting++;
      gathered.schedule();
      await nextTurn();
    };
    return { clock, told, gathered, happen };
  }

  it('are sent in the same turn of the event loop while they go to few nodes', async () => {
    const { told, happen, clock } = newsFor(20);
    for (let at = 0; at < 5; at++) await happen();
    assert.deepEqual(told, [1, 1, 1, 1, 1]);
    assert.equal(clock.waiting, 0);
  });

  it('are batched after they went to many, for half a millisecond each', async () => {
    const { told, happen, clock } = newsFor(400);
    for (let at = 0; at < 5; at++) await happen();
    assert.deepEqual(told, [1], 'the first goes at once');
    await clock.advance(199);
    assert.deepEqual(told, [1]);
    await clock.advance(1);
    assert.deepEqual(told, [1, 4]);
    await clock.advance(1_000);
    await happen();
    assert.deepEqual(told, [1, 4, 1], 'after a rest it goes at once again');
  });

  for (const [entries, pause_ms] of [
    [300, 0],
    [3_000, 155],
    [100_000, 255],
  ] as const) {
    it(`are ${pause_ms} ms apart for ten nodes with ${entries} routes`, async () => {
      const { told, happen, clock } = newsFor(10 + weightOfTables(entries));
      await happen();
      await happen();
      let waited_ms = 0;
      for (; told.length < 2; waited_ms++) await clock.advance(1);
      assert.equal(waited_ms, pause_ms);
    });
  }

  it('are not sent once the manager has stopped', async () => {
    const { told, happen, clock, gathered } = newsFor(400);
    await happen();
    await happen();
    gathered.stop();
    await clock.advance(1_000);
    await happen();
    assert.deepEqual(told, [1]);
  });
});
