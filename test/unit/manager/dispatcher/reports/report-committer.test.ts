import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import * as fc from 'fast-check';
import { ConflatingStream } from '../../../../../src/manager/dispatcher/draining/manager-peers.js';
import { ReportBuffer } from '../../../../../src/manager/dispatcher/reports/report-buffer.js';
import { ReportCommitter } from '../../../../../src/manager/dispatcher/reports/report-committer.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { type ErrorCode, ShoalError } from '../../../../../src/model/errors.js';
import { stateOrder, taskStates } from '../../../../../src/model/task/task-states.js';
import type { OperationInit, TaskState, TransactionInit } from '../../../../../src/model/types.js';
import { logLines } from '../../../../helpers/log-lines.js';
import { ManualClock, settled } from '../../../../helpers/manual-clock.js';
import { silentLog } from '../../../../helpers/worker/worker-node.js';

const seen = (State: TaskState, Message = '') => complete('TaskStatus', { State, Message });

describe('reports of nodes', () => {
  it('are buffered with every state that a task went through once, in order', async () => {
    const report = fc.record({ id: fc.constantFrom('a', 'b'), State: fc.constantFrom(...taskStates) });
    await fc.assert(
      fc.property(fc.array(report), fc.integer({ min: 1, max: 40 }), (reports, bytes_max) => {
        const gathered = new ReportBuffer();
        for (const [at, { id, State }] of reports.entries()) gathered.addTask(id, seen(State, String(at)), 10);
        const taken: OperationInit[] = [];
        for (let some = gathered.take(bytes_max); some.length > 0; some = gathered.take(bytes_max)) taken.push(...some);
        for (const id of ['a', 'b']) {
          const states = taken.filter(({ Task }) => Task?.ID === id).map(({ Task }) => Task?.Status);
          const ranks = states.map((status) => stateOrder(status?.State ?? ''));
          assert.deepEqual(
            ranks,
            [...new Set(ranks)].sort((one, two) => one - two),
          );
          const highest = Math.max(-1, ...reports.filter((one) => one.id === id).map(({ State }) => stateOrder(State)));
          assert.equal(ranks.at(-1) ?? -1, highest);
          if (highest < 0) continue;
          const newest = reports.findLastIndex((one) => one.id === id && stateOrder(one.State) === highest);
          assert.equal(states.at(-1)?.Message, String(newest));
        }
      }),
    );
  });

  const failing = (failures: (ErrorCode | undefined)[], poison?: string, log = silentLog) => {
    const taken: string[] = [];
    const proposer = {
      propose: async ({ Operations = [] }: TransactionInit) => {
        const failure = failures.shift();
        if (failure !== undefined) throw new ShoalError(failure, 'for now');
        const ids = (Operations ?? []).map(({ Task }) => Task?.ID ?? '');
        if (poison !== undefined && ids.includes(poison)) throw new ShoalError('invalid-argument', 'poison');
        taken.push(...ids);
        return { index: 1 };
      },
    };
    const clock = new ManualClock();
    return { taken, clock, reports: new ReportCommitter(proposer, clock, log) };
  };

  it('that cannot be committed are logged once for each reason', async () => {
    const { log, lines } = logLines();
    const full = Array.from({ length: 600 }, () => 'overloaded' as const);
    const { taken, clock, reports } = failing([...full, 'unavailable'], undefined, log);
    reports.addTask('a', seen('running'), 10);
    await clock.advance(61_000);
    assert.deepEqual(taken, ['a']);
    assert.deepEqual(
      lines.map(({ code }) => code),
      ['overloaded', 'unavailable'],
    );
  });

  it('are retried until they are committed, while more are buffered', async () => {
    const { taken, clock, reports } = failing(['unavailable', 'no-leader', 'overloaded']);
    reports.addTask('a', seen('running'), 10);
    await settled();
    reports.addTask('b', seen('running'), 10);
    await clock.advanceUntil(() => taken.length === 2);
    assert.deepEqual(taken, ['a', 'b']);
  });

  it('are discarded by clear, including those being committed', async () => {
    const { taken, clock, reports } = failing(['unavailable']);
    reports.addTask('a', seen('running'), 10);
    await settled();
    reports.clear();
    reports.addTask('b', seen('running'), 10);
    await clock.advanceUntil(() => taken.length > 0);
    await clock.advance(1_000);
    assert.deepEqual(taken, ['b']);
  });

  it('are committed even if one among them is rejected', async () => {
    const { taken, clock, reports } = failing([], 'c');
    for (const id of ['a', 'b', 'c', 'd', 'e']) reports.addTask(id, seen('running'), 10);
    await clock.advanceUntil(() => taken.length === 4, 0).catch(() => settled());
    await settled();
    assert.deepEqual(taken, ['a', 'b', 'd', 'e']);
  });
});

describe('a stream of which only the newest message counts', () => {
  it('queues nothing for a reader that is slow', async () => {
    const stream = new PassThrough({ objectMode: true, highWaterMark: 1 });
    const sender = new ConflatingStream<number>(stream);
    for (let message = 1; message <= 100; message++) sender.send(message);
    const read: number[] = [];
    stream.on('data', (message: number) => read.push(message));
    while (read.at(-1) !== 100) await settled();
    assert.ok(read.length < 5, `${read.length} were queued`);
    sender.send(101);
    while (read.at(-1) !== 101) await settled();
  });
});
