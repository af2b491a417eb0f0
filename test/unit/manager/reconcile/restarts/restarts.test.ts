import assert from 'node:assert/strict';
import { ServiceController } from '../../../../../src/manager/controllers/services/service-controller.js';
import type { RestartPolicyInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

const second = 1e9;

describe('restarts', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(2);
  });

  function running(replicas: number, RestartPolicy?: RestartPolicyInit): void {
    world.create('web', replicas, { TaskTemplate: { RestartPolicy } });
    world.settle();
  }

  it('create a new task in the same slot, which starts five seconds later by default', () => {
    running(2);
    const [task] = world.running('web');
    world.report(task!, 'failed', { Err: 'task: non-zero exit (1)' });
    world.planAll();
    const successor = world.desiredUp('web').find((one) => one.Slot === task!.Slot)!;
    assert.equal(world.store.get('Task', task!.ID)?.DesiredState, 'shutdown');
    assert.equal(successor.ReplacesTaskID, task!.ID);
    assert.equal(successor.DesiredState, 'ready');
    assert.equal(successor.StartAfter, new Date(world.now + 5000).toISOString());
    world.runWorkers();
    world.planAll();
    assert.equal(world.store.get('Task', successor.ID)?.Status?.State, 'ready');
    assert.equal(world.reconcile().wakeAt, world.now + 5000);
    world.advanceClock(4999);
    assert.deepEqual(world.reconcile().transactions, []);
    world.advanceClock(1);
    world.planAll();
    assert.equal(world.store.get('Task', successor.ID)?.DesiredState, 'running');
  });

  it('happen after any end when the condition is any', () => {
    running(1, { Condition: 'any', Delay: 0 });
    world.report(world.running('web')[0]!, 'complete');
    world.settle();
    assert.equal(world.running('web').length, 1);
  });

  it('happen only after failures when the condition is on-failure', () => {
    running(2, { Condition: 'on-failure', Delay: second });
    const [one, two] = world.running('web');
    world.report(one!, 'complete');
    world.report(two!, 'failed');
    world.settle();
    assert.deepEqual(
      world.running('web').map((task) => task.Slot),
      [2],
    );
    assert.deepEqual(world.reconcile().transactions, []);
  });

  it('never happen when the condition is none, and the slot is not filled again', () => {
    running(2, { Condition: 'none' });
    world.report(world.running('web')[0]!, 'failed');
    world.settle();
    assert.equal(world.running('web').length, 1);
    world.scale('web', 3);
    world.settle();
    assert.deepEqual(
      world.running('web').map((task) => task.Slot),
      [2, 3],
    );
  });

  it('end after the maximum number of attempts, even with a short task history', () => {
    const failed = new Set<string>();
    world.taskOutcome = ({ ID }) => {
      failed.add(ID);
      return 'failed';
    };
    world.create('web', 1, { TaskTemplate: { RestartPolicy: { MaxAttempts: 8, Delay: second } } });
    world.settle();
    assert.deepEqual([failed.size, world.tasks('web').length], [9, 5]);
    assert.equal(world.desiredUp('web').length, 0);
    world.advanceClock(3_600_000);
    assert.deepEqual(world.reconcile().transactions, [], 'the decision stands');
  });

  it('count only attempts within the window', () => {
    running(1, { MaxAttempts: 2, Window: 60 * second, Delay: second });
    for (let crash = 0; crash < 6; crash++) {
      world.advanceClock(40_000); // never more than one other within a minute
      world.report(world.running('web')[0]!, 'failed');
      world.settle();
      assert.equal(world.running('web').length, 1, `after crash ${crash}`);
    }
    world.report(world.running('web')[0]!, 'failed'); // two restarts within the last minute
    world.settle();
    assert.equal(world.running('web').length, 0);
    world.advanceClock(3_600_000);
    assert.deepEqual(world.reconcile().transactions, [], 'the decision stands');
  });

  it('are counted across relocations, and from zero after an update of the service', () => {
    running(1, { MaxAttempts: 2, Delay: second });
    const fail = () => {
      world.advanceClock(1000);
      world.report(world.running('web')[0]!, 'failed');
      world.settle();
    };
    for (let restart = 0; restart < 2; restart++) {
      fail();
      for (let move = 0; move < 8; move++) {
        const { NodeID } = world.running('web')[0]!;
        world.setNode(NodeID, { Availability: 'drain' });
        world.settle();
        world.setNode(NodeID, { Availability: 'active' });
      }
    }
    fail();
    assert.equal(world.running('web').length, 0);
    world.setImage('web', 'web:2');
    world.settle();
    fail();
    assert.equal(world.running('web').length, 1);
  });

  it('of a task whose image does not exist are delayed longer each time', () => {
    world.taskOutcome = () => 'rejected';
    world.create('web', 1);
    world.settleNow();
    const attempts: number[] = [];
    for (let at = 0; at < 120; at++) {
      const before = new Set(world.tasks('web').map((task) => task.ID));
      world.settleNow();
      for (const task of world.tasks('web')) if (!before.has(task.ID)) attempts.push(at);
      world.advanceClock(1000);
    }
    // 5, 5, 5 s, then 8, 16, 30 s between attempts
    assert.ok(attempts.length >= 4 && attempts.length <= 12, `${attempts}`);
    assert.equal(world.desiredUp('web').length, 1);
  });

  it('keep as many tasks as the history limit says, the running one included', () => {
    world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 3 } });
    world.addNodes(1);
    running(2, { Delay: 0 });
    for (let crash = 0; crash < 5; crash++) {
      for (const task of world.running('web')) world.report(task, 'failed');
      world.advanceClock(1);
      world.settle();
    }
    assert.equal(world.tasks('web').length, 6);
    assert.equal(world.running('web').length, 2);
    const created = world.tasks('web').map(({ CreatedAt }) => Date.parse(CreatedAt) - Date.parse('2030-01-01'));
    assert.deepEqual(created.slice(0, 3), [0, 4, 5], 'the first failure and the newest tasks stay');
  });

  it('keep all history when the limit is negative, and none when it is 0', () => {
    for (const [limit, expected] of [
      [-1, 8],
      [0, 1],
    ] as const) {
      world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: limit } });
      world.addNodes(1);
      running(1, { Delay: 0 });
      for (let crash = 0; crash < 7; crash++) {
        for (const task of world.running('web')) world.report(task, 'failed');
        world.advanceClock(1);
        world.settle();
      }
      assert.equal(world.tasks('web').length, expected);
    }
  });

  it('do not happen because the history of a completed slot was trimmed', () => {
    world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 0 } });
    world.addNodes(1);
    running(1, { Condition: 'none' });
    world.report(world.running('web')[0]!, 'complete');
    world.settle();
    assert.equal(world.desiredUp('web').length, 0);
    assert.equal(world.tasks('web').length, 1);
  });

  it('avoid a node where the service fails repeatedly', () => {
    world = new ReconcileHarness();
    world.addNode('bad');
    world.addNode('good1');
    world.addNode('good2');
    world.taskOutcome = (task) => (task.NodeID === 'bad' ? 'failed' : 'running');
    world.create('web', 3, { TaskTemplate: { RestartPolicy: { Delay: second } } });
    world.settle();
    assert.equal(world.running('web').length, 3);
    assert.equal(world.countByNode(world.running('web')).get('bad'), undefined);
  });

  it('are not delayed by a clock that is hours behind, nor updates by one that was ahead', () => {
    running(1, { Delay: 10 * second });
    world.report(world.running('web')[0]!, 'failed');
    world.planAll();
    world.advanceClock(-3600_000); // another leads, and goes by its own clock
    world.settleNow();
    assert.equal(world.running('web').length, 1);
    world.setImage('web', 'web:2');
    world.plan();
    world.settleNow();
    world.advanceClock(-3600_000);
    world.settleNow();
    assert.equal(world.service('web').UpdateStatus?.State, 'completed');
  });

  it('avoid such a node for a single replica too, even with a short history, for five minutes', () => {
    world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 1 } });
    world.addNode('bad');
    world.addNode('full');
    world.create('other', 3, { TaskTemplate: { Placement: { Constraints: ['node.id==full'] } } });
    world.settle();
    world.taskOutcome = (task) => (task.NodeID === 'bad' ? 'failed' : 'running');
    world.create('web', 1, { TaskTemplate: { RestartPolicy: { Delay: second } } });
    world.settle();
    const [task] = world.running('web');
    assert.equal(task?.NodeID, 'full', 'the node with more tasks');
    assert.equal(task?.Failures.length, 5);
    world.advanceClock(5 * 60_000);
    world.taskOutcome = () => 'running';
    world.report(task!, 'failed');
    world.settle();
    assert.deepEqual([world.running('web')[0]?.NodeID, world.running('web')[0]?.Failures.length], ['bad', 1]);
  });

  /** Updates a service whose only task is told to stop, and never does. */
  function updateStuckTask(): void {
    running(1);
    const [stuck] = world.running('web');
    world.setImage('web', 'web:2');
    world.plan();
    world.runWorkers();
    world.unresponsiveNodes.add(stuck!.NodeID);
    world.settleNow();
  }

  it('are not blocked forever by a task that does not stop', () => {
    updateStuckTask();
    assert.equal(world.running('web').length, 0);
    assert.equal(world.reconcile().wakeAt, world.now + 70_000); // the stop grace and Docker's minute
    world.unresponsiveNodes.clear();
    world.unresponsiveNodes.add('none');
    world.advanceClock(70_000);
    world.plan();
    assert.equal(world.desiredUp('web')[0]?.DesiredState, 'running');
  });

  it('wait for the stopping task as long as usual under a new leader whose clock is ahead', () => {
    updateStuckTask();
    const leader = new ServiceController();
    const states = [360_000, 69_999, 1].map((step_ms) => {
      world.advanceClock(step_ms);
      for (const transaction of leader.plan(world.store, world.now, world.random).transactions)
        world.apply(transaction);
      return world.desiredUp('web')[0]?.DesiredState;
    });
    assert.deepEqual(states, ['ready', 'ready', 'running']);
  });

  it('wait for the stopping task as long as usual if its stop was requested by a clock that was ahead', () => {
    updateStuckTask();
    world.advanceClock(-600_000); // it is set right
    world.settleNow();
    assert.equal(world.desiredUp('web')[0]?.DesiredState, 'ready');
    assert.equal(world.reconcile().wakeAt, world.now + 70_000);
    assert.equal(world.plan(), false);
    world.advanceClock(70_000);
    world.plan();
    assert.equal(world.desiredUp('web')[0]?.DesiredState, 'running');
  });
});
