import assert from 'node:assert/strict';
import { simulateSeeds } from '../../parallel-seeds.js';

/** `npm run simulate -- upgrade-all --seeds N` runs more of them. */
const seeds = 6;

describe('shoal upgrade --all in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('restarts each daemon once, and again after a late failure, one at a time and managers first, however it is disturbed, while tasks run on', async () => {
    const sums = await simulateSeeds('upgrade-all', 1, seeds);
    for (const what of ['failure', 'interrupt', 'kill', 'question']) assert.ok((sums.get(what) ?? 0) > 0, what);
  });
});
