import { simulateEach, simulateSeeds } from '../../run-seeds.js';

describe('a cluster whose managers lose most nodes at once', function () {
  this.timeout(3_600_000);

  it('replaces their tasks gradually, keeps those that return, and heals if none does', () =>
    simulateSeeds('mass-silence', { short: 1, full: 10 }, ['kept', 'standIns', 'failovers', 'leaders']));

  it('keeps outdated tasks serving after a partition in a fast update', () => simulateEach('mass-silence', [96042304]));
});
