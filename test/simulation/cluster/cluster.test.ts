import { assertRepeatable, simulateEach, simulateSeeds } from '../run-seeds.js';

describe('a cluster with crashes, partitions and failing engines', function () {
  this.timeout(3_600_000);

  it('keeps its guarantees and converges', () => simulateSeeds('cluster', { short: 1, full: 25 }, ['acknowledged']));

  it('notices a lost node within three heartbeats after it was idle, and takes no other for lost', () =>
    simulateSeeds('idle', { short: 1, full: 80 }, ['losses', 'restarts', 'cuts']));

  it('takes no node for lost that waits for a dead manager during a long election', () => simulateEach('idle', [86]));

  it('writes within 3 s of losing a leader 80 ms away, and takes no healthy or restarting node for lost', () =>
    simulateSeeds('far', { short: 1, full: 10 }, ['losses', 'restarts']));

  it('repeats a run exactly from the same seed', () => assertRepeatable('cluster'));
});
