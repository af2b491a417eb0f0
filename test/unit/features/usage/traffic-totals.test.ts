import assert from 'node:assert/strict';
import { UnreadTraffic } from '../../../../src/features/https/entrance/unread-traffic.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { NodeTraffic, type RecentTraffic } from '../../../../src/network/traffic/node-traffic.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe("a node's requests by service", () => {
  const task = { ServiceID: 'web', TaskID: 't', Requests: 5, Failed: 1, OpenConnections: 0 };
  const sourceOf = (...readings: RecentTraffic[]) => ({
    takeTraffic: () => readings.shift() ?? { tasks: [], awaited: [] },
  });

  it("add up the balancer's and the proxy's, each once, and outlive tasks and readings", async () => {
    const [clock, proxy] = [new ManualClock(), new UnreadTraffic()];
    proxy.add({ tasks: [task], awaited: [] });
    const hosts = ['web', ''].map((serviceID) => ({ host: '', serviceID, answers: [0, 1, 0, 1, 2], duration_s: 2 }));
    proxy.addResponses(hosts, new Map([['r', complete('HttpRoute', { ServiceID: 'web' })]]));
    const node = new NodeTraffic(
      [{ takeTraffic: () => proxy.take() }, sourceOf({ tasks: [task], awaited: [] })],
      clock,
    );
    const total = {
      ServiceID: 'web',
      Since: 0,
      Requests: 9,
      Errors: 3,
      TimedRequests: 4,
      LatencySeconds: 2,
      Uncounted: 0,
    };
    for (const _manager of [1, 2]) assert.deepEqual((await node.readTotals()).Services, [total]);
    clock.skip(4 * 3_600_000);
    assert.deepEqual((await node.readTotals()).Services, []);
  });

  it('take no connection for a request, and hide nothing from autoscaling and canaries', async () => {
    const clock = new ManualClock();
    const seen = { ...task, IsConnectionsOnly: true };
    const idle = { tasks: [{ ...seen, Requests: 0, Failed: 0 }], awaited: [] };
    const node = new NodeTraffic([sourceOf({ tasks: [seen], awaited: ['web'] }, idle)], clock);
    const { Requests, Uncounted } = (await node.readTotals()).Services[0]!;
    assert.deepEqual([Requests, Uncounted], [0, 5]);
    clock.skip(20_000);
    const load = await node.read({ ServiceIDs: ['web'], OpenConnectionsOf: [] });
    assert.deepEqual(load, { Tasks: [seen], AwaitedServiceIDs: ['web'] });
  });
});
