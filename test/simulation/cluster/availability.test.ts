import { itInFull } from '../../helpers/seeds.js';
import { simulateEach, simulateSeeds } from '../run-seeds.js';

describe('a cluster whose tasks and nodes come and go', function () {
  this.timeout(3_600_000);

  it('restarts no pinned task, and each other one once at most, while a link flaps for ten minutes', () =>
    simulateSeeds('outages', { short: 1, full: 5 }, ['outages', 'replaced']));

  it('knows the volumes of all nodes, and starts no task on an empty one in place of its own', () =>
    simulateSeeds('volumes', { short: 2, full: 20 }, ['volumes']));

  it('stops no task that a proxy which discovers tasks still sends to, and slows no other service down', () =>
    simulateSeeds('proxies', { short: 1, full: 12 }, ['polls', 'stops']));

  it('stops no task that the kernel of a restarting node still sends to', () =>
    simulateSeeds('restarts', { short: 1, full: 12 }, ['restarts', 'tasks']));

  it('restarts crashed tasks, and sends them no traffic meanwhile, during ten minutes without managers', () =>
    simulateSeeds('without-managers', { short: 1, full: 5 }, ['crashes']));

  itInFull(
    'restarts crashed tasks, keeps leases and alerts the owner while the only manager cannot write for ten minutes',
    () => simulateSeeds('full-disk', { short: 1, full: 5 }, ['crashes']),
  );

  it('never runs a slot twice that has the label shoal.at-most-one', () =>
    simulateSeeds('leases', { short: 1, full: 10 }, ['starts', 'kills']));

  it('never runs a single replica on shared storage twice, and keeps it running without its only manager', () =>
    simulateSeeds('sole-writer', { short: 1, full: 20 }, ['starts']));

  itInFull('gives its lease to the next task after a quick scale down and up', () =>
    simulateEach('leases', [93041306]),
  );
});
