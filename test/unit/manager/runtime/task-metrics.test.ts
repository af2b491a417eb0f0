import assert from 'node:assert/strict';
import { countTasks } from '../../../../src/manager/runtime/task-metrics.js';
import type { Metrics } from '../../../../src/model/metrics/metrics.js';
import type { RaftStatus } from '../../../../src/raft/node.js';
import type { Commit } from '../../../../src/store/view.js';

describe('counting tasks', () => {
  const task = (fields: object) => ({
    ID: 't',
    ServiceName: 'web',
    CreatedAt: '2026-01-01T00:00:00Z',
    PreemptedBy: '',
    ...fields,
  });
  const waiting = task({ StartAfter: '2026-01-01T00:00:05Z', Status: null });
  const running = task({ StartAfter: '', Status: { RunningAt: '2026-01-01T00:00:02Z' } });

  it('counts restarts, moves, preemptions and the time until tasks run, while this manager leads', () => {
    const counted: unknown[][] = [];
    const record = (...call: unknown[]) => void counted.push(call);
    const part = { count: record, observe: record, remove: record, startTimer: () => () => {} };
    let status = (_status: RaftStatus) => {};
    let commit = (_commit: Commit) => {};
    countTasks(
      {
        watch: (call) => {
          commit = call;
          return () => {};
        },
      },
      {
        status: () => ({ role: 'follower' }) as RaftStatus,
        onStatus: (call) => {
          status = call;
          return () => {};
        },
      },
      { child: () => part } as unknown as Metrics,
    );
    const apply = (before: object | undefined, after: object) =>
      commit({
        index: 1,
        origin: '',
        time: '2026-01-01T00:00:02Z',
        changes: [{ kind: 'Task', id: 't', before, after }],
      } as unknown as Commit);
    apply(undefined, waiting);
    assert.deepEqual(counted, []);
    status({ role: 'leader' } as RaftStatus);
    apply(undefined, waiting);
    apply(waiting, running);
    apply(running, running);
    for (const mark of [{ Rebalancing: 'moving' }, { PreemptedBy: 'db' }]) {
      const marked = { ...running, ...mark };
      apply(running, marked);
      apply(marked, marked);
    }
    assert.deepEqual(counted, [
      ['restarts_total', { service: 'web' }],
      ['scheduling_delay_seconds', 2],
      ['moves_total', { service: 'web' }],
      ['preemptions_total', { service: 'web' }],
    ]);
  });
});
