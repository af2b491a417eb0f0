import assert from 'node:assert/strict';
import { simulateSeeds } from '../../parallel-seeds.js';
import { features } from './features.js';
import { operations } from './operations.js';
import { simulateFeatures } from './scenario.js';

// `npm run simulate -- features --seeds N` runs more of them. Fewer may not meet every feature at work.
const seeds = Math.max(20, Number(process.env.FEATURES_SEEDS ?? 0));

describe('services with random combinations of all features', function () {
  this.timeout(3_600_000);

  it(`keep the guide's promises, and meet every feature and operation, seeds 1 to ${seeds}`, async () => {
    const sums = await simulateSeeds('features', 1, seeds);
    const missing = [...Object.keys({ ...features, ...operations }), 'notifications', 'repeated'].filter(
      (name) => !sums.get(name),
    );
    assert.deepEqual(missing, [], 'no seed has had these');
  });

  it('repeat a run exactly from the same seed', async () => {
    assert.deepEqual(await simulateFeatures(3), await simulateFeatures(3));
  });
});
