import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect, Socket } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { RelayClient } from '../../../../src/features/task-access/port-forward/relay-client.js';
import { RelayLink } from '../../../../src/features/task-access/port-forward/relay-link.js';
import { serveRelay } from '../../../../src/features/task-access/port-forward/relay-server.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { cli } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { TestClient, TestServer } from '../../../helpers/net.js';

describe('shoal port-forward with a relay in this process', () => {
  let daemon: Server;
  let task: TestServer;
  let serve: (socket: Socket) => void;
  let links: RelayLink[];
  let refusal: { status: number; code?: string } | undefined;
  let refusals: number;
  let interrupt = () => {};
  const readSockets = async () => [{ address: '127.0.0.1', port: task.port }];

  beforeEach(async () => {
    [links, refusal, refusals] = [[], undefined, 0];
    serve = (socket) => socket.pipe(socket);
    task = await TestServer.start((socket) => serve(socket));
    daemon = createServer(({ url }, response) => response.writeHead(url!.endsWith('/services/db') ? 200 : 404).end());
    daemon.on('upgrade', ({ url }, socket) => {
      socket.on('error', () => {});
      if (refusal) {
        refusals++;
        return socket.end(`HTTP/1.1 ${refusal.status} No\r\n\r\n${JSON.stringify({ message: 'no task', ...refusal })}`);
      }
      socket.write('HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: shoal-port-forward\r\n\r\n');
      const ports = new URL(url!, 'http://daemon').searchParams.get('ports')!.split(',').map(Number);
      links.push(new RelayLink(socket, socket, systemClock));
      return serveRelay(links.at(-1)!, { taskName: `db.${links.length}`, ports, readSockets });
    });
    await once(daemon.listen(0, '127.0.0.1'), 'listening');
  });
  afterEach(() => {
    interrupt();
    task.end();
    daemon.close();
  });

  const run = (args: string[], onOutput = (_text: string) => {}) =>
    cli({ host: `tcp://127.0.0.1:${(daemon.address() as AddressInfo).port}` }, ['port-forward', ...args], {
      onOutput,
      interrupt: (press) => {
        interrupt = press;
      },
    });

  async function forward(args = ['db', `:${task.port}`]) {
    let out = '';
    const result = run(args, (text) => {
      out += text;
    });
    await eventually(() => out !== '');
    const ports = [...out.matchAll(/127\.0\.0\.\d:(\d+)/g)].map(([, port]) => Number(port));
    return { port: ports[0]!, ports, result, out };
  }

  async function assertEchoes(port: number, size_bytes: number, host = '127.0.0.1') {
    const sent = randomBytes(size_bytes);
    assert.ok(sent.equals(await buffer(connect({ port, host, allowHalfOpen: true }).end(sent))));
  }

  it('listens on loopback only, and ends without an error on Ctrl-C', async () => {
    const { out, result } = await forward();
    assert.match(out, /^(Forwarding (127\.0\.0\.1|\[::1\]):\d+ to port \d+ of db\.1\n)+$/);
    interrupt();
    assert.deepEqual(await result, { code: 0, out, err: '' });
    await eventually(() => links[0]!.destroyed);
  });

  it('listens on the address of --address', async () => {
    await assertEchoes((await forward(['--address', '127.0.0.2', 'db', `0:${task.port}`])).port, 10, '127.0.0.2');
  });

  it('carries 200 connections in both directions over one connection to the daemon', async () => {
    const { port } = await forward();
    await Promise.all(Array.from({ length: 200 }, (_, at) => assertEchoes(port, at < 8 ? 2_000_000 : 5_000)));
    assert.equal(links.length, 1);
  });

  it('keeps sending after the task has closed its half', async () => {
    const received = new Promise<Buffer>((resolve) => {
      serve = (socket) => resolve(buffer(socket.end('bye')));
    });
    const client = new TestClient((await forward()).port);
    await eventually(() => client.ended);
    client.socket.end(Buffer.alloc(1_000_000));
    assert.deepEqual([client.text, (await received).length], ['bye', 1_000_000]);
  });

  it('passes resets on in both directions, and serves further connections', async () => {
    const { port } = await forward();
    const first = new TestClient(port);
    await first.echo('a');
    for (const socket of task.sockets) socket.resetAndDestroy();
    await assert.rejects(first.rest(), /ECONNRESET/);
    const second = new TestClient(port);
    await second.echo('b');
    const failed = once([...task.sockets][0]!, 'error');
    second.socket.resetAndDestroy();
    await failed;
    await assertEchoes(port, 10);
  });

  it('holds back the task for a client that does not read, but no other connection', async () => {
    const { port } = await forward();
    serve = (socket) => socket.write(Buffer.alloc(64_000_000));
    const stalled = connect(port, '127.0.0.1');
    await once(stalled, 'readable');
    serve = (socket) => socket.pipe(socket);
    await assertEchoes(port, 4_000_000);
    assert.ok([...task.sockets][0]!.writableLength > 0);
    stalled.destroy();
    await eventually(() => task.sockets.size === 0);
  });

  it('says which ports listen when one of several is closed', async () => {
    const closed = await TestServer.start(() => {});
    const { ports, result } = await forward(['db', `:${closed.port}`, `:${task.port}`]);
    closed.end();
    await assert.rejects(new TestClient(ports[0]!).rest(), /ECONNRESET/);
    await assertEchoes(ports[1]!, 10);
    interrupt();
    const reason = `db.1 does not listen on port ${closed.port}; it listens on ${task.port}\n`;
    assert.equal((await result).err, `Warning: ${reason}Connection refused: ${reason}`);
  });

  it('resets open connections when the task ends, and holds new ones for its successor', async () => {
    const { port, result } = await forward();
    const open = new TestClient(port);
    await open.echo('a');
    refusal = { status: 400, code: 'failed-precondition' };
    links[0]!.destroy();
    await assert.rejects(open.rest(), /ECONNRESET/);
    await eventually(() => refusals > 0);
    const [held, before] = [assertEchoes(port, 10), refusals];
    await eventually(() => refusals > before + 2);
    refusal = undefined;
    await held;
    refusal = { status: 404, code: 'not-found' };
    links[1]!.destroy();
    const { code, err } = await result;
    assert.equal(code, 1);
    assert.match(err, /^Lost the connection to db\.1; reconnecting\nWaiting: no task\nLost the connection to db\.2/);
  });

  it('ends with a task that was named by its ID', async () => {
    const { result } = await forward(['k3v9x2mq', `:${task.port}`]);
    refusal = { status: 400, code: 'failed-precondition' };
    links[0]!.destroy();
    assert.equal((await result).code, 1);
  });

  it('explains a busy port, a wrong port or address, and a Docker Engine', async () => {
    assert.match((await run(['db', `${task.port}`])).err, /the port is in use.* any free one with :\d+/);
    for (const port of ['0', '65536', '70000:80', '53/udp', 'http', '1:2:3', '80:'])
      assert.match((await run(['db', port])).err, /^invalid port/);
    assert.match((await run(['--address', 'nowhere', 'db', '80'])).err, /must be an IP address/);
    assert.match((await run(['db'])).err, /requires at least 2 arguments/);
    refusal = { status: 404 };
    assert.match((await run(['db', ':80'])).err, /it is a Docker Engine/);
    assert.equal(links.length, 0);
  });

  it('stays open while idle, refuses ports that were not requested, and ends once the peer is silent', async () => {
    const clock = new ManualClock();
    const [up, down] = [new PassThrough(), new PassThrough()];
    const link = new RelayLink(up, down, clock);
    serveRelay(link, { taskName: 'db.1', ports: [], readSockets });
    // @ts-expect-error The types omit that Node.js takes a pair of its own streams.
    const client = new RelayClient(Duplex.from({ readable: down, writable: up }), clock);
    await clock.advance(3_600_000);
    await assert.rejects(client.forward(new Socket(), task.port), /this forward is only for/);
    assert.equal(task.accepted, 0);
    up.cork();
    await clock.advance(80_000);
    assert.ok(link.destroyed);
    await client.closed;
  });
});
