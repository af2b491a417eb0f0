import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import winston from 'winston';
import { connectBufferedEngineSocket } from '../../../../src/daemon/host/buffered-engine-socket.js';
import { openEngineTunnel } from '../../../../src/manager/engine-tunnel/client.js';
import { engineTunnelHandlers } from '../../../../src/manager/engine-tunnel/server.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { serviceDefinition } from '../../../../src/model/encoding/rpc.js';
import { seededRandom } from '../../../../src/model/random.js';
import { ClusterListener } from '../../../../src/security/access/cluster-listener.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { Credentials } from '../../../../src/security/credentials.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { collectGarbage } from '../../../helpers/collect-garbage.js';
import { eventually } from '../../../helpers/eventually.js';
import { issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';
import { scaled } from '../../../helpers/seeds.js';
import { StreamingEngine } from '../../../helpers/worker/streaming-engine.js';

const breaks = scaled(200);
const atOnce = 20;
/** More than either side says before the first call. */
const handshake_bytes = 4_000;
const here = 'c0ffee'.padEnd(64, '0');
const there = 'beef00'.padEnd(64, '0');

const upgrade = (path: string, body: string) =>
  `POST ${path} HTTP/1.1\r\nHost: d\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: d\r\n\r\n`;
const upload = (path: string) =>
  `POST ${path} HTTP/1.1\r\nHost: d\r\nContent-Type: application/x-tar\r\nTransfer-Encoding: chunked\r\n\r\n`;

/** What clients ask for, of a container on either node. */
const requests: readonly ((container: string) => string)[] = [
  (container) => get(`/v1.41/containers/${container}/logs?follow=1&stdout=1`),
  (container) => get(`/v1.41/containers/${container}/stats`),
  (container) => get(`/v1.41/containers/${container}/json`),
  (container) => upgrade(`/v1.41/containers/${container}/attach?stream=1&stdout=1`, ''),
  (container) => upgrade(`/v1.41/exec/${container}/start`, '{"Tty":true}'),
  (container) => upload(`/v1.41/containers/${container}/archive?path=/`).replace('POST', 'PUT'),
  () => upload('/v1.41/build'),
  () => upgrade('/session', ''),
  () => get('/v1.41/events'),
  () => get('/v1.41/info'),
  () => get('/v1.41/networks'),
  () => get('/v1.41/services/talk/logs?follow=1&stdout=1'),
  () => get('/v1.41/services/talk/logs?stdout=1&tail=10'),
];

describe('connections that break at any moment', function () {
  this.timeout(120_000 + breaks * 60);
  let api: ApiFixture;
  let engines: StreamingEngine[];
  let listener: ClusterListener;
  let wire: Server;
  const onWire = new Set<Socket>();
  const uncaught: unknown[] = [];
  const note = (error: unknown) => uncaught.push(error);

  before(async () => {
    process.on('uncaughtException', note).on('unhandledRejection', note);
    api = await new ApiFixture().start();
    engines = await Promise.all(['own', 'other'].map((name) => new StreamingEngine(join(api.folder, name)).start()));
    api.backend.engines.set('', join(api.folder, 'own')).set('node2', await tunnelled(join(api.folder, 'other')));
    api.backend.initCluster().addNode({ ID: 'node2' }, 'node2');
    const { body } = await api.call('POST', '/services/create', smallSpec('talk'));
    for (const [ID, NodeID, ContainerID] of [
      ['task1', api.backend.local().nodeID, here],
      ['task2', 'node2', there],
    ] as const) {
      const Status = { State: 'running' as const, ContainerStatus: { ContainerID } };
      api.backend.addTask({ ID, ServiceID: body.ID, NodeID, Status });
    }
  });
  after(async () => {
    process.off('uncaughtException', note).off('unhandledRejection', note);
    await api.stop();
    for (const engine of engines) await engine.stop();
    await listener.close();
    for (const socket of onWire) socket.destroy();
    await new Promise((resolve) => wire.close(resolve));
  });

  /** Opens streams to an engine as a manager does to another node's: through the tunnel, over a wire that may be cut. */
  async function tunnelled(path: string): Promise<() => ReturnType<typeof openEngineTunnel>> {
    const log = winston.createLogger({ silent: true });
    const authority = await createAuthority(Date.now());
    const manager = new Credentials(await issueKeyPair(authority, nodeID(1), 'manager'));
    const credentials = new Credentials(await issueKeyPair(authority, nodeID(2), 'worker'));
    listener = new ClusterListener({ credentials, clock: systemClock, log });
    const connectEngine = () => connectBufferedEngineSocket(path, systemClock);
    const { identityOf } = listener;
    listener.addService(serviceDefinition('Tunnel'), engineTunnelHandlers({ connectEngine, identityOf, log }));
    const port = await listener.listen('127.0.0.1', 0);
    wire = createServer((socket) => {
      const on = connect(port, '127.0.0.1');
      for (const [one, other] of [
        [socket, on],
        [on, socket],
      ] as const) {
        onWire.add(one);
        one
          .on('error', () => {})
          .once('close', () => {
            onWire.delete(one);
            other.destroy();
          });
        one.pipe(other);
      }
    });
    await new Promise<void>((resolve) => wire.listen(0, '127.0.0.1', resolve));
    const { port: wirePort } = wire.address() as { port: number };
    return () => openEngineTunnel(manager, { nodeID: nodeID(2), address: `127.0.0.1:${wirePort}` }, 5_000);
  }

  /** One client, and what goes wrong around it. */
  async function trouble(seed: number): Promise<void> {
    const random = seededRandom(seed);
    const request = requests[random.below(requests.length)]!(random.below(2) === 0 ? here : there);
    const socket = connect({ path: api.socket, allowHalfOpen: true });
    socket.on('error', () => {}).resume();
    const closed = new Promise((resolve) => socket.once('close', resolve));
    socket.write(random.below(20) === 0 ? request.slice(0, random.below(request.length)) : request);
    const isUpload = request.includes('chunked');
    const feed = isUpload && setInterval(() => socket.write('5\r\nabcde\r\n'), 1);
    if (random.below(2) === 0) await Promise.race([once(socket, 'data').catch(() => {}), closed, pause(20)]);
    else await pause(random.below(8));
    // One on which gRPC has begun a call: what breaks before, its channel takes up anew by itself, even if it was closed meanwhile.
    const cutWire = () => {
      const carrying = [...onWire].filter(({ bytesRead }) => bytesRead > handshake_bytes);
      carrying[random.below(carrying.length || 1)]?.resetAndDestroy();
    };
    const cutEngine = () => [...engines[random.below(2)]!.sockets][0]?.destroy();
    [() => {}, () => engines[random.below(2)]!.closeConnections(), cutEngine, cutWire, () => socket.end()][
      random.below(5)
    ]!();
    if (random.below(2) === 0) await pause(random.below(5));
    if (feed) clearInterval(feed);
    socket.destroy();
    await closed;
  }

  async function troubles(from: number, count: number): Promise<void> {
    let next = from;
    const client = async () => {
      while (next < from + count) await trouble(next++);
    };
    await Promise.all(Array.from({ length: atOnce }, client));
  }

  /** Sockets of this process, of every kind. */
  const handles = () => process.getActiveResourcesInfo().filter((kind) => /Pipe|TCP|TLS/.test(kind)).length;

  it(`${breaks} times end no daemon, and leave no connection and no memory behind`, async () => {
    const rest = async () => {
      for (const engine of engines) engine.closeConnections(); // the connections that are kept for questions
      await eventually(() =>
        engines.some(({ sockets }) => sockets.size > 0) ? 'an engine has connections' : undefined,
      );
      await eventually(() => (onWire.size > 0 ? `${onWire.size} ends of connections to the other node` : undefined));
    };
    await troubles(0, Math.ceil(breaks / 3));
    await rest();
    collectGarbage();
    const before = { handles: handles(), heap: process.memoryUsage().heapUsed };
    await troubles(breaks, breaks);
    await rest();
    await eventually(() =>
      handles() <= before.handles ? undefined : `${handles()} sockets, before ${before.handles}`,
    );
    assert.deepEqual(uncaught, []);
    assert.equal((await api.call('GET', `/containers/${there}/json`)).status, 200);
    assert.equal((await api.call('GET', '/services')).status, 200);
    collectGarbage();
    const grown_bytes = process.memoryUsage().heapUsed - before.heap;
    // a leak of one connection's objects each would be tens of kilobytes a break, which the long run shows
    assert.ok(grown_bytes < 6_000_000 + breaks * 1_000, `the heap grew by ${grown_bytes} bytes`);
  });
});
