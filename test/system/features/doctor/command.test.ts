import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { complete } from '../../../../src/model/encoding/codec.js';
import { cli } from '../../../helpers/cli.js';
import { ErrorResponse, type FakeDaemon, startFakeDaemon } from '../../../helpers/fake-daemon.js';

describe('shoal doctor', () => {
  let daemon: FakeDaemon;
  let directory: string;
  beforeEach(async () => {
    daemon = await startFakeDaemon({ 'GET /_ping': 'OK' });
    directory = mkdtempSync(join(tmpdir(), 'shoal-doctor-'));
  });
  afterEach(async () => {
    await daemon.close();
    rmSync(directory, { recursive: true });
  });
  const respond = (diagnosis: object) => {
    daemon.routes['POST /shoal/doctor'] = complete('Diagnosis', diagnosis);
  };

  it('succeeds with skipped checks and notes, and fails with unknown ones', async () => {
    for (const [State, expected] of [
      ['skipped', 0],
      ['unknown', 1],
    ] as const) {
      respond({ Checks: [{ Name: 'mtu', State, Detail: 'a reason' }], Notes: [{ Severity: 'note' }] });
      const { code, out } = await cli(daemon, ['doctor']);
      assert.deepEqual([code, out.includes('No problems found')], [expected, expected === 0]);
      assert.match(out, new RegExp(`mtu +${State} +a reason`));
    }
    assert.equal((await cli(daemon, ['doctor', 'node2'])).code, 125);
  });

  it('passes on the refusal of a token, and recognises a Docker Engine', async () => {
    assert.match((await cli(daemon, ['doctor'])).out, /daemon-not-shoal/);
    daemon.routes['POST /shoal/doctor'] = new ErrorResponse(403, 'needs the role operate', 'forbidden');
    assert.deepEqual(await cli(daemon, ['doctor']), {
      code: 1,
      out: '',
      err: 'Error response from daemon: needs the role operate\n',
    });
  });

  it('does not check its own machine in place of a remote one', async () => {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const host = `tcp://127.0.0.1:${(server.address() as { port: number }).port}`;
    const { out } = await cli({ host }, ['doctor']).finally(() => server.close());
    assert.match(out, /engine +unknown.*daemon-unreachable/s);
  });

  it('names the flag that keeps the daemon from starting, and leaves its value out of the report', async () => {
    const files = {
      '/etc/default/shoal': '#SHOAL_FLAGS=--old\nSHOAL_FLAGS="--label a=planted \\\n --log-level planted"\n',
    };
    const file = join(directory, 'report');
    const { out } = await cli({ host: `unix://${directory}/none` }, ['doctor', `--report=${file}`], {
      files,
      env: { PATH: directory },
    });
    assert.match(out, /daemon-misconfigured.*"--log-level" flag/s);
    assert.doesNotMatch(readFileSync(file, 'utf8'), /planted/);
  });

  it('keeps secrets in errors, the log and the status out of the report', async () => {
    const causes = [
      'redis://:planted@cache:6379 refused',
      'proxy http://me:plan/ted@planted@proxy:3128',
      'POST https://hooks.example/planted?x=planted',
      'SWMTKN-1-planted SWMKEY-1-planted SHLTKN-1-planted',
      'DB_PASSWORD=planted',
      '-----BEGIN PRIVATE KEY-----\nplanted',
      `aead 0x${'5a'.repeat(20)}`,
    ];
    respond({ Findings: causes.map((Cause) => ({ Cause })), Machines: [{ EngineError: causes[0] }] });
    daemon.routes['GET /shoal/status'] = { Summary: {}, Problems: [{ Code: 'task-failed', Details: 'planted' }] };
    const journal = `#!/bin/sh\necho planted; echo '{"level":"warn","message":"a node is down","reason":"planted"}'`;
    writeFileSync(join(directory, 'journalctl'), journal, { mode: 0o755 });
    const file = join(directory, 'report');
    await cli(daemon, ['doctor', '--report', file], { env: { PATH: directory, HTTPS_PROXY: 'http://a:planted@b' } });
    const report = readFileSync(file, 'utf8');
    assert.doesNotMatch(report, /plan|5a5a/);
    assert.match(report, /cache:6379 refused.*task-failed.*a node is down/s);
    assert.equal(statSync(file).mode & 0o777, 0o600);
  });
});
