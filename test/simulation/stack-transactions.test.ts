import { simulateSeeds } from './run-seeds.js';

describe('a stack beside other writers, with the leader killed at each step of a deployment', function () {
  this.timeout(3_600_000);

  it('is deployed whole and once', () =>
    simulateSeeds('stack-transactions', { short: 1, full: 18 }, ['conflicts', 'repeated']));
});
