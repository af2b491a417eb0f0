import assert from 'node:assert/strict';
import { assessLoad } from '../../../src/features/autoscaling/assess-load.js';
import { scalePolicyOf } from '../../../src/features/autoscaling/scale-policy.js';
import { ServiceMeasurement } from '../../../src/manager/usage/service-measurement.js';
import { systemClock } from '../../../src/model/async/clock.js';
import { complete } from '../../../src/model/encoding/codec.js';
import type { TaskTraffic } from '../../../src/model/types.js';
import { NodeTraffic } from '../../../src/network/traffic/node-traffic.js';

/** What becomes of four replicas whose only node counts no request. */
async function replicasWith(fields: Partial<TaskTraffic>): Promise<number> {
  const tasks = [{ ServiceID: 'web', TaskID: 'a', Requests: 0, Failed: 0, OpenConnections: 1, ...fields }];
  const node = new NodeTraffic([{ takeTraffic: () => ({ tasks, awaited: [] }) }], systemClock);
  const { Tasks } = await node.read({ ServiceIDs: ['web'], OpenConnectionsOf: [] });
  const measurement = new ServiceMeasurement();
  const sample = { traffic: new Map([['a', Tasks[0]!]]), usage: new Map(), hasOpenConnections: true, isAwaited: false };
  for (const time_s of [0, 5]) measurement.add('node', { ...sample, time_s, receivedAt_ms: 0 });
  const Labels = { 'shoal.scale.min': '0', 'shoal.scale.max': '9', 'shoal.scale.requests': '10' };
  const policy = scalePolicyOf(
    complete('Service', {
      Spec: { Labels, EndpointSpec: { Ports: [{ PublishMode: 'ingress', TargetPort: 80 }] }, Mode: { Replicated: {} } },
    }).Spec,
  )!;
  const running = [complete('Task', { Status: { RunningAt: new Date(0).toISOString() } })];
  return assessLoad({ policy, replicas: 4, running, load: measurement.load(['node'], 0) }, 3_600_000).replicas;
}

describe('autoscaling by requests', () => {
  it('removes no replicas while a node that cannot count requests has a connection', async () => {
    assert.equal(await replicasWith({}), 1);
    assert.equal(await replicasWith({ IsConnectionsOnly: true }), 4);
    assert.equal(await replicasWith({ IsConnectionsOnly: true, OpenConnections: 0 }), 0);
  });
});
