import assert from 'node:assert/strict';
import { DrainGate } from '../../../../../src/manager/dispatcher/draining/drain-gate.js';
import { isBeingStopped } from '../../../../../src/manager/dispatcher/publishing/assignments.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import type { TaskInit } from '../../../../../src/model/types.js';
import { Store } from '../../../../../src/store/store.js';

describe('the drain gate', () => {
  const task = (over: TaskInit = {}) =>
    complete('Task', {
      ID: 't',
      Version: { Index: 10 },
      DesiredState: 'shutdown',
      Status: { State: 'running', Addresses: [{ Port: 1 }] },
      ...over,
    });
  const at = (revision: number, ...busy: string[]) => ({
    revision,
    tasksWithConnections: new Set(busy),
    newestSession: 5,
  });
  const gateOf = (...managers: string[]) => {
    const gate = new DrainGate(new Store(), () => 3_000);
    gate.setManagers(managers, 0);
    return gate;
  };

  it('holds a task back until every manager has applied its version and none has connections to it', () => {
    const gate = gateOf('m', 'n');
    gate.setProgress('m', at(10));
    assert.ok(gate.mustKeepRunning(task(), 0));
    gate.setProgress('n', at(9));
    assert.ok(gate.mustKeepRunning(task(), 0));
    gate.setProgress('n', at(10, 't'));
    assert.ok(gate.mustKeepRunning(task(), 0));
    gate.setProgress('n', at(10, 'another'));
    assert.ok(!gate.mustKeepRunning(task(), 0));
    assert.deepEqual(gate.waitingTasks(), []);
  });

  it('does not go by reports from before and after a node changed its manager', () => {
    const gate = gateOf('m', 'n');
    gate.setProgress('m', { ...at(10), newestSession: 11 });
    gate.setProgress('n', at(10));
    assert.ok(gate.mustKeepRunning(task(), 0));
    gate.setProgress('n', { ...at(10), newestSession: 11 });
    assert.ok(!gate.mustKeepRunning(task(), 0));
  });

  it('does not take a job’s task, which is to complete, for one that is to stop', () => {
    const job = task({ DesiredState: 'complete' });
    assert.deepEqual([gateOf('m').mustKeepRunning(job, 0), isBeingStopped(undefined, job)], [false, false]);
    assert.deepEqual([gateOf('m').mustKeepRunning(task(), 0), isBeingStopped(undefined, task())], [true, true]);
  });

  it('does not hold back tasks without traffic', () => {
    const gate = gateOf('m');
    assert.ok(!gate.mustKeepRunning(task({ DesiredState: 'running' }), 0));
    assert.ok(!gate.mustKeepRunning(task({ DesiredState: 'ready' }), 0));
    assert.ok(!gate.mustKeepRunning(task({ Status: { State: 'running' } }), 0));
    assert.ok(!gate.mustKeepRunning(task({ Status: { State: 'failed', Addresses: [{ Port: 1 }] } }), 0));
    assert.ok(gate.mustKeepRunning(task({ DesiredState: 'remove' }), 0));
  });

  it('holds a task back that has lost its last address, until nodes have dropped its route and its connections', () => {
    const gate = gateOf('m');
    const unreachable = { Status: { State: 'running' } } as const;
    gate.recordTaskChange('t', task({ DesiredState: 'running' }), task({ DesiredState: 'running', ...unreachable }));
    gate.recordTaskChange('t', task({ DesiredState: 'running', ...unreachable }), task(unreachable));
    const isHeld = (progress: ReturnType<typeof at>) => {
      gate.setProgress('m', progress);
      return gate.mustKeepRunning(task(unreachable), 0);
    };
    assert.deepEqual([at(9), at(10, 't'), at(10)].map(isHeld), [true, true, false]);
    gate.recordTaskChange('t', task(unreachable), undefined);
    assert.equal(isHeld(at(9)), false, 'a removed task is forgotten');
  });

  it('holds no longer than the stop grace period, ten seconds by default', () => {
    const gate = gateOf('m');
    gate.setProgress('m', at(1));
    assert.ok(gate.mustKeepRunning(task(), 1_000));
    assert.ok(gate.mustKeepRunning(task(), 10_999));
    assert.ok(!gate.mustKeepRunning(task(), 11_000));
    const quick = task({ ID: 'q', Spec: { ContainerSpec: { StopGracePeriod: 2e9 } } });
    assert.ok(gate.mustKeepRunning(quick, 0));
    assert.ok(!gate.mustKeepRunning(quick, 2_000));
  });

  it('waits a limited time for a manager without reports, and ignores managers that are not members', () => {
    const gate = gateOf('m', 'n');
    gate.setProgress('m', at(10));
    gate.setProgress('stranger', at(0));
    assert.ok(gate.mustKeepRunning(task(), 2_999));
    assert.ok(!gate.mustKeepRunning(task(), 3_000));
    gate.setProgress('n', at(0));
    assert.ok(gate.mustKeepRunning(task(), 3_000));
    gate.markLost('n', 5_000);
    assert.ok(gate.mustKeepRunning(task(), 7_999));
    assert.ok(!gate.mustKeepRunning(task(), 8_000));
    gate.setProgress('n', at(0));
    gate.setManagers(['m'], 8_000);
    assert.ok(!gate.mustKeepRunning(task(), 8_000));
  });
});
