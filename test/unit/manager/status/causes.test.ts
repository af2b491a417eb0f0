import assert from 'node:assert/strict';
import { judgeRollout, judgeService } from '../../../../src/manager/status/judge-service.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import type { ServiceSpecInit, TaskState, TaskStatusInit } from '../../../../src/model/types.js';
import { ScheduledHarness } from '../../../helpers/manager/scheduled-harness.js';

describe('why a service does not work', () => {
  let world: ScheduledHarness;
  function start(spec: ServiceSpecInit = {}, TaskHistoryRetentionLimit = 5): void {
    world = new ScheduledHarness(1, { Orchestration: { TaskHistoryRetentionLimit } });
    world.addNodes(1);
    world.create('web', 1, spec);
    world.settle();
  }
  const subject = () => ({ view: world.store, service: world.service('web'), now_ms: world.now });
  const judged = () => judgeService(subject());
  const codes = () => judged().problems.map(({ Code }) => Code);
  const shownLines = () => judged().problems[0]?.Excerpts?.flatMap(({ Lines }) => Lines);
  const newest = () => world.desiredUp().sort((a, b) => b.CreatedIndex - a.CreatedIndex)[0]!;
  function endAfter(seconds: number, line: string, state: TaskState = 'failed', more: TaskStatusInit = {}): void {
    world.advanceClock(seconds * 1000);
    world.report(newest(), state, { Output: { Log: [line] }, ...more });
    world.settle();
  }
  function loop(): void {
    for (let count = 0; count < 12; count++) endAfter(1, 'locked');
  }

  for (const limit of [3, 5]) {
    it(`includes the failure that began a crash loop, within a task history limit of ${limit}`, () => {
      start({}, limit);
      endAfter(3_600, 'an earlier incident');
      endAfter(3_600, 'the cause');
      loop();
      assert.deepEqual([shownLines(), world.tasks().length], [['locked', 'the cause'], limit]);
    });
  }

  it('includes the crash of a task that had got beyond the failures of the first starts', () => {
    start();
    endAfter(1, 'no database yet');
    endAfter(60, 'the cause');
    loop();
    assert.deepEqual(shownLines(), ['locked', 'no database yet', 'the cause']);
  });

  it('is not shown to a command that deploys another spec', () => {
    start();
    loop();
    assert.equal(judgeRollout(subject()).Problems?.length, 1);
    world.setImage('web', 'web:2');
    assert.deepEqual(judgeRollout(subject()).Problems, []);
  });

  it('may be a program that keeps exiting with 0 at once, unless it works first or has a long restart delay', () => {
    for (const [seconds, Delay, expected] of [
      [1, 5e9, ['tasks-failing']],
      [30, 5e9, []],
      [1, 60e9, []],
    ] as const) {
      start({ TaskTemplate: { RestartPolicy: { Delay } } });
      for (let count = 0; count < 4; count++) endAfter(seconds, 'forked', 'complete');
      assert.deepEqual(codes(), expected);
    }
  });

  for (const [Order, state, code] of [
    ['stop-first', 'waiting', 'replicas-missing'],
    ['start-first', 'running', 'update-stalled'],
  ] as const) {
    it(`is a notice while the health check of a ${Order} update fails, and a problem after ten minutes`, () => {
      start({ UpdateConfig: { Order } });
      world.setImage('web', 'web:2');
      world.planAll();
      world.report(newest(), 'starting');
      world.report(newest(), 'starting', { Output: { HealthCheck: ['refused'] } });
      world.planAll();
      assert.deepEqual([codes(), judged().notices[0]?.Excerpts?.[0]?.Lines], [[], ['refused']]);
      world.advanceClock(600_000);
      assert.deepEqual([judged().health.State, codes(), shownLines()], [state, [code], ['refused']]);
    });
  }

  for (const [limit, details] of [
    [5, /web:2 failed: out of memory/],
    [0, /failed \(out-of-memory\)/],
  ] as const) {
    it(`stays for a day after an automatic rollback, with a task history limit of ${limit}`, () => {
      start({ UpdateConfig: { FailureAction: 'rollback' } }, limit);
      world.setImage('web', 'web:2');
      world.settleNow();
      endAfter(1, 'loading', 'failed', {
        Reasons: [reason('exited', { exitCode: '137' }), reason('out-of-memory', {})],
      });
      assert.deepEqual(codes(), ['update-rolled-back']);
      assert.match(judged().problems[0]!.Details, details);
      world.advanceClock(86_400_000);
      assert.deepEqual(codes(), []);
    });
  }

  it('includes for 15 minutes a failure that has not failed its task', () => {
    start();
    world.report(newest(), 'shutdown', { Warning: 'pre-stop hook failed' });
    world.settle();
    assert.deepEqual([codes(), shownLines()], [['task-warning'], ['pre-stop hook failed']]);
    world.advanceClock(900_000);
    assert.deepEqual(codes(), []);
  });
});
