import assert from 'node:assert/strict';
import { simulateSeeds } from '../../parallel-seeds.js';
import { movesPerSeed } from './scenario.js';

// Four seeds have every fault in every phase.
const seeds = Number(process.env.VOLUME_MOVES_SEEDS ?? 4);

describe('moves of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('lose no confirmed write and leave nothing stuck, whatever fails in whichever phase', async () => {
    const sums = await simulateSeeds('volume-moves', 1, seeds);
    assert.equal(sums.get('done')! + sums.get('failed')!, seeds * movesPerSeed);
    for (const what of ['done', 'failed']) assert.ok(sums.get(what)! > 0, `no move is ${what}`);
  });

  it('do so beside other features, and while services are changed', async () => {
    const sums = await simulateSeeds('volume-neighbours', 1, Math.max(2, Math.ceil(seeds / 4)));
    assert.ok(sums.get('done')! > 0);
  });
});
