import { simulateSeeds } from '../run-seeds.js';

describe('the leader of a simulated cluster', function () {
  this.timeout(3_600_000);

  it('evens out nodes, moves no task twice, and none that has to stay', () =>
    simulateSeeds('moves', { short: 1, full: 10 }, ['moves', 'failures']));

  it('lets good versions past their canaries, and no bad one', () =>
    simulateSeeds('canaries', { short: 1, full: 20 }, ['promotions', 'refusals']));

  it('gives services the replicas that their load needs, without flapping', () =>
    simulateSeeds('autoscaling', { short: 1, full: 5 }, ['changes']));

  it('runs a service once for each planned time, though it is killed each time', () =>
    simulateSeeds('schedules', { short: 1, full: 50 }, ['runs']));
});
