import assert from 'node:assert/strict';
import { simulateEach, simulateSeeds } from '../parallel-seeds.js';
import { simulate } from './scenario.js';

// `npm run simulate -- cluster --seeds N` runs more of them.
const seeds = Number(process.env.CLUSTER_SEEDS ?? 15);
const perTest = 50;
/** Each has found a bug once. */
const notable = [13, 21, 151, 170, 188];

describe('a cluster with crashes, partitions and failing engines', function () {
  this.timeout(3_600_000);

  for (let from = 1; from <= seeds; from += perTest) {
    const to = Math.min(from + perTest - 1, seeds);
    it(`keeps its guarantees and converges, seeds ${from} to ${to}`, async () => {
      const sums = await simulateSeeds('cluster', from, to - from + 1);
      assert.ok((sums.get('acknowledged') ?? 0) > 0, 'nothing was ever declared');
    });
  }

  it('keeps them with seeds that once failed', () => simulateEach('cluster', notable));

  it('notices a lost node within three heartbeats after it was idle, and takes no other for lost', async () => {
    const sums = await simulateSeeds('idle', 1, Number(process.env.IDLE_SEEDS ?? 10));
    for (const what of ['losses', 'restarts', 'cuts']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
    assert.ok(
      sums.get('late')! <= 1 + sums.get('losses')! / 20,
      'too many losses were noticed late, after split votes',
    );
  });

  it('takes no node for lost that waits for a dead manager during a long election', () => simulateEach('idle', [86]));

  it('writes within 3 s of losing a leader 80 ms away, and takes no healthy or restarting node for lost', async () => {
    const sums = await simulateSeeds('far', 1, Number(process.env.FAR_SEEDS ?? 10));
    for (const what of ['losses', 'restarts']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('repeats a run exactly from the same seed', async () => {
    assert.deepEqual(await simulate(3), await simulate(3));
  });
});
