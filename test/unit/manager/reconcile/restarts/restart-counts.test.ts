import assert from 'node:assert/strict';
import type { RestartPolicyInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

const second = 1e9;

describe('the count of restarts', () => {
  let world: ReconcileHarness;
  function start(RestartPolicy: RestartPolicyInit, TaskHistoryRetentionLimit = 5): void {
    world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit } });
    world.addNodes(1);
    world.create('web', 1, { TaskTemplate: { RestartPolicy: { Delay: 0, ...RestartPolicy } } });
    world.settle();
  }

  /** Fails the running task every `pause_ms`, at most `times`. Returns how often there was one. */
  function crash(times: number, pause_ms = 1000): number {
    for (let count = 0; count < times; count++) {
      const [task] = world.running('web');
      if (task === undefined) return count;
      world.advanceClock(pause_ms);
      world.report(task, 'failed');
      world.settle();
    }
    return times;
  }

  for (const limit of [0, 1, 5]) {
    it(`stays right with a task history of ${limit}, which it does not lengthen`, () => {
      start({ MaxAttempts: 100 }, limit);
      assert.equal(crash(60), 60);
      assert.equal(world.tasks('web').length, Math.max(1, limit));
      assert.equal(crash(1000), 41);
    });
  }

  it('forgets restarts that have left the window', () => {
    start({ MaxAttempts: 20, Window: 100 * second });
    assert.equal(crash(50, 6000), 50, '17 within the window');
    assert.equal(world.tasks('web').length, 5);
    assert.equal(crash(1000, 1), 4);
  });

  it('takes little room for many restarts within a window, and never ends them early', () => {
    start({ MaxAttempts: 200, Window: 199 * second });
    assert.equal(crash(500), 500, '199 within the window');
    assert.ok(world.running('web')[0]!.Restarts.length <= 64);
    assert.ok(crash(1000, 1) <= 8);
  });
});
