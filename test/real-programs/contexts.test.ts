import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { saveContext } from '../../src/cli/base/client/docker-contexts.js';
import { run, tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { createAuthority } from '../../src/security/certificates/authority.js';
import { ApiFixture, smallSpec } from '../helpers/api-fixture.js';
import { startFakeDaemon } from '../helpers/fake-daemon.js';
import { issueKeyPair, nodeID } from '../helpers/security/certificates.js';
import { issueServerCertificate } from '../helpers/security/simulated-external-ca.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

const program = join(packageRoot(), 'bin', 'shoal');

describe('contexts that Docker’s client has made', () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-contexts-'));
  const base = { DOCKER_CONFIG: folder, SHOAL_HOST: '', DOCKER_HOST: '', DOCKER_CONTEXT: '' };
  /** Each has one service, of its name. */
  const clusters = new Map<string, ApiFixture>();
  const socketOf = (name: string) => join(clusters.get(name)!.folder, 'shoal.sock');
  const hostOf = (name: string) => `unix://${socketOf(name)}`;
  const docker = (...args: string[]) => run('docker', args, { env: base });
  const list = ['service', 'ls', '--format', '{{.Name}}'];
  const reachedBy = async (client: string, flags: string[], env = {}) => {
    const { stdout, stderr } = await tryRun(client, [...flags, ...list], { env: { ...base, ...env } });
    return stdout.trim() || stderr.trim();
  };

  before(async () => {
    for (const name of ['current', 'named', 'direct']) {
      const api = await new ApiFixture().start();
      clusters.set(name, api);
      await api.server.listen({ path: socketOf(name) });
      api.backend.initCluster();
      await api.call('POST', '/services/create', smallSpec(name));
      await docker('context', 'create', name, '--docker', `host=${hostOf(name)}`);
    }
    await docker('context', 'use', 'current');
  });
  after(async () => {
    for (const api of clusters.values()) await api.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('lead shoal to the same daemon as docker, whatever else is set', async () => {
    const cases: [flags: string[], env: object, expected: string][] = [
      [[], {}, 'current'],
      [[], { DOCKER_CONTEXT: 'named' }, 'named'],
      [[], { DOCKER_HOST: hostOf('direct') }, 'direct'],
      [[], { DOCKER_CONTEXT: 'named', DOCKER_HOST: hostOf('direct') }, 'direct'],
      [['--context', 'named'], { DOCKER_CONTEXT: 'current', DOCKER_HOST: hostOf('direct') }, 'named'],
      [['-c', 'default'], { DOCKER_HOST: hostOf('direct') }, 'direct'],
      [['-H', hostOf('direct')], { DOCKER_CONTEXT: 'named' }, 'direct'],
      [['--config', folder], { DOCKER_CONFIG: join(folder, 'none') }, 'current'],
    ];
    for (const [flags, env, expected] of cases) {
      const reached = await Promise.all([program, 'docker'].map((client) => reachedBy(client, flags, env)));
      assert.deepEqual(reached, [expected, expected], JSON.stringify([flags, env]));
    }
  });

  it('are refused when they do not exist, or beside -H', async () => {
    assert.match(await reachedBy(program, ['-c', 'typo']), /^context "typo" not found in /);
    assert.match(await reachedBy(program, [], { DOCKER_CONTEXT: 'typo' }), /^context "typo" not found in /);
    assert.match(
      await reachedBy(program, ['-c', 'named', '-H', hostOf('direct')]),
      /either specify --host or --context/,
    );
  });

  it('lead to the node’s daemon only where they name it', async () => {
    const own = await startFakeDaemon({ 'GET /services': [{ ID: 'x', Spec: { Name: 'own' } }] });
    // A node, in a mount namespace of its own.
    const start = 'mount -t tmpfs none /var/run && ln -s "$0" /var/run/shoal.sock && exec "$@"';
    const onNode = ['--mount', 'sh', '-c', start, own.host.replace('unix://', ''), program];
    try {
      await docker('context', 'create', 'own', '--docker', 'host=unix:///var/run/shoal.sock');
      for (const DOCKER_CONTEXT of ['own', 'default'])
        assert.equal(await reachedBy('unshare', onNode, { DOCKER_CONTEXT }), 'own');
      assert.equal(await reachedBy('unshare', onNode, { DOCKER_CONTEXT: 'named' }), 'named');
      assert.equal(await reachedBy('unshare', onNode), 'current');

      await run(program, ['context', 'use', 'named'], { env: base });
      assert.equal(await reachedBy('unshare', onNode), 'named');
      const input = 'GET /v1.41/services HTTP/1.0\r\n\r\n';
      assert.match(await run('unshare', [...onNode, 'system', 'dial-stdio'], { env: base, input }), /"own"/);
    } finally {
      rmSync(join(folder, 'shoal'), { recursive: true, force: true });
      await own.close();
    }
  });

  it('bring their certificates', async () => {
    const authority = await createAuthority(Date.now());
    const server = await issueServerCertificate(authority, '127.0.0.1');
    const tls = { ca: authority.certificatePEM, cert: server.certificatePEM, key: server.keyPEM };
    const { port } = (await clusters.get('named')!.server.listen({ host: '127.0.0.1', port: 0, tls })) as {
      port: number;
    };
    const own = await issueKeyPair(authority, nodeID(1), 'worker');
    const other = (await createAuthority(Date.now())).certificatePEM;
    const files = { ca: authority.certificatePEM, cert: own.certificatePEM, key: own.keyPEM, other };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    const reachedWith = async (name: string, trust: string) => {
      const endpoint = `host=tcp://127.0.0.1:${port},cert=${folder}/cert,key=${folder}/key,${trust}`;
      await docker('context', 'create', name, '--docker', endpoint);
      return reachedBy(program, ['--context', name]);
    };
    assert.equal(await reachedWith('verified', `ca=${folder}/ca`), 'named');
    const endpoint = `host=tcp://127.0.0.1:${port},cert=${folder}/cert,key=${folder}/key,ca=${folder}/ca`;
    await run(program, ['context', 'create', '--docker', endpoint, 'by-shoal'], { env: base });
    assert.equal(await reachedBy('docker', ['--context', 'by-shoal']), 'named');
    assert.equal(await reachedWith('unverified', 'skip-tls-verify=true'), 'named');
    assert.match(
      await reachedWith('mistrusted', `ca=${folder}/other`),
      /^TLS with the Shoal daemon at tcp:.* failed: /,
    );
  });
});

describe('contexts that Shoal manages', () => {
  const env = { DOCKER_CONFIG: '', SHOAL_HOST: '', DOCKER_HOST: '', DOCKER_CONTEXT: '' };
  const docker = async (...args: string[]) => (await run('docker', ['context', ...args], { env })).trim();
  const shoal = (...args: string[]) => tryRun(program, ['context', ...args], { env });
  const save = (name: string, host: string) => saveContext(env, { name, host, description: 'Shop' });
  beforeEach(async () => {
    env.DOCKER_CONFIG = mkdtempSync(join(tmpdir(), 'shoal-contexts-'));
    await docker('create', 'desktop', '--docker', `host=unix://${env.DOCKER_CONFIG}/docker.sock`);
    await docker('use', 'desktop');
  });
  afterEach(() => rmSync(env.DOCKER_CONFIG, { recursive: true }));

  it('get names that docker accepts, and replace no other', async () => {
    const names = ['desktop', 'default', '2001:db8::1', 'x'].map((name, at) => save(name, `ssh://server${at}`));
    assert.deepEqual(names, ['desktop-2', 'default-2', '2001-db8-1', 'cluster-x']);
    assert.equal(save('again', 'ssh://server0'), 'desktop-2');
    assert.match(await docker('ls'), /^desktop-2 +Shop +ssh:\/\/server0/m);
    assert.equal((await shoal('ls', '-q')).stdout.trim(), await docker('ls', '-q'));
    assert.match((await shoal('create', '--docker', 'host=ssh://a', 'desktop')).stderr, /already exists/);
    assert.match((await shoal('create', '--docker', 'host=ssh://a', '../a')).stderr, /is invalid/);
    assert.match((await shoal('use', 'typo')).stderr, /not found/);
  });

  it('are suggested first while none is current, and after the current one is removed', async () => {
    for (const name of ['NAME', 'other']) save(name, `ssh://${name}`);
    const { stderr } = await tryRun(program, ['service', 'ls'], { env });
    assert.match(stderr, /shoal context ls\n.*shoal context use NAME\n.*shoal swarm init/);
    for (const command of ['context ls', 'context use']) await run(program, argumentsIn(stderr, command), { env });
    assert.equal((await shoal('rm', 'other')).stderr, '');
    assert.match((await shoal('rm', 'NAME')).stderr, /^No saved context is current now/);
  });

  it('are created as advised, chosen and removed without redirecting docker', async () => {
    const { stderr } = await tryRun(program, ['service', 'ls'], { env });
    await run(program, argumentsIn(stderr, 'context create'), { env });
    assert.equal(await docker('show'), 'desktop');
    assert.match((await shoal('rm', 'desktop')).stderr, /in use by docker: run "docker context use default" first/);
    await docker('use', 'default');
    assert.match((await shoal('ls')).stdout, /^NAME \* +ssh:\/\/USER@SERVER/m);
    const overridden = await tryRun(program, ['context', 'use', 'NAME'], {
      env: { ...env, DOCKER_CONTEXT: 'desktop' },
    });
    assert.match(overridden.stderr, /DOCKER_CONTEXT overrides the current context/);
    assert.equal((await shoal('rm', 'desktop', 'NAME')).code, 0);
    assert.equal(await docker('ls', '-q'), 'default');
  });
});
