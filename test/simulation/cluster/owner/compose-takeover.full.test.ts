import { assertRepeatable, simulateSeeds } from '../../run-seeds.js';

describe('an owner who takes a Compose project over amid faults', function () {
  this.timeout(3_600_000);

  it('never has two writers, and ends with either the containers or the tasks on the same data', () =>
    simulateSeeds('owner-takeover', { short: 3, full: 20 }, ['takeovers', 'undoneTakeovers', 'takeoverFaults']));

  it('does the same again with the same seed', () => assertRepeatable('owner-takeover'));
});
