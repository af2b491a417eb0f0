import assert from 'node:assert/strict';
import { promises as dns } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { dialTCP } from '../../../src/model/network/dial.js';
import { eventually } from '../../helpers/eventually.js';

describe('a connection to a name with several addresses', () => {
  const { lookup } = dns;
  const { connect } = Socket.prototype;
  const server = createServer((socket) => socket.resume());
  /** Attempts wait until the test lets them proceed, like those to a distant server. */
  let attempts: { socket: Socket; proceed(): void }[];
  let abort: AbortController;
  let dialled: Promise<Socket>;
  const noRoute = Object.assign(new Error('no route'), { code: 'ENETUNREACH' });

  beforeEach(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    [attempts, abort] = [[], new AbortController()];
    Reflect.set(dns, 'lookup', async () => [4, 6].map((family) => ({ address: '127.0.0.1', family })));
    const { port } = server.address() as AddressInfo;
    Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
      // Clients of earlier test files may still reconnect in this process.
      if ((args.flat()[0] as { port?: number }).port !== port) return Reflect.apply(connect, this, args);
      attempts.push({ socket: this, proceed: () => Reflect.apply(connect, this, args) });
      return this;
    };
    dialled = dialTCP('both.test', port, abort.signal);
    await eventually(() => attempts.length === 2, 'both addresses are tried');
  });
  afterEach(() => {
    Reflect.set(dns, 'lookup', lookup);
    Socket.prototype.connect = connect;
    for (const { socket } of attempts) socket.destroy();
    server.close();
  });

  it('keeps waiting for the first while the second fails', async () => {
    await once(attempts[1]!.socket.destroy(noRoute), 'error');
    assert.ok(!attempts[0]!.socket.destroyed);
    attempts[0]!.proceed();
    assert.equal(await dialled, attempts[0]!.socket);
  });

  it('uses the second if the first is silent, and closes the first', async () => {
    attempts[1]!.proceed();
    assert.equal(await dialled, attempts[1]!.socket);
    assert.ok(attempts[0]!.socket.destroyed);
  });

  it("reports the server's error, not the missing route", async () => {
    attempts[0]!.socket.destroy(new Error('refused'));
    attempts[1]!.socket.destroy(noRoute);
    await assert.rejects(dialled, /refused/);
  });

  it('closes all attempts when it is cancelled', async () => {
    abort.abort();
    await assert.rejects(dialled, /aborted/);
    assert.ok(attempts.every(({ socket }) => socket.destroyed));
  });
});
