import { itInFull } from '../helpers/seeds.js';
import { simulateEach, simulateSeeds } from './run-seeds.js';

describe('watched releases', function () {
  this.timeout(3_600_000);

  it('are rolled back within 30 s if they crash or fail requests, and never for faults around them', () =>
    simulateSeeds('releases', { short: 1, full: 20 }, ['good', 'crashes', 'failsHalf', 'lostLeaders']));

  itInFull('are not blamed for a crash in a burst of errors that the new leader has not seen', () =>
    simulateEach('releases', [73040414]),
  );

  itInFull(
    'are rolled back although a restart has left only a handful of old requests, two or three of them failed',
    () => simulateEach('releases', [75186114, 91067305]),
  );

  itInFull('are not blamed for three bursts of errors that each touch two slices', () =>
    simulateEach('releases', [31010423]),
  );

  itInFull('are not compared with an old task that lost its node', () => simulateEach('releases', [73186305]));
});
