import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { TaskState } from '../../../../src/model/types.js';
import { StatusReportBatcher } from '../../../../src/worker/tasks/status-report-batcher.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('batches of status reports', () => {
  function begin() {
    const clock = new ManualClock();
    const sent: string[] = [];
    const engine = { isBusy: false };
    const batch = new StatusReportBatcher(
      clock,
      () => engine.isBusy,
      (reports) => sent.push(reports.map(({ taskID, status }) => `${taskID} ${status.State}`).join(', ')),
    );
    const add = (id: string, State: TaskState, ...Addresses: string[]) =>
      batch.add(id, complete('TaskStatus', { State, Addresses: Addresses.map((Host) => ({ Host })) }));
    return { clock, sent, batch, engine, add };
  }

  it('are sent at once with an urgent report', async () => {
    const { clock, sent, add } = begin();
    add('a', 'accepted');
    add('b', 'starting');
    await clock.advance(50);
    add('a', 'running');
    await clock.advance(0);
    assert.deepEqual(sent, ['a running, b starting']);
    await clock.advance(1_000);
    assert.equal(sent.length, 1);
  });

  it('delay intermediate states only briefly', async () => {
    const { clock, sent, add } = begin();
    add('a', 'accepted');
    await clock.advance(150);
    add('a', 'preparing');
    await clock.advance(100);
    assert.deepEqual(sent, ['a preparing']);
    add('a', 'failed');
    await clock.advance(20);
    assert.deepEqual(sent, ['a preparing', 'a failed']);
  });

  it('combine urgent reports that come together', async () => {
    const { clock, sent, add } = begin();
    add('a', 'running');
    await clock.advance(0);
    add('b', 'running');
    await clock.advance(10);
    add('c', 'shutdown');
    assert.deepEqual(sent, ['a running']);
    await clock.advance(10);
    assert.deepEqual(sent, ['a running', 'b running, c shutdown']);
    await clock.advance(1_000);
    add('d', 'running');
    await clock.advance(0);
    assert.equal(sent.at(-1), 'd running');
  });

  it('wait for the engine’s other work, less if other nodes depend on the report', async () => {
    const { clock, sent, engine, add } = begin();
    engine.isBusy = true;
    add('a', 'running');
    await clock.advance(400);
    add('b', 'running', '10.0.0.1');
    await clock.advance(90);
    assert.deepEqual(sent, []);
    await clock.advance(10);
    assert.deepEqual(sent, ['a running, b running']);
    add('c', 'shutdown');
    await clock.advance(250);
    add('d', 'running');
    await clock.advance(500);
    assert.deepEqual(sent.slice(1), ['c shutdown', 'd running']);
    add('b', 'running'); // it is no longer reachable
    await clock.advance(20);
    assert.equal(sent.at(-1), 'b running');
  });

  it('are sent once the engine is idle', async () => {
    const { clock, sent, engine, add } = begin();
    engine.isBusy = true;
    add('a', 'running');
    await clock.advance(200);
    engine.isBusy = false;
    add('b', 'ready');
    await clock.advance(0);
    assert.deepEqual(sent, ['a running, b ready']);
  });

  it('are sent by flush unless they are empty', () => {
    const { sent, add, batch } = begin();
    batch.flush();
    add('a', 'preparing');
    add('b', 'shutdown');
    batch.flush();
    assert.deepEqual(sent, ['a preparing, b shutdown']);
  });

  it('are not sent after stop', async () => {
    const { clock, sent, add, batch } = begin();
    add('a', 'running');
    batch.stop();
    add('b', 'running');
    await clock.advance(1_000);
    assert.deepEqual(sent, []);
  });
});
