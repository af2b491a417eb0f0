import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { shoalVersion } from '../../src/model/version.js';
import { eventually } from '../helpers/eventually.js';
import { buildPackage } from './machines/package-files.js';

const libraries = '/usr/aarch64-linux-gnu';
/** Debian's packages of the emulator and the libraries, by a file of each. */
const needs = {
  '/usr/bin/qemu-aarch64-static': 'qemu-user-static',
  [`${libraries}/lib/libc.so.6`]: 'libc6-arm64-cross',
  [`${libraries}/lib/libatomic.so.1`]: 'libatomic1-arm64-cross',
  [`${libraries}/lib/libstdc++.so.6`]: 'libstdc++6-arm64-cross',
};

describe('the tarball for arm64 on an emulated processor', function () {
  this.timeout(300_000);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-arm64-'));
  const socket = join(folder, 'api.sock');
  let daemon: ChildProcess | undefined;

  before(async () => {
    const missing = Object.entries(needs).flatMap(([file, name]) => (existsSync(file) ? [] : name));
    if (missing.length > 0) await run(join(packageRoot(), 'scripts/install-packages'), missing);
    await run('tar', ['-xzf', await buildPackage('tar', folder, shoalVersion(), 'arm64'), '-C', folder]);
  });
  after(() => {
    daemon?.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });

  /** The command line of the packaged program. Its launcher would start the runtime on this machine's own processor. */
  const command = (...args: string[]) => [
    ...['-L', libraries, join(folder, 'lib/shoal/runtime/node'), '--', join(folder, 'lib/shoal/bin/shoal')],
    ...args,
  ];

  it('runs commands, and a daemon that makes a cluster', async () => {
    assert.equal(await run('qemu-aarch64-static', command('--version')), `Shoal version ${shoalVersion()}\n`);
    const flags = {
      '--state-dir': join(folder, 'state'),
      '--host': `unix://${socket}`,
      '--engine-socket': join(folder, 'no-engine.sock'),
      '--data-plane': 'user-space',
    };
    const words = ['qemu-aarch64-static', ...command('daemon', ...Object.entries(flags).flat())];
    // In a network of its own, so that it changes nothing on this machine.
    daemon = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...words], {
      stdio: 'ignore',
    });
    const request = (path: string, ...options: string[]) =>
      run('curl', ['-sS', '--fail-with-body', '--unix-socket', socket, ...options, `http://shoal${path}`]);
    await eventually(async () => ((await request('/_ping').catch(String)) === 'OK' ? undefined : 'it does not answer'));
    const body = JSON.stringify({ ListenAddr: '127.0.0.1:2377', AdvertiseAddr: '127.0.0.1' });
    await request('/swarm/init', '-H', 'Content-Type: application/json', '-d', body);
    const [node] = JSON.parse(await request('/nodes'));
    assert.equal(node.ManagerStatus.Leader, true);
    const ended = once(daemon, 'exit');
    daemon.kill('SIGTERM');
    assert.deepEqual(await ended, [0, null]);
  });
});
