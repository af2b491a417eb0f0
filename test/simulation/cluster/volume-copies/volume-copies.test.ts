import { simulateSeeds } from '../../run-seeds.js';

describe('copies and backups of volumes in a simulated cluster', function () {
  this.timeout(3_600_000);

  // Six consecutive seeds of each scenario have every story and every kind of service.
  it('stay whole and keep former data, whatever fails or changes during a round or a promotion', () =>
    simulateSeeds('volume-copies', { short: 1, full: 6 }, ['states', 'promotions']));

  it('let a database serve within 30 s of a power cut, and only from a copy that its labels allow', () =>
    simulateSeeds('volume-failover', { short: 1, full: 6 }, ['failovers']));

  it('are made once for each planned time, and restored exactly or not at all', () =>
    simulateSeeds('volume-backups', { short: 1, full: 6 }, ['snapshots', 'restores']));

  it('keep the newest good data recoverable while their owner does ordinary things in random order', () =>
    simulateSeeds('owner-recovery', { short: 1, full: 10 }, ['snapshots', 'advice']));
});
