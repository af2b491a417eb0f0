import { simulateSeeds } from './run-seeds.js';

describe('generated stacks', function () {
  this.timeout(3_600_000);

  it('are deployed as their dry runs say, not changed by a second deployment, and rolled back', () =>
    simulateSeeds('deployments', { short: 1, full: 4 }, []));
});
