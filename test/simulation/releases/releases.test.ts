import { itInFull } from '../../helpers/seeds.js';
import { simulateSeeds } from '../run-seeds.js';

describe('releases', function () {
  this.timeout(3_600_000);

  it('keep the rules of the manual, through incidents and lost leaders', () =>
    simulateSeeds('releases', { short: 1, full: 15 }, ['good', 'failsHalf']));

  itInFull('meet every kind of story', () =>
    simulateSeeds('releases', { short: 1, full: 5 }, [
      'crashes',
      'paused',
      'data',
      'job',
      'seed',
      'refusedSchema',
      'lostLeaders',
    ]),
  );
});
