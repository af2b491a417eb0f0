import assert from 'node:assert/strict';
import { simulateEach, simulateSeeds } from '../parallel-seeds.js';

// `npm run simulate -- services --seeds N` runs more of them, `.ci/run` 140.
const seeds = Number(process.env.SERVICES_SEEDS ?? 25);
const perTest = 250;
/** The same with clocks that are set: `npm run simulate -- clocks --seeds N`. */
const clocksSeeds = Number(process.env.CLOCKS_SEEDS ?? 10);
/** And with daemons of two versions: `npm run simulate -- upgrades --seeds N`. */
const upgradesSeeds = Number(process.env.UPGRADES_SEEDS ?? 10);
/** `npm run simulate -- rebalancing --seeds N`. */
const rebalancingSeeds = Number(process.env.REBALANCING_SEEDS ?? 10);
/** With 20 planned times each: `npm run simulate -- schedules --seeds N`. */
const schedulesSeeds = Number(process.env.SCHEDULES_SEEDS ?? 5);

describe('a cluster with jobs, constraints, reservations, rollbacks and failing specs', function () {
  this.timeout(3_600_000);

  for (let from = 1; from <= seeds; from += perTest) {
    const to = Math.min(from + perTest - 1, seeds);
    it(`respects parallelism and placement, and converges, seeds ${from} to ${to}`, async () => {
      const sums = await simulateSeeds('services', from, to - from + 1);
      for (const what of ['acknowledged', 'handovers', 'steps', 'drains', 'faults']) {
        assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
      }
    });
  }

  it('does so with a seed that once failed', () => simulateEach('services', [287]));

  it('converges while its daemons are upgraded one by one, and has the newest feature level then', async () => {
    const sums = await simulateSeeds('upgrades', 1, upgradesSeeds);
    assert.ok((sums.get('acknowledged') ?? 0) > 0);
  });

  it('keeps all that while tasks move to nodes that return', async () => {
    const sums = await simulateSeeds('rebalancing', 1, rebalancingSeeds);
    assert.ok((sums.get('moves') ?? 0) > 0);
  });

  it('evens out nodes, moves no task twice, and none that has to stay', async () => {
    const sums = await simulateSeeds('moves', 1, 4);
    for (const what of ['moves', 'failures']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('restarts no pinned task, and each other one once at most, while a link flaps for ten minutes', async () => {
    const sums = await simulateSeeds('outages', 1, Number(process.env.OUTAGES_SEEDS ?? 2));
    for (const what of ['outages', 'replaced']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('knows the volumes of all nodes, and starts no task on an empty one in place of its own', async () => {
    const sums = await simulateSeeds('volumes', 1, 4);
    assert.ok((sums.get('volumes') ?? 0) > 0);
  });

  it('stops no task that a proxy which discovers tasks still sends to, and slows no other service down', async () => {
    const sums = await simulateSeeds('proxies', 1, Number(process.env.PROXIES_SEEDS ?? 4));
    for (const what of ['polls', 'stops']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('stops no task that the kernel of a restarting node still sends to', async () => {
    const sums = await simulateSeeds('restarts', 1, Number(process.env.RESTARTS_SEEDS ?? 4));
    for (const what of ['restarts', 'tasks']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('never runs a slot twice that has the label shoal.at-most-one', async () => {
    const sums = await simulateSeeds('leases', 1, Number(process.env.LEASES_SEEDS ?? 3));
    for (const what of ['starts', 'kills']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('lets good versions past their canaries, and no bad one', async () => {
    const sums = await simulateSeeds('canaries', 1, Number(process.env.CANARIES_SEEDS ?? 8));
    for (const what of ['promotions', 'refusals']) assert.ok((sums.get(what) ?? 0) > 0, `there were no ${what}`);
  });

  it('runs the services with the highest priority where room is short', async () => {
    const sums = await simulateSeeds('placement', 1, Number(process.env.PLACEMENT_SEEDS ?? 20));
    assert.ok((sums.get('preemptions') ?? 0) > 0);
    await simulateEach('placement', [91, 158, 193]); // these have failed
  });

  it('gives services the replicas that their load needs, without flapping', async () => {
    const sums = await simulateSeeds('autoscaling', 1, Number(process.env.AUTOSCALING_SEEDS ?? 2));
    assert.ok((sums.get('changes') ?? 0) > 0);
  });

  it('runs a service once for each planned time, though its leader is killed each time', async () => {
    const sums = await simulateSeeds('schedules', 1, schedulesSeeds);
    assert.equal(sums.get('runs'), 20 * schedulesSeeds);
    await simulateEach('schedules', [44]); // this has failed
  });

  it('is not misled by clocks that were set, and converges when nothing fails', async () => {
    const sums = await simulateSeeds('clocks', 1, clocksSeeds);
    assert.ok((sums.get('acknowledged') ?? 0) > 0);
  });
});
