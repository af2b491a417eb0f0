import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connectEngineSocket } from '../../../../src/daemon/host/engine-socket.js';

describe('a connection to the engine', () => {
  it('keeps the answer when a request ends with an empty write after the engine has closed', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-engine-'));
    const server = createServer().listen(join(folder, 'socket'));
    try {
      const accepted = once(server, 'connection');
      const socket = await connectEngineSocket(join(folder, 'socket'));
      const [engine] = (await accepted) as [Socket];
      engine.write('answer', () => engine.destroy());
      await once(engine, 'close');
      assert.ifError(await new Promise((resolve) => socket.write('', resolve)));
      assert.equal(await text(socket), 'answer');
    } finally {
      server.close();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
