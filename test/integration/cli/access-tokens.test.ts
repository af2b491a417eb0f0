import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryRun } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { DaemonProcess } from '../../helpers/daemon-process.js';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { eventually } from '../../helpers/eventually.js';
import { freePort } from '../../helpers/net.js';

const program = join(packageRoot(), 'bin', 'shoal');

describe('access tokens, with the programs that people use', function () {
  this.timeout(120_000);
  let home: string;
  let daemon: DaemonProcess;
  let address: string;
  let ca: string;

  const run = async (command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) => {
    const { code, stdout, stderr } = await tryRun(command, args, { env: { DOCKER_CLI_HINTS: 'false', ...env } });
    return { code, out: stdout.trim(), err: stderr.trim() };
  };
  const shoal = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await run(program, ['-H', `unix://${daemon.socket}`, ...args]);
    assert.equal(code, 0, err);
    return out;
  };

  before(async () => {
    home = await mkdtemp(join(tmpdir(), 'shoal-access-'));
    address = `127.0.0.1:${await freePort()}`;
    const directory = join(home, 'node');
    await mkdir(directory);
    const flags = ['--dashboard-addr', address];
    daemon = new DaemonProcess(directory, `127.0.0.1:${await freePort()}`, undefined, undefined, flags);
    await daemon.start();
    await daemon.ok('POST', '/swarm/init', { ListenAddr: '0.0.0.0:2377' });
    ca = join(home, 'ca.pem');
    await writeFile(ca, `${await shoal('swarm', 'ca')}\n`);
  });
  after(async () => {
    await daemon.end('SIGTERM');
    await rm(home, { recursive: true, force: true });
  });
  afterEach(function () {
    if (this.currentTest?.state === 'failed') console.error(daemon.output.split('\n').slice(-15).join('\n'));
  });

  it('open the API to curl, docker and shoal, over TLS with the CA of the cluster', async () => {
    const token = await shoal('token', 'create', '--role', 'operate', '--expires', '1d', 'ci');
    const curl = (...args: string[]) =>
      run('curl', ['-sS', '--cacert', ca, '-w', ' %{http_code}', ...args, `https://${address}/secrets`]);
    assert.match((await curl()).out, /an access token is needed.* 401$/s);
    assert.match((await curl('-H', `Authorization: Bearer ${token}`)).out, /^\[\]\s+200$/);

    const config = join(home, 'docker');
    await mkdir(config);
    await writeFile(join(config, 'config.json'), JSON.stringify({ HttpHeaders: { Authorization: `Bearer ${token}` } }));
    const remote = ['--tlsverify', '--tlscacert', ca, '-H', `tcp://${address}`];
    const docker = (...args: string[]) => run('docker', ['--config', config, ...remote, ...args]);
    await writeFile(join(home, 'key'), 'x');
    assert.deepEqual((await docker('secret', 'create', 'key', join(home, 'key'))).code, 0);
    const refused = await docker('swarm', 'join-token', 'worker');
    assert.match(refused.err, /needs the role admin; the access token ci has the role operate/);

    const listed = await run(program, [...remote, 'secret', 'ls', '--format', '{{.Name}}'], { SHOAL_TOKEN: token });
    assert.deepEqual([listed.code, listed.out, listed.err], [0, 'key', '']);
    const local = await run(program, ['-H', `unix://${daemon.socket}`, 'secret', 'ls'], { SHOAL_TOKEN: token });
    assert.match(local.err, /^Warning: SHOAL_TOKEN is sent only over TLS/);
    const advised = /--tlsverify .*/.exec(local.err)![0].replace('ca.pem', ca).replace('ADDRESS:8443', address);
    assert.equal((await run(program, advised.split(' '), { SHOAL_TOKEN: token })).code, 0);
    assert.match(daemon.output, /"by":"token ci".*create secret key|create secret key.*"by":"token ci"/);
    assert.ok(!daemon.output.includes(token));
  });

  it('open the dashboard, until they end', async () => {
    const token = await shoal('token', 'create', '--role', 'view', 'guest');
    await shoal('service', 'create', '--detach', '--name', 'web', '--constraint', 'node.role==none', 'shoal/web:1');
    const browser = await TestBrowser.start();
    try {
      const page = await browser.open(`https://${address}/shoal/ui/`, { ignoreHTTPSErrors: true });
      await page.getByLabel('Access token').fill('wrong');
      await page.getByRole('button', { name: 'Sign in' }).click();
      await page.getByRole('alert').waitFor();
      await page.getByLabel('Access token').fill(token);
      await page.getByRole('button', { name: 'Sign in' }).click();
      await page.getByRole('link', { name: 'Services', exact: true }).click();
      await page.getByRole('link', { name: 'web', exact: true }).click();
      await page.getByRole('heading', { name: 'web' }).waitFor();
      assert.equal(await page.getByRole('button', { name: 'Scale' }).count(), 0, 'a viewer can scale');
      await shoal('token', 'rm', 'guest');
      await page.getByLabel('Access token').waitFor();
    } finally {
      await browser.close();
      await shoal('service', 'rm', 'web');
    }
  });

  it('outlive a restart of the daemon, until they are revoked', async () => {
    const token = await shoal('token', 'create', '--role', 'view', 'viewer');
    const status = async () => {
      const header = ['-H', `Authorization: Bearer ${token}`];
      const format = ['-o', '/dev/null', '-w', '%{http_code}'];
      return (await run('curl', ['-sS', '--cacert', ca, ...header, ...format, `https://${address}/nodes`])).out;
    };
    assert.equal(await status(), '200');
    await daemon.end('SIGTERM');
    await daemon.start();
    await eventually(async () => (await status()) !== '000', 'the daemon responds'); // it gets its certificate once the node is a manager again
    assert.equal(await status(), '200');
    await shoal('token', 'rm', 'viewer');
    assert.equal(await status(), '401');
  });
});
