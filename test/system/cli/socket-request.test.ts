import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '../../../src/cli/base/client/client.js';

describe('a request to the daemon’s socket', () => {
  let folder: string;
  let server: Server | undefined;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-socket-'));
  });
  afterEach(() => {
    server?.close();
    rmSync(folder, { recursive: true });
  });

  /** Asks a server that sends these parts, and then closes the connection or not. */
  const ask = async (parts: readonly string[], { closes = true, timeout_ms = 5_000 } = {}) => {
    const path = join(folder, 'daemon.sock');
    server = createServer((socket) => {
      socket.once('data', () => {
        for (const part of parts) socket.write(part);
        if (closes) socket.end();
      });
      socket.on('error', () => {});
    });
    await new Promise<void>((resolve) => server!.listen(path, resolve));
    const client = createClient(`unix://${path}`);
    try {
      return await client.post('/x', { query: { y: 1 }, body: {}, timeout_ms });
    } finally {
      client.close();
    }
  };

  it('gets the whole answer, in however many parts it comes', async () => {
    const sized = ['HTTP/1.1 201 Cre', 'ated\r\nContent-Length: 7\r\n\r', '\n{"a"', ':1}'];
    assert.deepEqual(await ask(sized), { a: 1 });
  });

  it('takes an answer without a length as it is when the connection ends', async () => {
    assert.equal(await ask(['HTTP/1.0 200 OK\r\n\r\n"ab', 'c"']), 'abc');
  });

  it('fails when the answer is cut off, is none, or does not come', async () => {
    await assert.rejects(
      ask(['HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n{"a']),
      /closed the connection without a response/,
    );
    server!.close();
    await assert.rejects(ask(['HTTP/1.1 200 O']), /closed the connection without a response/);
    server!.close();
    await assert.rejects(ask([]), /closed the connection without a response/);
    server!.close();
    await assert.rejects(ask([], { closes: false, timeout_ms: 20 }), /no response/);
  });
});
