import assert from 'node:assert/strict';
import { ReleaseQueue } from '../../../../src/network/traffic/release-queue.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('the release of held clients', () => {
  for (const [count, early] of [
    [50, 5],
    [10_000, 253],
  ] as const) {
    it(`lets ${count} go in order: ${early} within 0.1 s, and all within four seconds`, async () => {
      const clock = new ManualClock();
      const queue = new ReleaseQueue(clock);
      const released: number[] = [];
      const clients = Array.from({ length: count }, (_, at) => ({ retry: () => released.push(at) }));
      for (const client of [...clients, clients[1]!]) queue.add(client);
      await clock.advance(100);
      assert.equal(released.length, early);
      await clock.advance(3900);
      assert.deepEqual([released, clock.waiting], [[...clients.keys()], 0]);
    });
  }
});
