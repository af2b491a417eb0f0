import assert from 'node:assert/strict';
import { seedRange, simulateEach } from '../run-seeds.js';

describe('a simulated cluster', function () {
  this.timeout(3_600_000);

  it('keeps its guarantees with seeds of "cluster" that once failed', () =>
    simulateEach('cluster', [13, 21, 151, 170, 188]));

  it('keeps its guarantees with seeds of "services" that once failed', () => simulateEach('services', [287]));

  it('keeps its guarantees with seeds of "placement" that once failed', () =>
    simulateEach('placement', [16, 91, 158, 193]));

  it('keeps its guarantees with seeds of "rebalancing" that once failed', () => simulateEach('rebalancing', [3]));

  it('may show a rollback that got no answer, although its repetition was refused', () =>
    simulateEach('rebalancing', [37110529]));

  it('keeps a task for requests during which no entry is written', () => simulateEach('proxies', [37328007]));

  it('runs no slot twice while one manager hangs and another is cut off', () => simulateEach('leases', [37610547]));

  it('keeps its guarantees with seeds of "schedules" that once failed', () => simulateEach('schedules', [44]));

  it('stops the older of two running tasks of a slot when another update begins', () =>
    simulateEach('services', [35410533]));

  it('keeps to the parallelism of an update that begins while tasks move', () => simulateEach('cluster', [35810499]));

  it('places a task with the volume of a task that was first reported as stopped', () =>
    simulateEach('clocks', [36106024]));

  it('preempts a task on one node for each of two tasks that are placed together', () =>
    simulateEach('placement', [36604003]));

  it('stops a global task at once on a node that returns too small for it and a starting task', () =>
    simulateEach('placement', [33020444]));

  it("keeps the time at a change of leader, after a restarted manager's clock was minutes ahead", () =>
    simulateEach('upgrades', [33040448]));

  it('waits for a stopping task under a restarted leader whose clock is minutes ahead', () =>
    simulateEach('placement', [41104003], 'shoal.volume.on-loss=start-empty,shoal.local-restarts=off'));

  it('promotes good canaries of a service that usually fails some requests, while another task serves', () =>
    simulateEach('canaries', [42305065]));

  it('moves tasks with the parallelism of updates once a rollback has completed', () =>
    simulateEach('canaries', [74010116]));

  it('blames a task for an exit after its node has restarted it without a manager', () =>
    simulateEach('cluster', [75252204]));

  it('applies retention after the backup of a second service in the same repository', () =>
    simulateEach('volume-backups', [75371304]));

  it('may scale down just after a rise of the load that no node has reported yet', () =>
    simulateEach('autoscaling', [10]));

  // Fixed seeds: any bound on a rate is exceeded by chance with some.
  it('seldom notices a lost node late after it was idle', async () => {
    const sums = await simulateEach('idle', seedRange(1, 20));
    assert.ok(
      sums.get('late')! <= 1 + sums.get('losses')! / 20,
      'too many losses were noticed late, after split votes\nreplay it: npm run simulate -- idle --seeds 20',
    );
  });
});
