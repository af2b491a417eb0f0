import { itInFull } from '../../../helpers/seeds.js';
import { simulateEach, simulateSeeds } from '../../run-seeds.js';

describe('moves of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  // Four consecutive seeds have every fault in every phase.
  it('lose no confirmed write and leave nothing stuck, whatever fails in whichever phase', () =>
    simulateSeeds('volume-moves', { short: 1, full: 50 }, ['done', 'failed']));

  itInFull('leave a copy for which the task waits if the target is removed', () =>
    simulateEach('volume-neighbours', [8]),
  );

  it('do so beside other features, and while services are changed', () =>
    simulateSeeds('volume-neighbours', { short: 1, full: 13 }, ['done']));
});
