import { simulateSeeds } from '../../run-seeds.js';

describe('an owner who does ordinary things in random order', function () {
  this.timeout(3_600_000);

  it('can always recover the newest good data, by the commands that the status prints', () =>
    simulateSeeds('owner', 1, ['snapshots', 'advice']));
});
