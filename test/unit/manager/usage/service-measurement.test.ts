import assert from 'node:assert/strict';
import { ServiceMeasurement } from '../../../../src/manager/usage/service-measurement.js';

/** Each report is a node, its time in seconds, and its count of requests to one task, of which a tenth failed. */
function loadAfter(...reports: [string, number, number][]) {
  const measurement = new ServiceMeasurement();
  for (const [node, time_s, Requests] of reports) {
    const traffic = new Map([
      ['task', { ServiceID: 'web', TaskID: 'task', Requests, Failed: Requests / 10, OpenConnections: 0 }],
    ]);
    measurement.add(node, {
      time_s,
      receivedAt_ms: 0,
      traffic,
      usage: new Map(),
      hasOpenConnections: false,
      isAwaited: false,
    });
  }
  return measurement.load(['a', 'b'], 0);
}

describe('the measurement of a service', () => {
  it('adds up what nodes count after their first report, each by its own clock', () => {
    const load = loadAfter(['a', 0, 5000], ['b', 900, 70], ['a', 4, 5040], ['b', 905, 170]);
    assert.deepEqual(load.tasks.get('task'), { requests: 140, failed: 14 });
    assert.deepEqual([load.requestsPerSecond, load.silentNodes, load.openConnections], [30, [], undefined]);
  });

  it('does not go back when a daemon restarts, and has no rate of it at first', () => {
    const load = loadAfter(['a', 100, 0], ['a', 104, 400], ['a', 1, 0], ['a', 2, 10]);
    assert.equal(load.tasks.get('task')?.requests, 410);
    assert.deepEqual(load.silentNodes, ['a', 'b']);
  });

  it('sees no burst in what a node reports after a long silence', () => {
    assert.equal(loadAfter(['a', 0, 0], ['a', 2, 20], ['a', 302, 3020]).requestsPerSecond, 10);
  });
});
