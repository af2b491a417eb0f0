import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { assessLoad } from '../../../src/features/autoscaling/assess-load.js';
import { scalePolicyOf } from '../../../src/features/autoscaling/scale-policy.js';
import { withLegacyReports } from '../../../src/manager/usage/legacy-load.js';
import { ServiceMeasurement } from '../../../src/manager/usage/service-measurement.js';
import { systemClock } from '../../../src/model/async/clock.js';
import { complete } from '../../../src/model/encoding/codec.js';
import type { ServiceSpecInit, TaskTraffic } from '../../../src/model/types.js';
import { NodeTraffic } from '../../../src/network/traffic/node-traffic.js';
import type { View } from '../../../src/store/view.js';
import { TestServer } from '../../helpers/net.js';

/** What becomes of four replicas whose only node counts no request. With `engineVersion`, that node runs 0.3.0. */
async function replicasWith(
  fields: Partial<TaskTraffic>,
  engineVersion?: object,
  Spec: ServiceSpecInit = {},
): Promise<number> {
  const engine = await TestServer.start((socket) =>
    socket.once('data', () => socket.end(`HTTP/1.0 200 OK\r\n\r\n${JSON.stringify(engineVersion)}`)),
  );
  const tasks = [{ ServiceID: 'web', TaskID: 'a', Requests: 0, Failed: 0, OpenConnections: 1, ...fields }];
  const node = new NodeTraffic([{ takeTraffic: () => ({ tasks, awaited: [] }) }], systemClock);
  const source = withLegacyReports(
    {
      readLoad: async (request) => ({
        ...(await node.read(request)),
        Time: 0,
        Containers: [],
        ServerOutagesOf: [],
        MarksConnectionsOnly: !engineVersion,
      }),
      close() {},
    },
    { get: () => complete('Service', { Spec }), cluster: () => undefined } as unknown as View,
    async () => connect(engine.port, '127.0.0.1'),
  );
  const { Tasks } = await source
    .readLoad({ ServiceIDs: ['web'], OpenConnectionsOf: [], ServerWatches: [], Containers: [] })
    .finally(() => engine.end());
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

  it('trusts a 0.3.0 node on any kernel for a service that publishes only UDP', async () => {
    const publishing = (Protocol: string) =>
      replicasWith(
        {},
        { KernelVersion: '6.1.0' },
        { EndpointSpec: { Ports: [{ Protocol, PublishMode: 'ingress', PublishedPort: 80 }] } },
      );
    assert.deepEqual([await publishing('udp'), await publishing('tcp')], [1, 4]);
  });

  it('trusts the counts of a 0.3.0 node only from Linux 6.18 on', async () => {
    assert.equal(await replicasWith({}, { KernelVersion: '6.12.48+deb13-amd64' }), 4);
    for (const KernelVersion of ['6.18.0', '7.0-rc1']) assert.equal(await replicasWith({}, { KernelVersion }), 1);
    await assert.rejects(replicasWith({}, {}), /kernel version/);
  });
});
