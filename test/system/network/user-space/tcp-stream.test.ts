import assert from 'node:assert/strict';
import { readdirSync, readlinkSync } from 'node:fs';
import { noEvents, TcpStream } from '../../../../src/network/user-space/tcp-stream.js';
import { eventually } from '../../../helpers/eventually.js';
import { TestServer } from '../../../helpers/net.js';

/** The open sockets of this process, as `socket:[inode]`. */
function openSockets(): string[] {
  return readdirSync('/proc/self/fd').flatMap((descriptor) => {
    try {
      return [readlinkSync(`/proc/self/fd/${descriptor}`)].filter((target) => target.startsWith('socket:'));
    } catch {
      return []; // the descriptor of the listing itself
    }
  });
}

describe('a TCP stream', () => {
  let server: TestServer;
  let stream: TcpStream;
  let before: string[];
  beforeEach(async () => {
    server = await TestServer.start(() => {});
    before = openSockets();
    await new Promise((resolve) => {
      stream = TcpStream.connect('127.0.0.1', server.port, resolve);
    });
    await eventually(() => server.accepted === 1);
  });
  afterEach(() => {
    stream.close();
    server.end();
  });

  const socketsAfterReset = async () => {
    stream.reset();
    for (const socket of server.sockets) socket.destroy();
    await eventually(() => server.sockets.size === 0);
    await new Promise(setImmediate);
    return openSockets().filter((socket) => !before.includes(socket));
  };

  it('closes its descriptor on a reset while its FIN is being sent', async () => {
    stream.end();
    assert.deepEqual(await socketsAfterReset(), []);
  });

  it('closes its descriptor on a reset while its FIN waits behind data that the other side does not read', async () => {
    stream.write(Buffer.alloc(32 * 1024 * 1024));
    stream.end();
    assert.deepEqual(await socketsAfterReset(), []);
  });

  it('closes its descriptor on a reset after its FIN was sent', async () => {
    await new Promise<void>((finished) => {
      stream.events = { ...noEvents, finished };
      stream.end();
    });
    assert.deepEqual(await socketsAfterReset(), []);
  });

  /** Resumes the stream; the names of its events, other than `data`, are added to the result. */
  const recordEvents = () => {
    const seen: string[] = [];
    stream.events = { ...noEvents };
    for (const name of ['ended', 'drained', 'finished', 'failed'] as const) stream.events[name] = () => seen.push(name);
    stream.resume();
    return seen;
  };

  it('reports no failure after both sides have sent their FIN', async () => {
    const seen = recordEvents();
    stream.end();
    for (const socket of server.sockets) socket.resume().end();
    await eventually(() => seen.length >= 2 && server.sockets.size === 0);
    assert.deepEqual(seen.sort(), ['ended', 'finished']);
  });

  it('is not drained by an earlier write while a later one is blocked', async () => {
    const seen = recordEvents();
    assert.deepEqual([stream.write(Buffer.alloc(1)), stream.write(Buffer.alloc(32 * 1024 * 1024))], [true, false]);
    await new Promise(setImmediate);
    assert.equal(seen.length, 0);
    for (const socket of server.sockets) socket.resume();
    await eventually(() => seen.includes('drained'));
  });

  for (const [close, event] of [
    ['resetAndDestroy', 'failed'],
    ['end', 'ended'],
  ] as const) {
    it(`has ${event} when data arrives with the peer's ${close}(), also after a sticky route has read its address`, async () => {
      assert.equal(stream.remoteAddress(), '127.0.0.1');
      const seen = recordEvents();
      for (const socket of server.sockets) socket.write('half', () => socket[close]());
      await eventually(() => seen.length > 0);
      assert.equal(seen[0], event);
    });
  }
});
