import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { remountSocket } from '../../src/daemon/sockets/stale-mounts.js';

describe('a socket that was created anew', function () {
  this.timeout(60_000);
  const server = createServer((client) => client.end('served'));
  let directory: string;
  let container: ChildProcess | undefined;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-mounts-'));
  });
  afterEach(() => {
    container?.kill();
    server.close();
    rmSync(directory, { recursive: true });
  });

  for (const mode of ['rw', 'ro']) {
    it(`replaces its predecessor in another mount namespace, where it stays ${mode}`, async () => {
      const [socket, target] = [join(directory, 'api.sock'), join(directory, 'mounted.sock')];
      writeFileSync(target, '');
      await once(server.listen(socket), 'listening');
      const script = `mount -o bind,${mode} "$0" "$1" && echo && exec cat`;
      container = spawn('unshare', ['--mount', 'sh', '-c', script, socket, target], {
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      await once(container.stdout!, 'data');
      const { pid } = container;
      const request = () => text(connect(`/proc/${pid}/root${target}`));
      await once(server.close(), 'close');
      await once(server.listen(socket), 'listening');
      await assert.rejects(request(), { code: 'ECONNREFUSED' });

      assert.deepEqual(await remountSocket(socket), [{ pid, target, problem: undefined }]);
      assert.equal(await request(), 'served');
      assert.ok(readFileSync(`/proc/${pid}/mountinfo`, 'utf8').includes(` ${target} ${mode}`));
      assert.ok(!readFileSync('/proc/self/mountinfo', 'utf8').includes(target));
      assert.deepEqual(await remountSocket(socket), []);
    });
  }
});
