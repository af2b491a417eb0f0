import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { MetricsRegistry } from '../../../src/api/metrics/metrics-registry.js';
import type { DataPlane } from '../../../src/network/data-plane.js';
import { eventually } from '../eventually.js';
import { freePort, TestClient, TestServer } from '../net.js';
import { route } from './data-plane-contract.js';

export const httpResponse = (status: number) => `HTTP/1.1 ${status} X\r\n\r\n`;

/** How every data plane counts and times the requests to a published port. Returns what further tests of one of them need. */
export function requestMetricsContract(
  make: (metrics: MetricsRegistry) => Promise<DataPlane>,
  { asked, servers } = { asked: '127.0.0.1', servers: '127.0.0.1' },
) {
  let plane: DataPlane;
  let metrics: MetricsRegistry;
  let published: number;
  let echo: TestServer;
  let delay_ms: number;
  const clients: TestClient[] = [];
  beforeEach(async () => {
    metrics = new MetricsRegistry();
    plane = await make(metrics);
    published = await freePort();
    delay_ms = 0;
    echo = await TestServer.start(
      (socket) => socket.on('data', (data) => setTimeout(() => socket.write(data), delay_ms)),
      servers,
    );
    await plane.apply([route(published, [{ task: 'echo', port: echo.port }], {}, servers)]);
  });
  afterEach(async () => {
    for (const { socket } of clients.splice(0)) socket.destroy();
    await plane.close();
    echo.end();
  });

  const connectUnwatched = () => clients[clients.push(new TestClient(published, asked)) - 1]!;
  const connect = async () => {
    await metrics.text();
    return connectUnwatched();
  };
  /** The value of the port's series that has this label. */
  const value = async (name: string, label = '') => {
    const isWanted = (line: string) =>
      line.startsWith(`shoal_port_${name}{`) && line.includes(`port="${published}"`) && line.includes(label);
    return Number((await metrics.text()).split('\n').find(isWanted)?.split(' ')[1] ?? 0);
  };
  const responses = async () => {
    const counts: number[] = [];
    for (const digit of '2345') counts.push(await value('responses_total', `code="${digit}xx"`));
    return counts;
  };

  it('counts requests from the first reading on, also on connections that are open by then', async () => {
    const client = connectUnwatched();
    await client.echo(httpResponse(200));
    assert.deepEqual([await value('connections_total'), await value('requests_total')], [1, 0]);
    await client.echo(httpResponse(200));
    assert.deepEqual([await value('requests_total'), await responses()], [1, [1, 0, 0, 0]]);
  });

  it('counts the HTTP requests of a kept connection, and their responses by status', async () => {
    await (await connect()).echo(...[200, 204, 301, 404, 500, 502, 503].map(httpResponse));
    assert.deepEqual([await value('connections_total'), await value('requests_total')], [1, 7]);
    assert.deepEqual(await responses(), [2, 1, 1, 3]);
    assert.equal(await value('response_seconds_count'), 7);
  });

  it('counts a response whose status comes in a packet of its own', async () => {
    await (await connect()).echo('HTTP/1.1 ', '500 X\r\n\r\n', 'HTTP/1.1 ', '200 X\r\n\r\n');
    assert.deepEqual([await value('requests_total'), await responses()], [2, [1, 0, 0, 1]]);
  });

  it('takes a body after an interim response, and the messages of a WebSocket, for part of their request', async () => {
    await (await connect()).echo(httpResponse(100), httpResponse(201), httpResponse(101), 'a frame', 'another');
    assert.deepEqual([await value('requests_total'), await responses()], [2, [1, 0, 0, 0]]);
  });

  it('counts and times a connection of another protocol once', async () => {
    for (const client of [await connect(), await connect()]) await client.echo('one message', 'and another');
    assert.deepEqual([await value('requests_total'), await value('response_seconds_count')], [2, 2]);
    assert.deepEqual(await responses(), [0, 0, 0, 0]);
  });

  it('measures a time between what the server took and what the client saw, without the pause before', async () => {
    const client = await connect();
    await client.echo(httpResponse(200));
    await sleep(600);
    const within = (bound: number | string) => value('response_seconds_bucket', `le="${bound}"`);
    const fasterBefore = await within(0.1);
    const bounds = [0.25, 0.5, 1, 2.5, 5, 10];
    const before = new Map<number | string, number>();
    for (const bound of [...bounds, '+Inf']) before.set(bound, await within(bound));
    delay_ms = 130;
    const began_ms = performance.now();
    await client.echo(httpResponse(200));
    const tick_ms = 10;
    const seen_s = (performance.now() - began_ms + tick_ms) / 1000;
    const bound = bounds.find((one) => one > seen_s) ?? '+Inf';
    assert.deepEqual([await within(0.1), await within(bound)], [fasterBefore, before.get(bound)! + 1]);
  });

  it('counts a request that has no response yet', async () => {
    const silent = await TestServer.start((socket) => socket.resume(), servers);
    try {
      await plane.apply([route(published, [{ task: 'silent', port: silent.port }], {}, servers)]);
      (await connect()).socket.write('GET / HTTP/1.1\r\n\r\n');
      await eventually(async () => (await value('requests_total')) === 1, 'the request is counted');
      assert.equal(await value('response_seconds_count'), 0);
    } finally {
      silent.end();
    }
  });

  return { connect, value, close: () => plane.close() };
}
