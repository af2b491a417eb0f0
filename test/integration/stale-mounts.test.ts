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
  const { execPath } = process;
  const processes: ChildProcess[] = [];
  let directory: string;
  let socket: string;
  let target: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-mounts-'));
    [socket, target] = [join(directory, 'api.sock'), join(directory, 'mounted.sock')];
  });
  afterEach(() => {
    process.execPath = execPath;
    for (const one of processes.splice(0)) one.kill();
    server.close();
    rmSync(directory, { recursive: true });
  });

  /** Returns the process ID once the command has printed a line. */
  async function start(program: string, ...args: string[]): Promise<number> {
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    processes.push(child);
    await once(child.stdout, 'data');
    return child.pid!;
  }

  const request = (pid: number) => text(connect(`/proc/${pid}/root${target}`));

  /** Starts a process in another mount namespace, which has mounted the previous socket. */
  async function loseSocket(mode: string): Promise<number> {
    writeFileSync(target, '');
    await once(server.listen(socket), 'listening');
    const script = `mount -o bind,${mode} "$0" "$1" && echo && exec cat`;
    const pid = await start('unshare', '--mount', 'sh', '-c', script, socket, target);
    await once(server.close(), 'close');
    await once(server.listen(socket), 'listening');
    await assert.rejects(request(pid), { code: 'ECONNREFUSED' });
    return pid;
  }

  for (const mode of ['rw', 'ro']) {
    it(`replaces its predecessor in another mount namespace, where it stays ${mode}`, async () => {
      const pid = await loseSocket(mode);
      assert.deepEqual(await remountSocket(socket), [{ pid, target, problem: undefined }]);
      assert.equal(await request(pid), 'served');
      assert.ok(readFileSync(`/proc/${pid}/mountinfo`, 'utf8').includes(` ${target} ${mode}`));
      assert.ok(!readFileSync('/proc/self/mountinfo', 'utf8').includes(target));
      assert.deepEqual(await remountSocket(socket), []);
    });
  }

  it('does so although the first process of the namespace ends meanwhile, as a health check does', async () => {
    const main = await loseSocket('ro');
    const other = await start('nsenter', '--mount', `--target=${main}`, 'sh', '-c', 'echo && exec cat');
    const [first, pid] = [main, other].sort() as [number, number]; // as text, like a directory listing
    const script = `#!/bin/sh
      while [ -e /proc/${first}/ns/mnt ]; do kill ${first} 2>/dev/null; done
      exec '${execPath}' "$@"`;
    process.execPath = join(directory, 'node');
    writeFileSync(process.execPath, script, { mode: 0o755 });

    assert.deepEqual(await remountSocket(socket), [{ pid, target, problem: undefined }]);
    assert.equal(await request(pid), 'served');
  });
});
