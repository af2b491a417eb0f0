import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get, type IncomingMessage } from 'node:http';
import type { Host } from '../../src/lab/hosts/host.js';
import { messageOf } from '../../src/model/errors.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';
import { previousRelease, useRelease } from '../helpers/upgrades/releases.js';

describe("Docker's socket in containers", function () {
  this.timeout(180_000);
  const lab = useTestLab(2, { installation: useRelease(previousRelease) });
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;
  const must = async (host: Host, ...command: string[]) => {
    const { code, stdout, stderr } = await host.exec(command);
    assert.equal(code, 0, `${host.name}: ${command.join(' ')}: ${stderr}`);
    return stdout.trim();
  };
  const atEngine = (host: Host, ...args: string[]) =>
    must(host, 'docker', '-H', `unix://${host.engineSocket}`, ...args);
  /** The process of the host's running container whose name begins so. */
  const pidOf = async (host: Host, name: string) =>
    atEngine(host, 'inspect', '-f', '{{.State.Pid}}', await atEngine(host, 'ps', '-q', '-f', `name=^${name}`));
  /** Who answers at a socket of the host. */
  const serverAt = async (host: Host, socket: string) => {
    const { stdout, stderr } = await host.exec(['curl', '-sSI', '-m', '20', '--unix-socket', socket, 'http://x/_ping']);
    return /^Server: (\w+)/m.exec(stdout)?.[1] ?? stderr;
  };
  const serverIn = async (host: Host, name: string) => serverAt(host, `/proc/${await pidOf(host, name)}/root/api.sock`);
  const service = (name: string, source: string, ...flags: string[]) => [
    ...['service', 'create', '-d', '--name', name, '--mode', 'global', '--stop-grace-period', '0s', ...flags],
    ...['--mount', `type=bind,source=${source},target=/api.sock,readonly`, 'shoal/web:1'],
  ];

  before(async () => {
    await formCluster(lab(), 1);
    // The manager with a link that its owner has made; the worker as it is installed.
    await must(manager(), 'ln', '-s', manager().apiSocket, '/run/docker.sock');
    await must(worker(), 'ln', '-s', worker().engineSocket, '/run/docker.sock');
    await dockerOutput(manager(), ...service('early', '/var/run/docker.sock'));
    const mount = `${manager().apiSocket}:/api.sock`;
    await atEngine(manager(), 'run', '-d', '--name', 'plain', '--restart', 'always', '-v', mount, 'shoal/web:1');
    await converged(manager(), 'early', 2);
  });

  it('works on through an upgrade from the previous release, in containers that are not restarted', async () => {
    const processes = () => Promise.all(['early', 'plain'].map((name) => pidOf(manager(), name)));
    const before = await processes();
    for (const host of lab().hosts) {
      await host.install(packageRoot());
      await must(host, 'shoal', 'upgrade', '--quiet');
    }
    assert.deepEqual([await serverIn(manager(), 'early'), await serverIn(manager(), 'plain')], ['Shoal', 'Shoal']);
    assert.deepEqual(await processes(), before);
    assert.match(await must(manager(), 'grep', ' /api.sock ', `/proc/${before[0]}/mountinfo`), /^[^\n]* ro,[^\n]*$/);
  });

  it('leads to the cluster on managers and workers, and to the engine by a label', async () => {
    await dockerOutput(manager(), ...service('proxy', '//run/docker.sock'));
    await shoalOutput(manager(), ...service('bare', '/var/run/docker.sock', '--docker-socket', 'engine'));
    for (const name of ['proxy', 'bare']) await converged(manager(), name, 2);
    for (const host of lab().hosts)
      assert.deepEqual([await serverIn(host, 'proxy'), await serverIn(host, 'bare')], ['Shoal', 'Docker'], host.name);
    const source = '{{(index .Spec.TaskTemplate.ContainerSpec.Mounts 0).Source}}';
    assert.equal(await dockerOutput(manager(), 'service', 'inspect', '-f', source, 'proxy'), '//run/docker.sock');
  });

  it('fails no call while the daemon is restarted, on new connections or kept ones', async () => {
    const failures: string[] = [];
    let calls = 0;
    let isDone = false;
    const listTasks = async (agent: Agent | false) => {
      const request = get({ socketPath: manager().apiSocket, path: '/tasks', agent });
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      const body = String(Buffer.concat(await response.toArray()));
      assert.equal(response.statusCode, 200, body);
    };
    const kept = new Agent({ keepAlive: true });
    const clients = ([kept, kept, false, false] as const).map(async (agent) => {
      for (; !isDone; calls++) await listTasks(agent).catch((error) => failures.push(messageOf(error)));
    });
    try {
      await must(manager(), 'shoal', 'upgrade', '--force', '--quiet');
    } finally {
      isDone = true;
      await Promise.all(clients);
      kept.destroy();
    }
    assert.deepEqual(failures, []);
    assert.ok(calls > clients.length, `${calls} calls`);
  });

  it('lets a call wait while the daemon is dead', async () => {
    await manager().signalDaemon('SIGKILL');
    const socket = `/proc/${await pidOf(manager(), 'proxy')}/root/api.sock`;
    const [services] = await Promise.all([
      must(manager(), 'curl', '-fsS', '--unix-socket', socket, 'http://x/services'),
      manager().startDaemon(),
    ]);
    assert.equal(JSON.parse(services).length, 3);
  });

  it('is given to the daemon on the host and taken back, by one command each', async () => {
    await must(worker(), 'shoal', 'socket', 'take');
    assert.equal(await serverAt(worker(), '/var/run/docker.sock'), 'Shoal');
    assert.equal(await serverAt(worker(), '/var/run/docker-engine.sock'), 'Docker');
    await must(worker(), 'shoal', 'socket', 'release');
    assert.equal(await serverAt(worker(), '/var/run/docker.sock'), 'Docker');
  });

  it('is there for a container that the engine starts at boot', async () => {
    await manager().crash();
    await manager().start();
    assert.equal(await serverIn(manager(), 'plain'), 'Shoal');
    await nodesReady(manager(), 2);
    await eventually(async () => {
      const server = await serverIn(manager(), 'proxy').catch(messageOf);
      return server === 'Shoal' ? undefined : server;
    });
  });
});
