import assert from 'node:assert/strict';
import { connectedTasks } from '../../../../../src/manager/dispatcher/draining/drain-coordinator.js';
import { DrainGate } from '../../../../../src/manager/dispatcher/draining/drain-gate.js';
import type { Session } from '../../../../../src/manager/dispatcher/sessions/session.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { drainReportOf, streamsOf } from '../../../../../src/model/task/draining.js';
import type { View } from '../../../../../src/store/view.js';

/** For how many seconds the task `t` drains while a node has these connections to it. */
function drainTime_s(entries: string[], isServed: boolean, grace_s: number): number {
  const Spec = { ContainerSpec: { StopGracePeriod: grace_s * 1e9 } };
  const task = complete('Task', {
    ID: 't',
    Spec,
    DesiredState: 'shutdown',
    Status: { State: 'running', Addresses: [{ Port: 1 }] },
  });
  const view = {
    get: (_: string, id: string) => (id === 't' ? task : undefined),
    tasksOfService: () => [task, { ...task, DesiredState: isServed ? 'running' : 'ready' }],
  } as unknown as View;
  const gate = new DrainGate(view, () => 3_000);
  const tasksWithConnections = new Set(connectedTasks(view, {} as Session, drainReportOf(entries)));
  gate.setManagers(['m'], 0);
  gate.setProgress('m', { revision: 1, newestSession: 1, tasksWithConnections });
  let seconds = 0;
  while (gate.mustKeepRunning(task, seconds * 1000)) seconds++;
  return seconds;
}

describe('the time limit of draining', () => {
  const connections = [['t'], ['t', streamsOf('t')], [streamsOf('t')], []];

  for (const grace_s of [1, 180]) {
    it(`is minutes only for requests while another task serves, with a stop grace period of ${grace_s} s`, () => {
      assert.deepEqual(
        connections.map((one) => drainTime_s(one, true, grace_s)),
        [300, 300, 10, 0],
      );
      assert.deepEqual(
        connections.map((one) => drainTime_s(one, false, grace_s)),
        [10, 10, 1, 0],
      );
    });
  }
});
