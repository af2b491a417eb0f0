import assert from 'node:assert/strict';
import { createLeaseController } from '../../../../src/features/leases/controller.js';
import { LeaseGrants } from '../../../../src/features/leases/grants.js';
import { leaseRules } from '../../../../src/features/leases/service-writes.js';
import { leaseIDOf } from '../../../../src/features/leases/terms.js';
import { judgeService } from '../../../../src/manager/status/judge-service.js';
import { StatusBoard } from '../../../../src/manager/status/status-board.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { seededRandom } from '../../../../src/model/random.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { LeaseAction, ServiceSpecInit, Task, TransactionInit } from '../../../../src/model/types.js';
import { validateServiceLabels } from '../../../../src/model/validate/labels.js';
import { Store } from '../../../../src/store/store.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { silentLog } from '../../../helpers/worker/worker-node.js';

const Labels = { 'shoal.at-most-one': 'true' };
const specOf = (more: ServiceSpecInit = {}) =>
  withStoredDefaults(
    complete('ServiceSpec', { Name: 'db', Labels, TaskTemplate: { ContainerSpec: { Image: 'db' } }, ...more }),
  );

describe('shoal.at-most-one', () => {
  let world: ReconcileHarness;
  let hasMajority: boolean;
  let canWrite: boolean;
  let grants: LeaseGrants;

  async function ask(task: Task, Action: LeaseAction, Version = 0, nodeID = task.NodeID) {
    const Wishes = [{ LeaseID: leaseIDOf(task), TaskID: task.ID, Action, Version }];
    const { Verdicts = [] } = await grants.answer(nodeID, { AskedAt: 0, Wishes });
    return complete('LeaseVerdict', Verdicts[0]!);
  }
  function start(replicas = 1, more: ServiceSpecInit = {}): Task[] {
    world.create('db', replicas, specOf({ Mode: { Replicated: { Replicas: replicas } }, ...more }));
    world.settle();
    return world.running('db');
  }
  /** A new leader's controller. The result plans at a time of its monotonic clock. */
  function lead(): (at_ms: number) => void {
    let time_ms = 0;
    const controller = createLeaseController({ raftStatus: () => undefined, monotonic_ms: () => time_ms })!;
    return (at_ms) => {
      time_ms = at_ms;
      for (const _ of [1, 2])
        for (const one of controller.plan(world.store, world.now, seededRandom(1)).transactions) world.apply(one);
    };
  }
  const lease = () => world.store.get('Lease', 'db.1');

  beforeEach(() => {
    world = new ReconcileHarness();
    for (const id of ['a', 'b']) world.addNode(id);
    hasMajority = true;
    canWrite = true;
    const store = {
      view: world.store,
      read: async () => (hasMajority ? world.store : Promise.reject(new ShoalError('no-leader', 'no leader'))),
      async propose(transaction: TransactionInit) {
        if (!canWrite) throw new ShoalError('unavailable', 'the disk is full');
        world.apply(transaction);
        return { index: world.store.index };
      },
    };
    grants = new LeaseGrants({ proposer: store, clock: new ManualClock(), log: silentLog });
  });

  it('is refused for other modes and with a wrong lease, and leaves other services as they are', () => {
    const refuses = (more: ServiceSpecInit, text: RegExp) =>
      assert.throws(() => validateServiceLabels('Spec', specOf(more)), text);
    refuses({ Mode: { Global: {} } }, /needs the mode replicated/);
    refuses({ Labels: { ...Labels, 'shoal.at-most-one.lease': '2s' } }, /from 5s to 1h/);
    refuses({ Labels: { 'shoal.at-most-one.lease': '20s' } }, /has no effect without/);
    assert.equal(specOf().TaskTemplate?.LeaseMilliseconds, 15_000);
    const without = withStoredDefaults({ ...specOf(), Labels: { 'shoal.at-most-one': 'false' } });
    assert.equal(without.TaskTemplate?.LeaseMilliseconds, undefined);
  });

  it('stops first in an update that is to start first, and says so', () => {
    const order = { UpdateConfig: { Parallelism: 1, Order: 'start-first' } };
    start(1, order);
    world.setImage('db', 'db:2');
    world.planAll();
    assert.deepEqual(
      world
        .desiredUp('db')
        .map(({ DesiredState }) => DesiredState)
        .sort(),
      ['ready', 'running'],
    );
    assert.match(leaseRules.specWarnings!(specOf(order), new Store()).join(), /^updates of db use stop-first/);
  });

  it('stops an outdated task that has got the lease for which its successor waits', () => {
    world.create('db', 1, specOf());
    world.planAll();
    const [first] = world.tasks('db') as [Task];
    world.report(first, 'running');
    world.setImage('db', 'db:2');
    world.planAll();
    const successor = world.desiredUp('db').find(({ ID }) => ID !== first.ID)!;
    world.commit([{ Action: 'update', Task: { ...successor, DesiredState: 'running' } }]);
    world.report(successor, 'starting', {
      Err: 'waits',
      Reasons: [reason('lease-held', { task: first.ID, node: 'a' })],
    });
    world.planAll();
    assert.equal(world.store.get('Task', first.ID)?.DesiredState, 'shutdown');
  });

  it('warns while a task from before the label may run on a lost node', () => {
    const [task] = start(1, { Labels: {} });
    world.setNodeState(task!.NodeID, 'down');
    world.update('db', (spec) => Object.assign(spec, specOf()));
    world.settleNow();
    const codes = () =>
      judgeService({ view: world.store, service: world.service('db'), now_ms: world.now }).problems.map(
        ({ Code }) => Code,
      );
    assert.deepEqual(codes(), ['lease-missing']);
    world.report(task!, 'shutdown');
    assert.deepEqual(codes(), []);
  });

  it('says in the status whose lease a task waits for, and that such tasks end without a leader', () => {
    world.create('db', 1, specOf());
    world.planAll();
    const Reasons = [reason('lease-held', { task: 'former', node: 'b' })];
    world.report(world.tasks('db')[0]!, 'starting', { Err: 'waits for the lease of task former on b to end', Reasons });
    const { Problems } = new StatusBoard(world.store).report({ managers: new Map() }, world.now);
    const problem = (code: string) => Problems.find(({ Code }) => Code === code)!;
    assert.equal(problem('lease-awaited').Message, 'db.1 waits for the lease of task former on b to end');
    assert.match(problem('no-leader').Details, /tasks with shoal.at-most-one are killed/);
  });

  it('names a task that does not end on a node that is up', () => {
    const [task] = start() as [Task];
    world.scale('db', 0);
    world.planAll();
    const judge = (after_ms: number) =>
      judgeService({ view: world.store, service: world.service('db'), now_ms: world.now + after_ms });
    assert.deepEqual([judge(49_000).problems, judge(0).validUntil_ms], [[], world.now + 50_000]);
    assert.equal(judge(50_000).problems[0]?.Message, `db.1 on ${task.NodeID} does not stop`);
    world.setNodeState(task.NodeID, 'down');
    assert.deepEqual(judge(50_000).problems, []);
  });

  it("grants a lease to its task's node only, renews it without a write, and not without a majority", async () => {
    const [task] = start() as [Task];
    assert.equal((await ask(task, 'acquire', 0, 'other')).Milliseconds, 0);
    const { Milliseconds, Version } = await ask(task, 'acquire');
    assert.equal(Milliseconds, 15_000);
    assert.equal((await ask(task, 'release', Version, 'other')).Version, 0);
    const { index } = world.store;
    assert.equal((await ask(task, 'renew', Version)).Milliseconds, 15_000);
    assert.equal(world.store.index, index);
    hasMajority = false;
    await assert.rejects(ask(task, 'renew', Version), /no leader/);
  });

  it('grants no more once it is revoked, and lets each leader wait in full', async () => {
    const [task] = start() as [Task];
    await ask(task, 'acquire');
    world.setNodeState(task.NodeID, 'down');
    world.settleNow();
    const successor = world.desiredUp('db').find(({ ID }) => ID !== task.ID)!;
    const first = lead();
    first(0);
    assert.equal((await ask(task, 'renew')).Milliseconds, 0);
    first(18_000);
    const second = lead();
    second(50_000);
    second(68_000);
    assert.equal((await ask(successor, 'acquire')).HolderTaskID, task.ID);
    second(69_000);
    assert.equal((await ask(successor, 'acquire')).Milliseconds, 15_000);
  });

  it('lets a task that stops on a healthy node keep its lease for as long as that takes', async () => {
    const [task] = start() as [Task];
    await ask(task, 'acquire');
    world.scale('db', 0);
    world.planAll();
    const plan = lead();
    for (const at_ms of [0, 60_000, 120_000]) plan(at_ms);
    assert.equal((await ask(task, 'renew')).Milliseconds, 15_000);
  });

  it('lets no late request take from what was granted after it', async () => {
    const [task] = start() as [Task];
    const { Version } = await ask(task, 'acquire');
    const extended = await ask(task, 'extend', Version);
    await ask(task, 'renew', Version);
    await ask(task, 'release', Version);
    assert.equal(lease()?.Milliseconds, 45_000);
    await ask(task, 'renew', extended.Version);
    assert.equal(lease()?.Milliseconds, 15_000);
    await ask(task, 'release', (await ask(task, 'release', extended.Version)).Version);
    assert.equal(lease(), undefined);
  });

  it('renews an extended lease while nothing can be written, and has successors wait for all of the extension', async () => {
    const [task] = start() as [Task];
    const { Version } = await ask(task, 'extend', (await ask(task, 'acquire')).Version);
    canWrite = false;
    assert.equal((await ask(task, 'renew', Version)).Milliseconds, 15_000);
    canWrite = true;
    world.setNodeState(task.NodeID, 'down');
    world.settleNow();
    const plan = lead();
    plan(0);
    await ask(task, 'renew', lease()!.Version!.Index);
    plan(50_000);
    assert.equal(lease()?.Milliseconds, 45_000);
    plan(51_000);
    assert.equal(lease(), undefined);
  });

  it('starts no task while one of a slot that is gone may run', async () => {
    const tasks = start(2).sort((a, b) => a.Slot - b.Slot) as [Task, Task];
    await ask(tasks[1], 'acquire');
    world.removeService('db');
    world.settle();
    const [next] = start() as [Task];
    assert.equal((await ask(next, 'acquire')).HolderTaskID, tasks[1].ID);
  });
});
