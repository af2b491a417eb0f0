import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryRun } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

const program = join(packageRoot(), 'bin', 'shoal');

describe('bin/shoal', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-launcher-'));
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon({ 'GET /services': [{ ID: 'x', Spec: { Name: 'web' } }] });
  });
  after(async () => {
    await daemon.close();
    rmSync(folder, { recursive: true });
  });

  const run = (file: string, ...args: string[]) => tryRun(file, args, { env: { SHOAL_HOST: daemon.host } });

  it('works through a link', async () => {
    const link = join(folder, 'shoal');
    symlinkSync(program, link);
    assert.equal((await run(link, 'service', 'ls', '--format', '{{.Name}}')).stdout, 'web\n');
  });

  it("replaces npm's command for a daemon, which keeps its process ID and systemd's socket", async () => {
    writeFileSync(join(folder, 'node'), '#!/bin/sh\necho "$(($$ - LISTEN_PID)) $MALLOC_ARENA_MAX $*" >&3\n', {
      mode: 0o755,
    });
    const line = 'PATH=$0 LISTEN_FDS=1 LISTEN_PID=$$ exec "$@" 3>&1';
    const { stdout, stderr } = await run(
      'sh',
      '-c',
      line,
      folder,
      process.execPath,
      `${program}.js`,
      'daemon',
      '--help',
    );
    assert.equal(
      stdout + stderr,
      `0 1 --max-semi-space-size=16 --no-sparkplug --disable-warning=ExperimentalWarning -- ${program} daemon --help\n`,
    );
  });

  it('refuses a Node.js that package.json does not admit, as its install script does', async () => {
    const required = Number(
      JSON.parse(readFileSync(join(packageRoot(), 'package.json'), 'utf8')).engines.node.slice(2),
    );
    const older = join(folder, 'older.cjs');
    writeFileSync(older, `Object.defineProperty(process.versions, 'node', { value: '${required - 1}.9.0' });`);
    for (const file of ['shoal', 'shoal.js', 'postinstall.js']) {
      const { code, stderr } = await run(process.execPath, '--require', older, join(packageRoot(), 'bin', file));
      assert.equal(code, 1, file);
      assert.match(stderr, new RegExp(`^shoal: Node.js ${required} or newer is required, but `));
    }
  });

  it("keeps --env-file from Node.js when npm's command starts it", async () => {
    const { stdout } = await run(`${program}.js`, 'stack', 'config', '--env-file', 'missing', '--help');
    assert.match(stdout, /Usage: +shoal stack config/);
  });

  it('ends without an error when nobody reads on, and with one when the output cannot be written', async () => {
    const script = async (line: string) => (await run('/bin/bash', '-c', line, program)).code;
    assert.equal(await script('set -o pipefail; "$0" service ls | exit'), 0);
    assert.equal(await script('"$0" service ls > /dev/full'), 1);
  });
});
