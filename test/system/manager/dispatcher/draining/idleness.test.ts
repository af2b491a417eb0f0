import assert from 'node:assert/strict';
import { Idleness } from '../../../../../src/manager/dispatcher/draining/idleness.js';
import { silentNode } from '../../../../../src/manager/dispatcher/reports/node-state.js';
import { TestCluster, type TestManager, type TestNode } from '../../../../helpers/manager/dispatcher-cluster.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

describe('a manager', () => {
  it('is idle ten seconds after the last activity, or after its clock was set', async () => {
    const real = new ManualClock();
    let offset_ms = 0;
    const idleness = new Idleness({
      now: () => real.now() + offset_ms,
      monotonic: () => real.monotonic(),
      after: (delay_ms, call) => real.after(delay_ms, call),
    });
    const setClock = (by_ms: number) => () => {
      offset_ms += by_ms;
    };
    for (const disturb of [() => idleness.recordActivity(), setClock(600), setClock(-600)]) {
      disturb();
      assert.equal(idleness.check(), false);
      await real.advance(9_999);
      assert.equal(idleness.check(), false);
      await real.advance(1);
      assert.equal(idleness.check(), true);
    }
    setClock(400)();
    assert.equal(idleness.check(), true);
  });
});

describe('idle managers', () => {
  let cluster: TestCluster;
  let one: TestManager;
  let two: TestManager;
  let owner: TestNode;
  let other: TestNode;

  beforeEach(async () => {
    cluster = await TestCluster.start(2);
    [one, two] = cluster.managers as [TestManager, TestManager];
    owner = await cluster.connected(one);
    other = await cluster.connected(two);
    await cluster.runWeb('a', owner.id);
    await cluster.runWeb('b', other.id);
    await cluster.until(() => [owner, other].every((node) => node.routed[0] === 'tcp/8080: a b'));
  });
  afterEach(() => cluster.stop());

  const fallIdle = () => cluster.pass(15_000);
  const reportsWithin = async (time_ms: number): Promise<[number, number]> => {
    for (const { reports } of [one, two]) reports.length = 0;
    await cluster.pass(time_ms);
    return [one.reports.length, two.reports.length];
  };
  const stopTask = async () => {
    await cluster.shutDown('a');
    await cluster.until(() => owner.routed[0] === 'tcp/8080: b');
  };

  it('report once a minute, the leader with its time', async () => {
    await fallIdle();
    assert.deepEqual(await reportsWithin(60_000), [1, 1]);
    assert.ok(one.reports[0]?.Time);
  });

  it('report every second to a manager that never says that it is idle, and expect that of it', async () => {
    two.deliverReport = (report) => ({ ...report, Idle: false });
    one.deliverReport = (report) => ({ ...report, Idle: false });
    await fallIdle();
    assert.deepEqual(await reportsWithin(10_000), [10, 10]);
    two.deliverReport = () => undefined;
    await cluster.pass(4_000);
    await stopTask();
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('all report again when one of them stops being idle', async () => {
    await fallIdle();
    one.setLeader(true);
    await cluster.pass(2_000);
    assert.deepEqual(await reportsWithin(5_000), [5, 5]);
    assert.deepEqual([one.reports[0]?.Idle, two.reports[0]?.Idle], [false, true]);
  });

  it('wait for the nodes of each other when a task is to stop', async () => {
    await fallIdle();
    await cluster.pass(10_000);
    other.acknowledges = false;
    await stopTask();
    await cluster.pass(6_000);
    assert.equal(owner.desired.a, 'running');
    other.acknowledge();
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('do not fall idle while a task waits', async () => {
    await cluster.runWeb('c', owner.id, { StopGracePeriod: 60e9 });
    await cluster.until(() => other.routed[0] === 'tcp/8080: a b c');
    other.acknowledges = false;
    await cluster.shutDown('c');
    await fallIdle();
    assert.deepEqual([owner.desired.c, one.reports.at(-1)?.Idle], ['running', false]);
  });

  it('give a silent one three heartbeats from when they need its report', async () => {
    await fallIdle();
    two.deliverReport = () => undefined;
    await cluster.pass(10_000);
    await stopTask();
    await cluster.pass(2_500);
    assert.equal(owner.desired.a, 'running');
    await cluster.pass(1_000);
    await cluster.until(() => owner.desired.a === 'shutdown');
  });

  it('do not wait for a silent one whose node is marked down', async () => {
    await cluster.commit([{ Action: 'create', Node: { ID: two.nodeID, Status: { State: 'ready' } } }]);
    await fallIdle();
    two.deliverReport = () => undefined;
    await cluster.pass(3_000);
    await cluster.commit([{ Action: 'observe', Node: { ID: two.nodeID, Status: silentNode } }]);
    await stopTask();
    await cluster.pass(500);
    await cluster.until(() => owner.desired.a === 'shutdown');
  });
});
