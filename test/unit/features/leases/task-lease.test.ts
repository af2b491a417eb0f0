import assert from 'node:assert/strict';
import { LeaseKeeper } from '../../../../src/features/leases/node.js';
import { TaskLease } from '../../../../src/features/leases/task-lease.js';
import type { Guard, Watchdog } from '../../../../src/features/leases/watchdog/watchdog.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { LeaseAction } from '../../../../src/model/types.js';
import type { Container } from '../../../../src/worker/engine/container.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { assignedTask, silentLog } from '../../../helpers/worker/worker-node.js';

describe('the lease of a task on its node', () => {
  const task = assignedTask(1, 'a', {}, { Spec: { LeaseMilliseconds: 15_000 } });
  const created = { id: 'c', phase: 'created', started: false } as Container;
  const running = { id: 'c', phase: 'running', started: true } as Container;
  const verdict = (Action: LeaseAction, Milliseconds = 15_000, Version = 1) =>
    complete('LeaseVerdict', { TaskID: task.ID, Action, Milliseconds, Version });
  let now_ms: number;
  let guard: Guard | undefined;
  let watchdog: Watchdog;

  beforeEach(() => {
    now_ms = 1_000;
    guard = undefined;
    watchdog = {
      now_ms: () => now_ms,
      permit: () => '/permit',
      reaches: () => true,
      start: async () => {},
      keepRunning() {},
      guardOf: () => guard,
      guard(_, given) {
        guard = given;
      },
      end: () => true,
    };
  });

  async function wanted(): Promise<TaskLease> {
    const lease = new TaskLease(task, watchdog, silentLog);
    lease.review(created);
    await lease.prepare();
    return lease;
  }
  async function stopping(): Promise<TaskLease> {
    const lease = await wanted();
    lease.receive(now_ms, verdict('acquire'));
    lease.review(running);
    lease.recordEnding();
    return lease;
  }
  function renewFor(lease: TaskLease, seconds: number): void {
    for (let count = 0; count < seconds; count++) {
      now_ms += 1_000;
      lease.recordEnding();
      lease.check();
      lease.receive(now_ms, verdict('renew'));
    }
  }

  it('explains a kill that the daemon before could not report, but no other exit', async () => {
    const exited = (exitCode: number) => ({ ...running, phase: 'exited', exitCode }) as Container;
    assert.match(new TaskLease(task, watchdog, silentLog).review(exited(137))?.text ?? '', /lease/);
    assert.equal(new TaskLease(task, watchdog, silentLog).review(exited(1)), undefined);
    assert.equal((await stopping()).review(exited(137)), undefined);
  });

  it('counts from when the node asked, and never goes on once it has run out', async () => {
    const lease = await wanted();
    now_ms = 9_000;
    lease.receive(1_000, verdict('acquire'));
    assert.deepEqual(guard, { containerID: 'c', deadline_ms: 16_000 });
    now_ms = 16_000;
    lease.receive(15_000, verdict('acquire'));
    assert.equal(lease.admitsStart(), false);
    assert.match(lease.review(created)!.text, /interrupted: its node could not renew its lease/);
  });

  it('names the version of an extension only once the watchdog no longer counts on it', () => {
    guard = { containerID: 'c', deadline_ms: 46_000 }; // of the daemon before
    const lease = new TaskLease(task, watchdog, silentLog);
    const { guard: write } = watchdog;
    watchdog.guard = () => assert.fail('the tmpfs is full');
    assert.throws(() => lease.receive(now_ms, verdict('renew', 15_000, 7)), /is full/);
    assert.equal(lease.version, 0);
    watchdog.guard = write;
    lease.receive(now_ms, verdict('renew', 15_000, 7));
    assert.deepEqual([lease.version, guard.deadline_ms], [7, 16_000]);
  });

  it('ends when the engine has not stopped the task 15 s after its grace period, and is given back once no process is left', async () => {
    const lease = await stopping();
    watchdog.end = () => false;
    renewFor(lease, 24);
    assert.equal(lease.phase, 'held');
    renewFor(lease, 60);
    assert.equal(lease.phase, 'ending');
    assert.match(lease.review(running)!.text, /its engine did not stop it in time/);
    watchdog.end = () => true;
    lease.check();
    assert.equal(lease.phase, 'releasing');
  });

  it('is kept for an overdue container whose processes cannot be found', async () => {
    watchdog.reaches = () => false;
    const lease = await stopping();
    renewFor(lease, 60);
    assert.equal(lease.phase, 'held');
  });

  describe('with a watchdog that does not start', () => {
    const refuse = () => Promise.reject(new Error('no memory'));
    async function admit(onRequest: () => void) {
      const send = () => {
        onRequest();
        keeper.receive(complete('ToNode', { LeaseAnswer: { AskedAt: now_ms, Verdicts: [verdict('acquire')] } }));
      };
      const keeper = new LeaseKeeper({ clock: new ManualClock(), log: silentLog, send }, watchdog);
      keeper.add(task);
      keeper.review(task, created);
      assert.equal(await keeper.admits(task, new AbortController().signal, () => {}), false);
      assert.match(keeper.review(task, created)!.text, /cannot enforce shoal.at-most-one: no memory/);
    }

    it('is not asked for', async () => {
      watchdog.start = refuse;
      await admit(() => assert.fail('the next task would wait for it'));
    });

    it('starts no container, although one ran when it was asked for', () =>
      admit(() => {
        watchdog.start = refuse;
      }));
  });
});
