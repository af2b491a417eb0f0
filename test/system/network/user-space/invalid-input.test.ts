import assert from 'node:assert/strict';
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import * as fc from 'fast-check';
import winston from 'winston';
import { systemClock } from '../../../../src/model/async/clock.js';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import type { Route } from '../../../../src/model/types.js';
import { descriptorLimit, limitsFor } from '../../../../src/network/user-space/connection-limit.js';
import {
  UserSpaceDataPlane,
  type UserSpaceDataPlaneOptions,
} from '../../../../src/network/user-space/user-space-data-plane.js';
import { validateRoute } from '../../../../src/network/user-space/validated-route.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { freePort, TestClient, TestServer } from '../../../helpers/net.js';
import { route } from '../../../helpers/network/data-plane-contract.js';

const log = winston.createLogger({ silent: true });

async function udpSocket(receive: (socket: Socket, datagram: Buffer, from: RemoteInfo) => void): Promise<Socket> {
  const socket = createSocket('udp4');
  socket.on('message', (datagram, from) => receive(socket, datagram, from));
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  return socket;
}

/** A port that drops every SYN: its thread accepts nothing, and two clients fill its backlog. */
async function withSilentPort(use: (port: number) => Promise<void>): Promise<void> {
  const program = `const server = require('node:net').createServer().listen(0, '127.0.0.1', 1, () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;
  const thread = new Worker(program, { eval: true });
  try {
    const [port] = await once(thread, 'message');
    await Promise.all([1, 2].map(() => once(new TestClient(port).socket, 'connect')));
    await use(port);
  } finally {
    await thread.terminate();
  }
}

describe('the user-space data plane with invalid input or overload', () => {
  let plane: UserSpaceDataPlane;
  let server: TestServer;
  let published: number;
  const start = (options: Partial<UserSpaceDataPlaneOptions> = {}) => {
    plane = new UserSpaceDataPlane({ log, clock: systemClock, addresses: ['127.0.0.1'], ...options });
  };
  const good = () => route(published, [{ task: 'a', port: server.port }]);
  const answers = async () => assert.equal(await new TestClient(published).rest(), 'fine');

  beforeEach(async () => {
    server = await TestServer.start((socket) => socket.end('fine'));
    published = await freePort();
  });
  afterEach(async () => {
    await plane.close();
    server.end();
  });

  it('reports a port that another program has as a limitation, until it is free', async () => {
    const clock = new ManualClock();
    const limitations = new NodeLimitations(clock);
    start({ limitations });
    await plane.apply([route(server.port, [], { ServiceID: 'web' })]);
    await clock.advance(15_000);
    assert.deepEqual(
      limitations.list().map(({ Code, Subjects }) => [Code, Subjects]),
      [['published-port-unavailable', ['web']]],
    );
    server.end();
    await eventually(() => limitations.list().length === 0, 'the port is bound');
  });

  it('reports each route that it cannot serve, naming the field, and serves the others', async () => {
    start();
    const bad: [Partial<Route>, RegExp][] = [
      [{ ID: 'sctp/1', Protocol: 'sctp' }, /^Protocol: "sctp"/],
      [
        { ID: 'x', Protocol: '\u0000'.repeat(10_000) },
        /^Protocol: .{1,300} is not supported; only tcp and udp are balanced$/,
      ],
      [{ ID: 'tcp/0', PublishedPort: 0 }, /^PublishedPort: 0 /],
      [{ ID: 'tcp/-1', PublishedPort: -1 }, /^PublishedPort: -1 /],
      [{ ID: 'tcp/65536', PublishedPort: 65_536 }, /^PublishedPort: 65536 /],
      [{ ID: 'tcp/1.5', PublishedPort: 1.5 }, /^PublishedPort: 1.5 /],
      [{ ID: 'tcp/none', PublishedPort: Number.NaN }, /^PublishedPort: NaN /],
      [{ ID: 'tcp/text', PublishedPort: '80' as unknown as number }, /^PublishedPort: "80" /],
      [{ ID: 'tcp/e', Endpoints: undefined as unknown as [] }, /^Endpoints: /],
    ];
    const { failed } = await plane.apply([
      null as unknown as Route,
      ...bad.map(([init]) => route(published, [], init)),
      good(),
      { ...good(), ID: 'twice' },
    ]);
    assert.equal(failed.length, bad.length + 2);
    bad.forEach(([init, reason], at) => {
      assert.equal(failed[at + 1]!.routeID, init.ID);
      assert.match(failed[at + 1]!.reason, reason);
    });
    assert.match(failed.at(-1)!.reason, /^PublishedPort: tcp\/\d+ is already used by another route/);
    await answers();
  });

  it('skips invalid endpoints, and uses the others', async () => {
    start();
    const strange = [
      { Host: '' },
      { Host: 'localhost' },
      { Host: '127.0.0.1\n' },
      { Host: '999.1.1.1' },
      { Port: 0 },
      { Port: 70_000 },
      { Port: 1.5 },
      { TaskID: 7 as unknown as string },
    ].map((init) => ({
      TaskID: 'x',
      NodeID: 'n',
      Host: '127.0.0.1',
      Port: server.port,
      ContainerAddress: '',
      LocalOnly: false,
      ...init,
    }));
    const one = good();
    const checked = validateRoute({
      ...one,
      Endpoints: [...strange, null as never, ...one.Endpoints, ...one.Endpoints],
    });
    assert.ok('endpoints' in checked);
    assert.deepEqual([checked.endpoints.length, checked.droppedCount], [1, strange.length + 1]);
    await plane.apply([{ ...one, Endpoints: [...strange, ...one.Endpoints] }]);
    for (let time = 0; time < 3; time++) await answers();
  });

  it('accepts any message without throwing', async () => {
    start({ clock: new ManualClock() });
    const anything = fc.anything({ maxDepth: 2 });
    const almost = fc.record(
      {
        ID: fc.oneof(fc.string(), anything),
        Protocol: fc.oneof(fc.constantFrom('tcp', 'udp', ''), anything),
        PublishedPort: fc.oneof(fc.constant(70_000), anything),
        Endpoints: fc.oneof(
          fc.array(fc.oneof(fc.record({ TaskID: anything, Host: anything, Port: anything }), anything)),
          anything,
        ),
      },
      { requiredKeys: [] },
    );
    await fc.assert(
      fc.property(fc.array(fc.oneof(almost, anything), { maxLength: 5 }), async (routes) => {
        // a real port may come out by chance: one that nobody has, or else it is refused as well
        await plane.apply(routes as Route[]);
      }),
    );
  });

  it('serves a route with 100,000 endpoints, and removes them again', async () => {
    start();
    const one = good();
    const Endpoints = Array.from({ length: 100_000 }, (_, at) => ({ ...one.Endpoints[0]!, TaskID: `t${at}` }));
    assert.deepEqual((await plane.apply([{ ...one, Endpoints }])).failed, []);
    await answers();
    await plane.apply([one]);
    await answers();
  });

  it('refuses what is beyond its limit at once, and takes new clients when old ones have gone', async () => {
    start({ limits: { connections: 5, flows: 1 } }); // 4 for one port
    await plane.apply([good()]);
    server.end();
    server = await TestServer.start(() => {});
    await plane.apply([good()]);
    const held = Array.from({ length: 4 }, () => new TestClient(published));
    await eventually(() => server.accepted === 4);
    await assert.rejects(new TestClient(published).rest(), /ECONNRESET/);
    assert.equal(plane.openCount, 4);
    held[0]!.socket.resetAndDestroy();
    await eventually(() => plane.openCount === 3);
    held.push(new TestClient(published));
    await eventually(() => server.accepted === 5);
    for (const client of held) client.socket.destroy();
  });

  it('carries UDP past endpoints that cannot even be sent to, and empty datagrams', async () => {
    start({ random: { below: () => 0 } });
    const echo = await udpSocket((socket, datagram, from) => socket.send(datagram, from.port, from.address));
    const task = { task: 'a', port: echo.address().port };
    const bad = ['255.255.255.255', '127.0.0.1'].map((Host, at) => ({
      TaskID: `bad${at}`,
      NodeID: 'n',
      Host,
      Port: 9,
      ContainerAddress: '',
      LocalOnly: false,
    }));
    const one = route(published, [task], { Protocol: 'udp' });
    await plane.apply([{ ...one, Endpoints: [...bad, ...one.Endpoints] }]);
    for (const text of ['1', '', '3']) {
      const heard: string[] = [];
      const client = await udpSocket((_, datagram) => heard.push(String(datagram)));
      client.send(text, published, '127.0.0.1');
      await eventually(() => heard.length > 0);
      assert.deepEqual(heard, [text]);
      client.close();
    }
    echo.close();
  });

  it('makes room for a new UDP client when there are too many', async () => {
    start({ limits: { connections: 1, flows: 2 } });
    const echo = await udpSocket((socket, datagram, from) => socket.send(datagram, from.port, from.address));
    await plane.apply([route(published, [{ task: 'a', port: echo.address().port }], { Protocol: 'udp' })]);
    const clients = [];
    for (let count = 0; count < 5; count++) {
      const heard: string[] = [];
      const client = await udpSocket((_, datagram) => heard.push(String(datagram)));
      clients.push(client);
      client.send('hello', published, '127.0.0.1');
      await eventually(() => heard.length > 0);
      assert.ok(plane.openCount <= 2);
    }
    for (const socket of [...clients, echo]) socket.close();
  });

  it('ends UDP flows that have been quiet', async () => {
    const clock = new ManualClock();
    start({ clock });
    const echo = await udpSocket((socket, datagram, from) => socket.send(datagram, from.port, from.address));
    await plane.apply([route(published, [{ task: 'a', port: echo.address().port }], { Protocol: 'udp' })]);
    let heard = 0;
    const client = await udpSocket(() => {
      heard += 1;
    });
    client.send('hello', published, '127.0.0.1');
    await eventually(() => heard === 1);
    await clock.advance(50_000);
    client.send('hello', published, '127.0.0.1');
    await eventually(() => heard === 2);
    await clock.advance(50_000);
    assert.equal(plane.openCount, 1);
    await clock.advance(20_000);
    assert.equal(plane.openCount, 0);
    client.close();
    echo.close();
  });

  it('moves on from an endpoint that never answers', async () => {
    const clock = new ManualClock();
    start({ clock, random: { below: () => 0 } });
    await withSilentPort(async (port) => {
      await plane.apply([
        route(published, [
          { task: 'a', port },
          { task: 'b', port: server.port },
        ]),
      ]);
      const client = new TestClient(published);
      await eventually(() => plane.openCount === 1);
      await clock.advance(1250);
      assert.equal(server.accepted, 0);
      await clock.advance(500);
      assert.equal(await client.rest(), 'fine');
    });
  });

  it('retries a port that it could not bind', async () => {
    const clock = new ManualClock();
    start({ clock });
    const holder = await TestServer.start((socket) => socket.end());
    published = holder.port;
    const { failed } = await plane.apply([good()]);
    assert.equal(failed.length, 1);
    holder.end();
    await clock.advance(500);
    await eventually(
      () =>
        new TestClient(published).rest().then(
          () => true,
          () => false,
        ),
      'the port serves again',
    );
    await answers();
  });

  it('derives its limits from the process’s file descriptors', () => {
    assert.ok(descriptorLimit() >= 64);
    for (const descriptors of [0, 1, 64, 1024, 20_000, 2 ** 20]) {
      const { connections, flows } = limitsFor(descriptors);
      assert.ok(connections >= 1 && flows >= 1);
      if (descriptors >= 64) assert.ok(connections * 2 + flows <= descriptors * 0.75, `${descriptors}`);
    }
    assert.deepEqual(limitsFor(2 ** 20), { connections: 32_768, flows: 8192 });
  });
});
