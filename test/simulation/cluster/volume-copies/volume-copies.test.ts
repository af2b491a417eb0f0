import assert from 'node:assert/strict';
import { simulateEach, simulateSeeds } from '../../parallel-seeds.js';

// Of each scenario. Six seeds have every story and every kind of service.
const seeds = Number(process.env.VOLUME_COPIES_SEEDS ?? 2);

describe('copies and backups of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('stay whole and keep former data, whatever fails or changes during a round or a promotion', async () => {
    const sums = await simulateSeeds('volume-copies', 1, seeds);
    for (const what of ['states', 'promotions']) assert.ok(sums.get(what)! > 0, `there are no ${what}`);
  });

  it('do so with seeds that once failed', () => simulateEach('volume-copies', [19, 21, 81, 99, 183, 273]));

  it('let a database serve within 30 s of a power cut, and only from a copy that its labels allow', async () => {
    const sums = await simulateSeeds('volume-failover', 1, seeds);
    assert.ok(sums.get('failovers')! >= 2 * seeds);
  });

  it('fail over with seeds that once failed', () => simulateEach('volume-failover', [20, 125]));

  it('are made once for each planned time, and restored exactly or not at all', async () => {
    const sums = await simulateSeeds('volume-backups', 1, seeds);
    for (const what of ['snapshots', 'restores']) assert.ok(sums.get(what)! > 0, `there are no ${what}`);
  });

  it('are restored with seeds that once failed', () => simulateEach('volume-backups', [53]));
});
