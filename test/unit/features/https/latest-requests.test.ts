import assert from 'node:assert/strict';
import { LatestRequests } from '../../../../src/features/https/entrance/latest-requests.js';

const traffic = (Requests: number, Failed: number) => [
  { ServiceID: 's', TaskID: 't', Requests, Failed, OpenConnections: 0 },
];

describe('the latest requests to a task', () => {
  it('show an outage that has just begun, and outlive the task by ten minutes', () => {
    const latest = new LatestRequests();
    latest.add(traffic(1e6, 0), 0);
    latest.add(traffic(200, 200), 0);
    latest.add([], 600_000);
    assert.deepEqual(latest.list(), traffic(400, 200));
    latest.add([], 600_001);
    assert.deepEqual(latest.list(), []);
  });
});
