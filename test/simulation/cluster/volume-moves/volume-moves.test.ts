import { simulateSeeds } from '../../run-seeds.js';

describe('moves of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  // Four consecutive seeds have every fault in every phase.
  it('lose no confirmed write and leave nothing stuck, whatever fails in whichever phase', () =>
    simulateSeeds('volume-moves', { short: 1, full: 50 }, ['done', 'failed']));

  it('do so beside other features, and while services are changed', () =>
    simulateSeeds('volume-neighbours', { short: 1, full: 13 }, ['done']));
});
