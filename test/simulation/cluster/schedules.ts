import assert from 'node:assert/strict';
import { statusOfNewJob } from '../../../src/features/schedules/service-writes.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../src/model/service/spec-defaults.js';
import type { World } from '../world.js';
import { Cluster } from './cluster.js';
import { ScheduleRules } from './schedule-rules.js';

/** What the clocks of the simulation say at its start (`processClock`). */
const epoch_ms = 1_700_000_000_000;
const period_ms = 10_000;
/** An election, and a job of a tenth of a second. */
const late_ms_max = 6_000;
const dueTimes = 20;

/** A service is due every ten seconds, and whoever leads is killed each time: there is one run for each planned time. Others show the `ScheduleRules`. */
export async function simulateSchedules(world: World, seed: number) {
  const cluster = new Cluster(world, 1);
  await cluster.found();
  const now = () => epoch_ms + world.now_ms;
  const Spec = withStoredDefaults(
    complete('ServiceSpec', {
      Name: 'tick',
      Labels: { 'shoal.schedule': `@every ${period_ms / 1000}s`, 'shoal.schedule.overlap': 'replace' },
      TaskTemplate: { ContainerSpec: { Image: 'web', Command: ['sh', '-c', 'sleep 0.1'] } },
    }),
  );
  const Service = { ID: 'tick'.padEnd(25, '0'), Spec, ...statusOfNewJob(Spec, now()) };
  const rules = new ScheduleRules(now());
  const Operations = [{ Action: 'create', Service }, ...rules.operations()];
  let created = false;
  cluster.leader?.propose({ Time: new Date(now()).toISOString(), Operations }).then(
    () => (created = true),
    (error) => cluster.failed(error),
  );
  await world.run(world.now_ms + 1_000, () => created);
  const seen = new Map<string, number>();
  const first = Math.floor(now() / period_ms) * period_ms;
  const failsAt = first + world.between(2, 10) * period_ms;
  for (let due = first + period_ms; due <= first + dueTimes * period_ms; due += period_ms) {
    await world.run(due - epoch_ms + world.between(-200, 200));
    const { leader } = cluster;
    assert.ok(leader !== undefined, 'nobody leads');
    cluster.trace.add(`kill ${leader.name}`);
    leader.kill();
    world.after(world.between(1, 3_000), () => leader.start());
    await world.run(due - epoch_ms + late_ms_max);
    const service = cluster.leader?.view?.byName('Service', 'tick');
    for (const { PlannedAt, Iteration, State } of service?.ScheduleStatus?.Runs ?? []) {
      assert.ok(seen.get(PlannedAt) === undefined || seen.get(PlannedAt) === Iteration, `two runs for ${PlannedAt}`);
      assert.notEqual(State, 'skipped');
      seen.set(PlannedAt, Iteration);
    }
    assert.ok(seen.has(new Date(due).toISOString()), `no run for ${new Date(due).toISOString()}`);
    rules.check(cluster.leader!.view!, now());
    if (due === failsAt) rules.failEarlierRun(cluster);
  }
  assert.equal(seen.size, dueTimes);
  assert.equal(new Set(seen.values()).size, dueTimes, 'two planned times share a run');
  return { seed, trace: cluster.trace.digest(), runs: seen.size, simulated_ms: world.now_ms, steps: world.steps };
}
