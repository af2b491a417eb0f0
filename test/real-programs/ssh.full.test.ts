import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { createClient } from '../../src/cli/base/client/client.js';
import { sshTransport } from '../../src/cli/base/client/transport.js';
import { run, tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { ApiFixture, type FakeEngine, smallSpec } from '../helpers/api-fixture.js';
import { eventually } from '../helpers/eventually.js';
import { freePort } from '../helpers/net.js';
import { withDashboard } from '../helpers/real-programs/remote-dashboard.js';
import { banner, getsBanner, useSSHServer } from '../helpers/real-programs/ssh-server.js';

const program = join(packageRoot(), 'bin', 'shoal');

describe('a daemon behind OpenSSH', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  before(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    engine = await api.addEngine();
    await api.call('POST', '/services/create', smallSpec('web'));
  });
  after(() => api.stop());
  const sshd = useSSHServer(() => api.socket);
  const shoal = (args: string[], env = {}) => tryRun(program, args, { env: { ...sshd().env, ...env } });
  const list = ['service', 'ls', '--format', '{{.Name}}'];
  const listed = { code: 0, stdout: 'web\n', stderr: '' };
  const failureAt = async (host: string, env = {}) => {
    const { code, stdout, stderr } = await shoal(['-H', host, ...list], env);
    assert.deepEqual([code, stdout], [1, '']);
    assert.ok(stderr.startsWith(`Cannot connect to the Shoal daemon at ${host}: `), stderr);
    return stderr;
  };
  /** A folder for a PATH with only these programs. */
  const pathWith = async (...names: string[]) => {
    const folder = join(api.folder, `with-${names.join('-')}`);
    mkdirSync(folder);
    for (const name of names) symlinkSync((await run('which', [name])).trim(), join(folder, name));
    return folder;
  };

  it('is reached by -H, SHOAL_HOST, DOCKER_HOST and a context that Docker’s client has made', async () => {
    assert.deepEqual(await shoal(['-H', `ssh://root@node:${sshd().port}`, ...list]), listed);
    assert.deepEqual(await shoal(list, { SHOAL_HOST: 'ssh://node' }), listed);
    assert.deepEqual(await shoal(list, { DOCKER_HOST: `ssh://node${api.socket}` }), listed);
    await run('docker', ['context', 'create', 'prod', '--docker', 'host=ssh://node/var/run/shoal.sock'], sshd());
    assert.deepEqual(await shoal(['--context', 'prod', ...list]), listed);
    assert.equal(await run('docker', ['--context', 'prod', ...list], sshd()), 'web\n');
  });

  it('is reached through Docker’s client on a node whose shoal cannot do it, and with a key that is bound to the command', async () => {
    await sshd().addHost('older', `environment="PATH=${await pathWith('docker')}"`);
    assert.deepEqual(await shoal(['-H', 'ssh://older', ...list]), listed);
    await sshd().addHost('bound', `restrict,command="PATH=${process.env.PATH} ${program} system dial-stdio"`);
    assert.deepEqual(await shoal(['-H', 'ssh://bound', ...list]), listed);
  });

  it('is reached although the configuration has a RemoteCommand', async () => {
    const path = `environment="PATH=${dirname(program)}:${process.env.PATH}"`;
    await sshd().addHost('tmux', path, 'RemoteCommand tmux attach', 'RequestTTY force');
    assert.deepEqual(await shoal(['-H', 'ssh://tmux', ...list]), listed);
  });

  for (const [name, args, expected] of [
    ['a command', ['-H', 'ssh://waiting-0', ...list], /^web$/m],
    ['the setup of a server', ['swarm', 'init', 'ssh://waiting-1'], /^Connecting/],
  ] as const)
    it(`shows the server's sign-in link while the login of ${name} waits`, async () => {
      const host = args.join().match(/waiting-\d/)![0];
      const signedIn = join(api.folder, host);
      const command = `until [ -e ${signedIn} ]; do sleep 0.1; done; PATH=${process.env.PATH} ${program} system dial-stdio`;
      await sshd().addHost(host, `command="${command}"`, getsBanner, 'LogLevel QUIET');
      const child = spawn(program, args, { env: { ...process.env, ...sshd().env } });
      const output = textOf(child.stdout);
      let errors = '';
      child.stderr.on('data', (chunk) => {
        errors += chunk;
      });
      await eventually(() => errors.includes(banner)).finally(() => writeFileSync(signedIn, ''));
      assert.match(await output, expected);
    });

  describe('when Ctrl-C ends ssh too', () => {
    /** What a command prints that runs in a process group of its own, as in a terminal. */
    const outputOf = async (command: string) => {
      const script = `
        import { createContext } from '${new URL('../../src/cli/base/context.js', import.meta.url)}';
        const context = createContext('ssh://node');
        const pressCtrlC = () => process.kill(-process.pid, 'SIGINT');
        ${command}
        context.close();`;
      return run('setsid', ['-w', process.execPath, '--input-type=module', '-e', script], sshd());
    };

    it('a busy command learns of the interrupt before the end of its connection', async () => {
      const output = await outputOf(`
        const connection = await context.client.connect();
        context.onInterrupt(() => console.log('interrupted'));
        await context.sleep(1);
        pressCtrlC();
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
        await new Promise((resolve) => connection.resume().on('end', resolve));
        console.log('ended');`);
      assert.equal(output, 'interrupted\nended\n');
    });

    it('a command can still send the request that cancels its work', async () => {
      const output = await outputOf(`
        await context.client.get('/services');
        await new Promise((resolve) => {
          context.onInterrupt(resolve);
          pressCtrlC();
        });
        console.log((await context.client.get('/services')).length);`);
      assert.equal(output, '1\n');
    });
  });

  describe('for a client with many connections', () => {
    const { PATH } = process.env;
    before(() => Object.assign(process.env, { PATH: sshd().env.PATH }));
    after(() => Object.assign(process.env, { PATH }));

    it('needs one login, which ends with the client', async () => {
      const before = sshd().logins();
      const client = createClient('ssh://node');
      try {
        const answers = await Promise.all([1, 2, 3, 4].map(() => client.get<unknown[]>('/services')));
        assert.equal(answers.flat().length, 4);
        assert.equal(sshd().logins() - before, 1);
      } finally {
        client.close();
      }
      await eventually(async () => (sshd().openLogins() === 0 ? undefined : `${sshd().openLogins()} logins are open`));
    });

    it('opens a new connection after the daemon has closed an idle one', async () => {
      const transport = sshTransport('ssh://node', 'Shoal daemon');
      const ping = () =>
        new Promise<Socket>((resolve, reject) => {
          const request = transport.request({ path: '/_ping' }, (response) => response.resume());
          request
            .on('close', () => resolve(request.socket!))
            .on('error', reject)
            .end();
        });
      try {
        const idle = await ping();
        assert.equal(await ping(), idle);
        idle._final(() => {}); // ends the remote command, unknown to the stream
        await eventually(() => idle.destroyed);
        assert.notEqual(await ping(), idle);
      } finally {
        transport.close();
      }
    });

    it('has more streams at once than sshd allows for one login, and passes large answers on whole', async () => {
      const text = 'x'.repeat(3_000_000);
      engine.handle = (request, response) => {
        if (request.url?.endsWith('/logs')) response.writeHead(200).flushHeaders();
        else response.end(JSON.stringify(text));
      };
      const client = createClient('ssh://older');
      try {
        const streams = await Promise.all(Array.from({ length: 14 }, () => client.stream('/containers/a/logs')));
        for (const stream of streams) stream.on('error', () => {}); // of closing the client
        assert.ok((await client.get('/images/json')) === text);
        await assert.rejects(client.get('/containers/a/logs', { timeout_ms: 200 }), /no response|closed the conn/);
      } finally {
        client.close();
      }
    });
  });

  it('serves the dashboard, from another manager once the first is gone', async () => {
    const lost = await new ApiFixture().start();
    const args = ['-H', `ssh://node${lost.socket}`, 'dashboard', '--manager', 'ssh://node'];
    await withDashboard(args, sshd().env, async (origin, headers) => {
      const get = (path: string) => fetch(origin + path, { headers });
      assert.match(await (await get('/shoal/ui/')).text(), /<title>/);
      assert.equal((await get('/services')).status, 503);
      await lost.stop();
      assert.match(await (await get('/services')).text(), /"Name":"web"/);
    }).finally(() => lost.stop());
  });

  it('says what ssh says when the login fails', async () => {
    await sshd().addHost('stranger', undefined);
    assert.match(await failureAt('ssh://stranger'), /ssh failed:\n.*Permission denied \(publickey\)/);
    assert.match(await failureAt(`ssh://node:${await freePort()}`), /ssh failed:\n.*Connection refused/);
    await sshd().addHost('unknown', '', 'UserKnownHostsFile /dev/null');
    assert.match(await failureAt('ssh://unknown'), /Host key verification failed/);
    const PATH = join(api.folder, 'no-ssh');
    mkdirSync(PATH);
    symlinkSync(process.execPath, join(PATH, 'node'));
    assert.match(await failureAt('ssh://node', { PATH }), /the program ssh is not installed/);
  });

  it('suggests the group docker to a user who may not open the socket', async () => {
    const closed = join(api.folder, 'closed');
    mkdirSync(closed, { mode: 0 });
    const dial = `setpriv --bounding-set=-all ${program} -H unix://${closed}/shoal.sock system dial-stdio`;
    await sshd().addHost('denied', `command="PATH=${process.env.PATH} ${dial}"`);
    assert.match(await failureAt('ssh://denied'), /\$ ssh -t denied "sudo usermod --append --groups docker 'root'"\n$/);
    await sshd().addHost('denied-tmux', `command="PATH=${process.env.PATH} ${dial}"`, 'RemoteCommand tmux attach');
    assert.match(await failureAt('ssh://denied-tmux'), /\$ ssh -t -o RemoteCommand=none denied-tmux "sudo usermod/);
  });

  it('says so when the other machine has no Shoal, or its login prints text', async () => {
    await sshd().addHost('bare', `environment="PATH=${dirname(api.socket)}"`);
    assert.match(
      await failureAt('ssh://bare'),
      /the ssh login works, but the daemon does not respond.*\n.*shoal: not found/,
    );
    await sshd().addHost('notice', `environment="PATH=${dirname(api.socket)}"`, getsBanner);
    assert.match((await shoal(['-H', 'ssh://notice', ...list])).stderr, /does not respond.*\n.*shoal: not found/);
    assert.match(await failureAt('ssh://node/run/none.sock'), /unix:\/\/\/run\/none.sock. Is the daemon running\?/);
    assert.match(await failureAt(`ssh://node${engine.path}`), /that socket belongs to a Docker Engine, not to Shoal/);
    await sshd().addHost('chatty', 'command="echo Welcome; cat"');
    assert.match(await failureAt('ssh://chatty'), /the login prints "Welcome/);
  });
});
