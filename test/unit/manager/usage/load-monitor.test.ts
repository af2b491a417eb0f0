import assert from 'node:assert/strict';
import winston from 'winston';
import { LoadMonitor } from '../../../../src/manager/usage/load-monitor.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { systemRandom } from '../../../../src/model/random.js';
import type { View } from '../../../../src/store/view.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe('measuring the load of a service with one task among 1,000 nodes', () => {
  let monitor: LoadMonitor;
  let clock: ManualClock;
  let polled: string[];
  let requests: number;

  beforeEach(() => {
    [clock, polled, requests] = [new ManualClock(), [], 0];
    const nodes = Array.from({ length: 1_000 }, (_, at) => ({ ID: `node${at}` }));
    const task = { ID: 'task', ServiceID: 'web', NodeID: 'node7', Status: { State: 'running' } };
    monitor = new LoadMonitor({
      view: { list: () => nodes, get: () => ({}), tasksOfService: () => [task] } as unknown as View,
      connect: ({ ID }) => ({
        readLoad: async () => {
          polled.push(ID);
          const Tasks = ID === 'node0' ? [{ ServiceID: 'web', TaskID: 'task', Requests: requests }] : [];
          return complete('LoadReport', { Tasks, Time: clock.monotonic() / 1000 });
        },
        close() {},
      }),
      clock,
      random: systemRandom,
      log: winston.createLogger({ silent: true }),
    });
  });
  afterEach(() => monitor.stop());

  it("polls only that task's node for CPU time and memory, and takes the traffic of the others as unknown", async () => {
    monitor.of('web', ['usage']);
    await clock.advance(4_100);
    assert.deepEqual(polled, ['node7', 'node7', 'node7']);
    assert.equal(monitor.of('web', ['traffic']).silentNodes.length, 999);
  });

  it('counts no request from a time in which its node was not polled', async () => {
    for (const [extra, more] of [
      ['traffic', 1],
      ['usage', 100],
      ['traffic', 2],
    ] as const) {
      for (let second = 0; second < 30; second++) {
        monitor.of('web', [extra]);
        if (second === 20) requests += more;
        await clock.advance(1_000);
      }
    }
    assert.equal(monitor.of('web').tasks.get('task')?.requests, 3);
  });

  it('polls all nodes for traffic, a hundred at a time', async () => {
    for (let batches = 1; batches <= 20; batches++) {
      monitor.of('web', ['traffic']);
      await clock.advance(batches === 1 ? 1 : 500);
      assert.equal(polled.length, 100 * batches);
    }
    assert.deepEqual(monitor.of('web', ['traffic']).silentNodes, []);
  });
});
