import { simulateSeeds } from '../../run-seeds.js';

describe('shoal upgrade --all in a simulated cluster', function () {
  this.timeout(3_600_000);

  it('restarts each daemon once, and again after a late failure, one at a time and managers first, however it is disturbed, while tasks run on', () =>
    simulateSeeds('upgrade-all', { short: 1, full: 10 }, ['failure', 'interrupt', 'kill', 'question']));
});
