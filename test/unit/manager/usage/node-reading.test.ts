import assert from 'node:assert/strict';
import { toNodeReading } from '../../../../src/manager/usage/node-reading.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { NodeUsageReportInit, TaskInit } from '../../../../src/model/types.js';

describe('the reading of a node', () => {
  const Status = { State: 'running' as const, ContainerStatus: { ContainerID: 'c', PID: 1 } };
  const traffic = (Requests: number, Since = 1, ofDaemon = 1) => ({
    Traffic: { Since: ofDaemon, Services: [{ ServiceID: 'web', Since, Requests }] },
  });
  const cpu = (CPUSeconds: number) => ({ Containers: [{ ID: 'c', CPUSeconds }] });
  const between = new Date(5_000).toISOString();

  /** CPU of the node and of its task, and requests, ten seconds after a first poll. */
  function ratesAfter(report: NodeUsageReportInit, change: TaskInit = {}) {
    const first = complete('NodeUsageReport', { Time: 100, CPUSeconds: 80, ...cpu(50), ...traffic(100) });
    const second = complete('NodeUsageReport', { Time: 110, CPUSeconds: 90, ...cpu(55), ...traffic(130), ...report });
    const before = toNodeReading({ at_ms: 0, index: 5 }, [complete('Task', { ID: 't', Status })], first, undefined);
    const task = complete('Task', { ID: 't', Status, ...change });
    const now = toNodeReading({ at_ms: 10_000, index: 9 }, [task], second, before);
    return [now.cpus, now.tasks.get(task.ID)!.cpus, now.traffic?.get('web')?.Requests];
  }

  it('has the rates since the poll before', () => assert.deepEqual(ratesAfter({}), [1, 0.5, 3]));

  it('has no spike and no negative rate after a counter has started again', () => {
    assert.deepEqual(ratesAfter({ Time: 20 }), [undefined, undefined, undefined]);
    assert.deepEqual(ratesAfter({ CPUSeconds: 3 }), [undefined, undefined, undefined]);
    assert.deepEqual(ratesAfter(traffic(130, 1, 2)), [1, 0.5, undefined]);
    assert.deepEqual(ratesAfter({ ...traffic(130, 2), ...cpu(2) }), [1, 0.2, 13]);
    assert.equal(
      ratesAfter({}, { Status: { ...Status, ContainerStatus: { ContainerID: 'c', PID: 2 } } })[1],
      undefined,
    );
  });

  it('counts from zero only for a task that was created since the poll before', () => {
    assert.equal(ratesAfter(cpu(2), { ID: 'new', CreatedIndex: 7, CreatedAt: between })[1], 0.2);
    assert.equal(ratesAfter({}, { ID: 'old', CreatedIndex: 7, CreatedAt: '1969-01-01T00:00:00Z' })[1], undefined);
  });

  it('lists a task that ran only between two polls, with unknown CPU time', () => {
    assert.equal(
      ratesAfter({}, { ID: 'job', Status: { ...Status, State: 'complete', AppliedAt: between } })[1],
      undefined,
    );
  });
});
