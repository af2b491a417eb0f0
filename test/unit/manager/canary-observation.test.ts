import assert from 'node:assert/strict';
import { CanaryObservation } from '../../../src/features/canaries/observation.js';
import { noLoad } from '../../../src/manager/usage/service-load.js';
import { complete } from '../../../src/model/encoding/codec.js';
import type { CanaryPolicy } from '../../../src/model/service/canary-policy.js';

describe('canaries that fail requests while no other task has had any', () => {
  it('are judged only once another task has had the time to be counted', () => {
    const CanaryStatus = { State: 'observing' as const, ObservedSince: new Date(0).toISOString() };
    const status = complete('Service', { CanaryStatus }).CanaryStatus!;
    const policy = { duration_ms: 60_000, tolerance: 0.01, minRequests: 0 } as CanaryPolicy;
    const observation = new CanaryObservation(status);
    const states = [0, 2, 4, 6].map((seconds) => {
      const tasks = new Map([['canary', { requests: seconds * 100, failed: seconds * 20 }]]);
      observation.count({ ...noLoad, tasks }, ['canary'], 1, seconds * 1000);
      return observation.judge(status, policy, seconds * 1000).State;
    });
    assert.deepEqual(states, ['observing', 'observing', 'observing', 'failed']);
  });
});
