import { simulateSeeds } from '../run-seeds.js';

describe('a cluster whose tasks and nodes come and go', function () {
  this.timeout(3_600_000);

  it('restarts no pinned task, and each other one once at most, while a link flaps for ten minutes', () =>
    simulateSeeds('outages', 0.5, ['outages', 'replaced']));

  it('knows the volumes of all nodes, and starts no task on an empty one in place of its own', () =>
    simulateSeeds('volumes', 2, ['volumes']));

  it('stops no task that a proxy which discovers tasks still sends to, and slows no other service down', () =>
    simulateSeeds('proxies', 1, ['polls', 'stops']));

  it('stops no task that the kernel of a restarting node still sends to', () =>
    simulateSeeds('restarts', 1, ['restarts', 'tasks']));

  it('restarts crashed tasks, and sends them no traffic meanwhile, during ten minutes without managers', () =>
    simulateSeeds('without-managers', 0.5, ['crashes']));

  it('never runs a slot twice that has the label shoal.at-most-one', () =>
    simulateSeeds('leases', 1, ['starts', 'kills']));
});
