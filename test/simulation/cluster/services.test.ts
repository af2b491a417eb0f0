import { itInFull } from '../../helpers/seeds.js';
import { simulateEach, simulateSeeds } from '../run-seeds.js';

describe('a cluster with jobs, constraints, reservations, rollbacks and failing specs', function () {
  this.timeout(3_600_000);

  it('respects parallelism and placement, and converges', () =>
    simulateSeeds('services', { short: 2, full: 140 }, ['acknowledged', 'handovers', 'steps', 'drains', 'faults']));

  itInFull('converges when a manager learns from a snapshot that a job was adopted', () =>
    simulateEach('services', [74010142]),
  );

  itInFull('respects parallelism when moves wait for their successors', () => simulateEach('services', [39010649]));

  it('converges while its daemons are upgraded one by one, and has the newest feature level then', () =>
    simulateSeeds('upgrades', { short: 1, full: 30 }, ['acknowledged']));

  itInFull('keeps all that while tasks move to nodes that return', () =>
    simulateSeeds('rebalancing', { short: 1, full: 20 }, ['moves']),
  );

  itInFull('keeps acknowledged entries when a manager is killed as it starts a segment, and later loses power', () =>
    simulateEach('rebalancing', [31010437]),
  );

  it('runs the services with the highest priority where room is short', () =>
    simulateSeeds('placement', { short: 1, full: 40 }, ['preemptions']));

  it('is not misled by clocks that were set, and converges when nothing fails', () =>
    simulateSeeds('clocks', { short: 1, full: 20 }, ['acknowledged']));
});
