import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { useProxies } from '../../../../helpers/https/proxy-fixture.js';

const heads = {
  'a WebSocket': '101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket',
  'an event stream': '200 OK\r\nContent-Type: text/event-stream; charset=utf-8',
  'a response without a length': '200 OK',
  'a download': '200 OK\r\nContent-Length: 100',
};

describe('a proxy whose task has left rotation', () => {
  const start = useProxies();

  /** The first of some times, in seconds, at which the response has ended. */
  async function endOf(kind: keyof typeof heads, others: string[], MovedTaskIDs: string[]) {
    const at = await start();
    at.settings = { StreamDraining: { MovedTaskIDs } };
    await at.task('b');
    await at.serve(
      createServer((socket) => socket.once('data', () => socket.write(`HTTP/1.1 ${heads[kind]}\r\n\r\n`))),
    );
    const upgrade = kind === 'a WebSocket' ? 'Connection: upgrade\r\nUpgrade: websocket\r\n' : '';
    await once(at.raw(`GET / HTTP/1.1\r\nHost: shop.test\r\n${upgrade}\r\n`).socket, 'data');
    at.configure(others);
    const began_ms = at.clock.monotonic();
    for (const seconds of [0.5, 1, 9, 10, 299, 300]) {
      at.clock.skip(began_ms + seconds * 1000 - at.clock.monotonic());
      await at.clock.advance(0);
      if (at.proxy.drainingTasks().length === 0) return seconds;
    }
    return undefined;
  }

  for (const [kind, held, served] of [
    ['a WebSocket', 1, 10],
    ['an event stream', 1, 10],
    ['a response without a length', 10, 300],
  ] as const)
    it(`ends ${kind} after ${held} s while visitors are held, and after ${served} s while another task serves`, async () =>
      assert.deepEqual([await endOf(kind, [], []), await endOf(kind, ['b'], [])], [held, served]));

  it('ends no download, and no stream of a task that only moved', async () => {
    assert.equal(await endOf('a download', [], []), undefined);
    assert.equal(await endOf('a WebSocket', ['b'], ['a']), undefined);
  });
});
