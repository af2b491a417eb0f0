import assert from 'node:assert/strict';
import type { KernelCluster } from './kernel-cluster.js';
import { nodeAddress } from './namespace-network.js';
import { route, service, virtualIPs } from './topology.js';

const message = (...lines: string[]) => `${lines.join('\r\n')}\r\n\r\n`;
const [post, ok] = ['POST / HTTP/1.1', 'HTTP/1.1 200 OK'];
const [keepAlive, close] = ['Connection: keep-alive', 'Connection: close     '];
/** A header after which the next one begins at this byte. */
const paddingTo = (offset: number) => 'X: '.padEnd(offset - ok.length - 4, 'x');

/** The rules that read and rewrite HTTP. */
export function httpRulesContract(clusterOf: () => KernelCluster): void {
  it('counts requests and failures by task, and times them by port', async () => {
    const cluster = clusterOf();
    const { traffic } = cluster.nodes[0]!;
    await cluster.publish(route(8080, [2], { CountsTraffic: true }));
    await cluster.setService(service('app', { CountsTraffic: true }));
    await traffic.takePortCounts();
    const responses = [
      ...[200, 301, 404, 500].map((status) => [message(`HTTP/1.1 ${status} X`)]),
      ['HTTP/1.1 ', message('503 X')],
      [message('HTTP/1.1 100 Continue') + message('HTTP/1.1 502 X')],
    ];
    for (const { request, respond, closeServerSide } of [
      await cluster.connect('client', nodeAddress(1), 8080),
      await cluster.connect('node1', nodeAddress(1), 8080),
      await cluster.connect('app1', virtualIPs[0], 80),
      await cluster.connect('app1', virtualIPs[1], 80),
    ]) {
      for (const packets of responses) {
        await request(message(post));
        for (const packet of packets) await respond(packet);
      }
      await request(message(post));
      await closeServerSide();
    }
    const { tasks } = await traffic.takeTraffic(new Set(['web', 'app']));
    assert.deepEqual(
      tasks.map(({ TaskID, Requests, Failed, OpenConnections }) => [TaskID, Requests, Failed, OpenConnections > 0]),
      [
        ['web2', 14, 8, true],
        ['app2', 14, 8, true],
      ],
    );
    const counts = [...(await traffic.takePortCounts())];
    const sum = (prefix: string) => counts.reduce((all, [key, count]) => all + (key.startsWith(prefix) ? count : 0), 0);
    assert.deepEqual(['requests', 'responses_2', 'responses_5', 'bucket'].map(sum), [14, 2, 6, 12]);
  });

  it('closes keep-alive connections to tasks that leave rotation, and waits for them', async () => {
    const cluster = clusterOf();
    await cluster.publish(route(8080, [1]), route(8081, [2]));
    await cluster.setService();
    const connections = [
      await cluster.connect('client', nodeAddress(1), 8080),
      await cluster.connect('client', nodeAddress(1), 8081),
      await cluster.connect('node1', nodeAddress(1), 8080),
      await cluster.connect('app1', virtualIPs[0], 80),
      await cluster.connect('app1', virtualIPs[1], 80),
    ];
    for (const { respond } of connections) assert.equal(await respond(message(ok, keepAlive)), message(ok, keepAlive));
    await cluster.publish(route(8080, [3]));
    await cluster.setService(service('app', {}, {}, { Serving: false }));
    for (const task of ['web1', 'web2', 'app2']) assert.ok(cluster.nodes[0]!.drainingTasks().includes(task), task);
    const last = cluster.features.kernelPlane!.hasLongOffsets ? 397 : 241;
    for (const { request, respond } of connections) {
      for (const padding of [30, 31, last - 1, last].map(paddingTo)) {
        assert.equal(await request(message(post, padding, keepAlive)), message(post, padding, close));
        assert.equal(await respond(message(ok, padding, keepAlive)), message(ok, padding, close));
        const sized = message(ok, padding, 'Content-Length: 0');
        assert.equal(await respond(sized), sized.replace('1.1', '1.0'));
      }
      const [far, inBody] = [message(ok, paddingTo(last + 1), keepAlive), message(post) + message('body', keepAlive)];
      assert.deepEqual([await respond(far), await request(inBody)], [far, inBody]);
    }
    assert.deepEqual(await cluster.nodes[0]!.verify(), []);
    await cluster.passTime();
  });
}
