import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { systemClock } from '../../../src/model/async/clock.js';
import type { Route } from '../../../src/model/types.js';
import type { DataPlane } from '../../../src/network/data-plane.js';
import { NodeTraffic, type TrafficSource } from '../../../src/network/traffic/node-traffic.js';
import { eventually } from '../eventually.js';
import { freePort, TestClient, TestServer } from '../net.js';
import { route } from './data-plane-contract.js';
import { httpResponse } from './request-metrics-contract.js';

/** How every data plane counts traffic, and holds the clients of a service that starts on demand. Returns what further tests of one of them need. */
export function trafficContract(
  make: () => Promise<{ plane: DataPlane; sources: TrafficSource[] }>,
  { asked, servers } = { asked: '127.0.0.1', servers: '127.0.0.1' },
) {
  let plane: DataPlane;
  let traffic: NodeTraffic;
  let published: number;
  let echo: TestServer;
  const clients: TestClient[] = [];
  beforeEach(async () => {
    const made = await make();
    plane = made.plane;
    traffic = new NodeTraffic(made.sources, systemClock);
    published = await freePort();
    echo = await TestServer.start((socket) => socket.pipe(socket), servers);
  });
  afterEach(async () => {
    for (const { socket } of clients.splice(0)) socket.destroy();
    await plane.close();
    echo.end();
  });

  const publish = (ports: number[], init: Partial<Route> = {}) =>
    plane.apply([
      route(
        published,
        ports.map((port) => ({ task: `t${port}`, port })),
        { CountsTraffic: true, ...init },
        servers,
      ),
    ]);
  const connect = () => clients[clients.push(new TestClient(published, asked)) - 1]!;
  const read = () => traffic.read({ ServiceIDs: ['service'], OpenConnectionsOf: ['service'] });
  const counts = async () =>
    (await read()).Tasks.map(({ Requests, Failed, OpenConnections }) => [Requests, Failed, OpenConnections]);

  it('counts each HTTP request on a kept connection, and those with 5xx as failed', async () => {
    await publish([echo.port]);
    await connect().echo(...[200, 100].map(httpResponse), 'a body', ...[404, 503, 500].map(httpResponse));
    assert.deepEqual(await counts(), [[4, 2, 1]]);
  });

  it('reads a status wherever its line is cut', async () => {
    await publish([echo.port]);
    const cuts = Array.from('HTTP/1.1 500', (_, at) => at + 1);
    const responses = [httpResponse(500), httpResponse(200), 'HTTP/1.0 502 X\r\n\r\n'];
    for (const text of responses) for (const cut of cuts) await connect().echo(text.slice(0, cut), text.slice(cut, 16));
    assert.equal((await counts())[0]![1], 2 * cuts.length);
    await connect().echo(...'HTTP/1.1 5');
    assert.equal((await counts())[0]![1], 2 * cuts.length + 1);
  });

  it('reads a status that comes together with an interim response', async () => {
    await publish([echo.port]);
    await connect().echo(`HTTP/1.1 100 Continue\r\n\r\n${httpResponse(500)}`);
    assert.deepEqual(await counts(), [[1, 1, 1]]);
  });

  const get = 'GET / HTTP/1.1\r\n\r\n';
  const endings: [string, string, (socket: Socket) => void, number][] = [
    ['closes instead of answering HTTP', get, (socket) => socket.once('data', () => socket.end()), 1],
    ['resets instead of answering HTTP', get, (socket) => socket.once('data', () => socket.resetAndDestroy()), 1],
    ['closes within the status line', get, (socket) => socket.once('data', () => socket.end('HTTP/1.1 ')), 1],
    ['answers 503 before it has a request', '', (socket) => socket.end(httpResponse(503)), 1],
    ['closes after 500', get, (socket) => socket.once('data', () => socket.end(httpResponse(500))), 1],
    ['closes after 200', get, (socket) => socket.once('data', () => socket.end(httpResponse(200))), 0],
    ['closes without answering another protocol', 'a line\n', (socket) => socket.once('data', () => socket.end()), 0],
    [
      'answers another protocol with a number',
      'EHLO a\n',
      (socket) => socket.once('data', () => socket.end('550 ')),
      0,
    ],
  ];
  for (const [what, request, serve, failed] of endings) {
    it(`counts ${failed === 0 ? 'no' : 'one'} failure of a task that ${what}`, async () => {
      const server = await TestServer.start(serve, servers);
      try {
        await publish([server.port]);
        const { socket } = connect();
        socket.write(request);
        await eventually(() => socket.readableEnded || socket.destroyed);
        assert.deepEqual((await counts())[0]!.slice(0, 2), [1, failed]);
      } finally {
        server.end();
      }
    });
  }

  it('counts the connections of other protocols, and goes on when endpoints change', async () => {
    await publish([echo.port]);
    for (const client of [connect(), connect()]) await client.echo('one message', 'and another');
    assert.deepEqual(await counts(), [[2, 0, 2]]);
    await publish([echo.port, await freePort()]);
    clients[0]!.socket.end();
    await eventually(async () => (await counts())[0]?.[2] === 1, 'the connection is counted');
    assert.deepEqual(await counts(), [
      [2, 0, 1],
      [0, 0, 0],
    ]);
  });

  it('counts a refused connection as failed', async () => {
    await publish([await freePort()]);
    const client = connect();
    await eventually(() => client.socket.destroyed);
    assert.deepEqual(await counts(), [[1, 1, 0]]);
  });

  it('counts nothing for a route that does not ask for it', async () => {
    await publish([echo.port], { CountsTraffic: false });
    await connect().echo('hello');
    assert.deepEqual(await read(), { Tasks: [], AwaitedServiceIDs: [] });
  });

  it('reports a client that finds no task, and holds it until one listens', async () => {
    await publish([], { StartsOnDemand: true });
    assert.deepEqual((await read()).AwaitedServiceIDs, []);
    const client = connect();
    client.socket.write('first');
    await eventually(async () => (await read()).AwaitedServiceIDs.includes('service'), 'the service is awaited');
    await publish([await freePort()], { StartsOnDemand: true });
    await publish([echo.port], { StartsOnDemand: true });
    await eventually(() => client.text === 'first');
    assert.deepEqual(await counts(), [[1, 0, 1]]);
  });

  it('holds a client for a successor, and makes no task wait for it', async () => {
    await publish([await freePort()]);
    await publish([], { HoldsClients: true });
    const client = connect();
    client.socket.write('first');
    await new TestClient(echo.port, servers).echo('later'); // by now the first client has arrived
    assert.deepEqual([plane.drainingTasks(), (await read()).AwaitedServiceIDs], [[], []]);
    await publish([echo.port], { HoldsClients: true });
    await eventually(() => client.text === 'first');
  });

  it('resets a waiting client when its port is no longer published', async () => {
    await publish([], { StartsOnDemand: true });
    const client = connect();
    await eventually(async () => (await read()).AwaitedServiceIDs.length === 1, 'the service is awaited');
    await plane.apply([]);
    await eventually(() => client.socket.destroyed);
    assert.equal(client.error, 'ECONNRESET');
  });

  return { publishEcho: () => publish([echo.port]), connect, counts };
}
