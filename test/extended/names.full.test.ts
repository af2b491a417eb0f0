import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, networkDifferences, startClient, useTestLab } from '../helpers/lab.js';
import { lookUp, nameServerSource, startNameServer } from '../helpers/network/name-server.js';
import { converged, nodesReady, runningOf, tasksOf } from '../helpers/service.js';
import { nodeProgram, runInContainer } from '../helpers/task-shell.js';

describe('names in containers on overlay networks', function () {
  this.timeout(180_000);
  const lab = useTestLab(2);
  const host = (at: number) => lab().hosts[at] as Host;
  const outside = '10.99.0.100';
  let outsideServer: { stop(): Promise<string> } | undefined;
  let web: { id: string };
  let virtualIP: string;

  const docker = (...args: string[]) => dockerOutput(host(0), ...args);
  const setResolver = (address: string) => host(0).exec(['sh', '-c', `echo nameserver ${address} >/etc/resolv.conf`]);
  const onNode = (at: number) => ['--constraint', `node.hostname==${host(at).name}`, '--stop-signal', 'KILL'];
  const virtualIPOf = async (name: string) =>
    (await docker('service', 'inspect', '-f', '{{(index .Endpoint.VirtualIPs 0).Addr}}', name)).split('/')[0]!;

  /** A container, with a check that it gets exactly these addresses for a name. */
  const containerOn = (at: number, id: string) => ({
    id,
    run: (command: string) => runInContainer(host(at), id, command),
    resolves: (name: string, expected: string[], server = '') =>
      eventually(async () => {
        const found = await lookUp(host(at), id, name, server);
        return isDeepStrictEqual(found, expected) ? undefined : `${name} is ${found}, not ${expected}`;
      }, 30_000),
  });
  /** The only task of a new service. */
  const startTask = async (name: string, at: number, options: string[], program = ['shoal/web:1']) => {
    await docker('service', 'create', '-d', '--name', name, ...onNode(at), ...options, ...program);
    await converged(host(0), name, 1);
    const [task] = await runningOf(host(0), name);
    const address = task!.NetworksAttachments![0]!.Addresses[0]!.split('/')[0]!;
    return { ...containerOn(at, task!.Status.ContainerStatus!.ContainerID), address };
  };
  const blue = ['--network', 'blue'];

  before(async () => {
    outsideServer = startClient(lab(), [process.execPath, '-e', nameServerSource(outside, 100)]);
    await setResolver(outside);
    await host(1).exec(['sh', '-c', `echo '{"dns": ["${host(1).address}"]}' >/etc/docker/daemon.json`]);
    await host(1).stop();
    await host(1).start();
    await startNameServer(host(1), host(1).address, 2);
    await formCluster(lab(), 1);
    await nodesReady(host(0), 2);
    await docker('network', 'create', '-d', 'overlay', '--attachable', 'blue');
    web = await startTask('web', 1, blue);
    virtualIP = await virtualIPOf('web');
  });
  after(() => outsideServer?.stop());

  it('outside the cluster come from the host’s servers, also slow ones and those on its loopback, beside the cluster’s own', async () => {
    const task = await startTask('plain', 0, blue);
    await task.resolves('slow.example', ['192.0.2.100', host(0).address]);
    const stop = await startNameServer(host(0), '127.0.0.53', 53);
    await setResolver('127.0.0.53');
    await task.resolves('a.example', ['192.0.2.53', '127.0.0.1']);
    await docker('network', 'create', 'local');
    const later = containerOn(0, await docker('run', '-d', '--network', 'local', 'shoal/web:1'));
    await docker('network', 'connect', 'blue', later.id);
    assert.match(await later.run('wget -qO- http://web/'), /^v1 /);
    // The answer includes 127.0.0.1, which comes first for the container: its own server.
    assert.match(await later.run('timeout 5 wget -qO- http://a.example/'), /^v1 /);
    await setResolver(outside);
    await stop();
  });

  it('come from the servers of daemon.json, asked from the container, also while the daemon is away', async () => {
    const task = await startTask('inheriting', 1, blue);
    const expected = ['192.0.2.2', task.address];
    await task.resolves('a.example', expected);
    const both = async () => [await lookUp(host(1), task.id, 'a.example'), await lookUp(host(1), task.id, 'web')];
    await host(1).signalDaemon('SIGTERM');
    assert.deepEqual(await both(), [expected, [virtualIP]]);
    await host(1).startDaemon();
    await eventually(() => networkDifferences(host(1)));
    assert.deepEqual(await both(), [expected, [virtualIP]]);
  });

  it('come from a server of --dns on the same network, also an internal one, which no other query leaves', async () => {
    await docker('network', 'create', '-d', 'overlay', '--internal', 'closed');
    const closed = ['--network', 'closed'];
    await startTask('resolver', 1, closed, nodeProgram(nameServerSource('0.0.0.0', 7)));
    const [asking, isolated] = await Promise.all([
      startTask('asking', 0, [...closed, '--dns', await virtualIPOf('resolver')]),
      startTask('isolated', 1, closed),
    ]);
    await asking.resolves('a.example', ['192.0.2.7', asking.address]);
    assert.deepEqual(await lookUp(host(1), isolated.id, 'a.example'), []);
  });

  it('come from the third server of --dns when two are down, and stay short with the option ndots', async () => {
    const down = ['--dns', '10.99.0.1', '--dns', '127.0.0.1'];
    const options = [...down, '--dns', outside, '--dns-search', 'example', '--dns-option', 'ndots:2'];
    const [task, short] = await Promise.all([
      startTask('third', 0, [...blue, ...options]),
      startTask('short', 0, [...blue, '--dns-search', 'lan', '--dns-option', 'ndots:2']),
    ]);
    await task.resolves('a', ['192.0.2.100', host(0).address]);
    assert.match(await short.run('wget -qO- http://web/'), /^v1 /);
  });

  it('of services resolve in a container that is connected later, also after a restart of either', async () => {
    const proxy = containerOn(0, await docker('run', '-d', '--stop-signal', 'KILL', 'shoal/web:1'));
    const hasBoth = async () => {
      await proxy.resolves('a.example', ['192.0.2.100', host(0).address]);
      await eventually(
        async () => (/^v1 /.test(await proxy.run('wget -qO- http://web/')) ? undefined : 'no web'),
        30_000,
      );
    };
    await docker('network', 'connect', 'blue', proxy.id);
    await hasBoth();
    await eventually(() => networkDifferences(host(0)));
    await host(0).signalDaemon('SIGTERM');
    assert.match(await proxy.run('wget -qO- http://web/'), /^v1 /);
    await host(0).startDaemon();
    await nodesReady(host(0), 2);
    await docker('restart', proxy.id);
    await hasBoth();
    await docker('network', 'disconnect', 'blue', proxy.id);
    assert.deepEqual(await lookUp(host(0), proxy.id, 'web'), []);
    await proxy.resolves('a.example', ['192.0.2.100', host(0).address]);
  });

  it('mean the own stack’s service, though another container of the node has the host name', async () => {
    const inStack = (name: string) =>
      ['--label', '--container-label'].flatMap((flag) => [flag, `com.docker.stack.namespace=${name}`]);
    const db = ['--network', 'name=blue,alias=db'];
    await Promise.all([
      startTask('other_db', 0, [...db, ...inStack('other'), '--hostname', 'db']),
      startTask('own_db', 1, [...db, ...inStack('own')]),
    ]);
    const app = await startTask('own_app', 0, [...blue, ...inStack('own')]);
    await app.resolves('db', [await virtualIPOf('own_db')]);
  });

  it('lead starting tasks to each other and clients to none of them, also by a host name on the same node', async () => {
    const client = await startTask('client', 0, blue);
    const member = (name: string, peer: string) => {
      const check = [
        '--health-cmd',
        `test -e /tmp/ready || { timeout 2 wget -qO- http://${peer}/ >>/tmp/peer; false; }`,
        '--health-interval',
        '200ms',
      ];
      const options = [...blue, '--hostname', name, ...check, '--health-start-period', '5m'];
      return docker(
        'service',
        'create',
        '-d',
        '--name',
        name,
        ...onNode(name === 'one' ? 0 : 1),
        ...options,
        'shoal/web:1',
      );
    };
    await Promise.all([member('one', 'two'), member('two', 'one')]);
    const members: ReturnType<typeof containerOn>[] = [];
    for (const [at, name] of ['one', 'two'].entries()) {
      await eventually(async () => {
        const status = (await tasksOf(host(0), name))[0]?.Status;
        if (status?.State !== 'starting') return `${name} is ${status?.State}`;
        members[at] = containerOn(at, status.ContainerStatus!.ContainerID);
        return /^v1 /.test(await members[at].run('cat /tmp/peer')) ? undefined : `${name} has no peer`;
      });
    }
    const answers = async () =>
      (await client.run('for name in one two; do timeout 1 wget -qO- http://$name/; done')).match(/^v1 /gm)?.length ??
      0;
    assert.equal(await answers(), 0);
    await members[0]!.run('touch /tmp/ready');
    await members[1]!.run('touch /tmp/ready');
    await eventually(async () => ((await answers()) === 2 ? undefined : 'not both answer'));
  });

  it('leave port 53 of the host to containers, whether they or the network come first', async () => {
    const ports = ['-p', '53:53/udp', '-p', '53:80'];
    const first = await docker('run', '-d', ...ports, ...nodeProgram(nameServerSource('0.0.0.0', 9)));
    await docker('network', 'create', '-d', 'overlay', 'green');
    const task = await startTask('late', 0, ['--network', 'green', ...blue]);
    await task.resolves('web', [virtualIP]);
    await eventually(async () => {
      const [server] = await lookUp(host(1), web.id, 'a.example', host(0).address);
      return server === '192.0.2.9' ? undefined : 'the container does not answer';
    });
    await docker('rm', '-f', first);
    const inHostMode = ['tcp', 'udp'].flatMap((one) => ['-p', `mode=host,published=53,target=53,protocol=${one}`]);
    const server = await startTask('pihole', 0, [...blue, ...inHostMode]);
    await server.resolves('web', [virtualIP]);
    await eventually(() => networkDifferences(host(0)));
  });
});
