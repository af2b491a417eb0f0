import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import {
  api,
  docker,
  dockerOutput,
  formCluster,
  getFromClient,
  networkDifferences,
  shoal,
  shoalOutput,
  useTestLab,
} from '../helpers/lab.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { runInContainer } from '../helpers/task-shell.js';

describe('workers whose only manager is off', function () {
  this.timeout(300_000);
  const lab = useTestLab(3);
  const hosts = () => lab().hosts as readonly [Host, Host, Host];
  const [manager, sender, victim] = [() => hosts()[0], () => hosts()[1], () => hosts()[2]];
  const atEngine = async (host: Host, ...args: string[]) => (await docker(host, 'engine', ...args)).stdout.trim();
  const containerOf = (host: Host, service: string) => atEngine(host, 'ps', '-q', '-f', `name=${service}`);
  const taskIDs = async () => (await runningOf(manager(), 'web')).map(({ ID }) => ID).sort();
  const sixTimes = (command: string) => `for i in 1 2 3 4 5 6; do ${command} || echo failed; done`;
  /** While this file exists, the tasks of `web` on the host start without listening. */
  const block = '/run/web-is-blocked';
  let first: string[];

  /** Every request succeeds, and so many tasks respond: at the published port, and by route, virtual IP and name. */
  const leadsTo = (count: number, workers = [sender(), victim()]) =>
    eventually(async () => {
      const client = await containerOf(sender(), 'client');
      const route = await sender().exec([
        'sh',
        '-c',
        sixTimes(`curl -sf -m 2 --noproxy '*' -H 'Host: web.test' http://127.0.0.1/`),
      ]);
      const found = [
        route.stdout.trim(),
        await runInContainer(sender(), client, sixTimes('timeout 2 wget -qO- http://web/')),
      ].map((text) => text.split('\n'));
      for (const { address } of workers)
        found.push(
          await Promise.all(
            Array.from({ length: 6 }, async () => (await getFromClient(lab(), address, 8080)) ?? 'failed'),
          ),
        );
      found.push(
        (await runInContainer(sender(), client, 'nslookup -type=a tasks.web')).match(/10\.77\.0\.\d+$/gm) ?? [],
      );
      const isRight = found.every((some) => !some.includes('failed') && new Set(some).size === count);
      return isRight ? networkDifferences(sender()) : JSON.stringify(found);
    }, 90_000);

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 3);
    await shoalOutput(manager(), 'node', 'update', '--label-add', 'shoal.http=proxy', sender().name);
    await dockerOutput(manager(), 'network', 'create', '-d', 'overlay', '--subnet', '10.77.0.0/24', 'net');
    await api(manager(), 'POST', '/secrets/create', { Name: 'key', Data: btoa('sesame') });
    const program = `while [ -e /host${block} ]; do sleep 0.2; done; mkdir -p /site; hostname >/site/index.html; exec httpd -f -h /site`;
    await shoalOutput(
      manager(),
      ...['service', 'create', '-d', '--name', 'web', '--mode', 'global', '--constraint', 'node.role==worker'],
      ...[
        '--network',
        'net',
        '-p',
        '8080:80',
        '--http-host',
        'web.test',
        '--http-certificate',
        'off',
        '--secret',
        'key',
      ],
      ...[
        '--stop-grace-period',
        '1s',
        '--mount',
        'type=bind,source=/run,target=/host/run,readonly',
        'shoal/web:1',
        'sh',
        '-c',
        program,
      ],
    );
    for (const [name, port, delay] of [
      ['early', 8081, '8s'],
      ['late', 8082, '1s'],
    ] as const) {
      const flags = ['--name', name, '--hostname', name, '-p', `${port}:80`, '--restart-delay', delay];
      await dockerOutput(
        manager(),
        'service',
        'create',
        '-d',
        ...flags,
        '--constraint',
        `node.hostname==${victim().name}`,
        'shoal/web:1',
      );
      await converged(manager(), name, 1);
    }
    const onSender = ['--network', 'net', '--constraint', `node.hostname==${sender().name}`];
    await dockerOutput(manager(), 'service', 'create', '-d', '--name', 'client', ...onSender, 'shoal/web:1');
    await leadsTo(2);
    first = await taskIDs();
    await manager().crash();
  });

  it('take a crashed task out of rotation, restart it with its secret, and use it once it listens', async () => {
    await victim().exec(['touch', block]);
    const container = await containerOf(victim(), 'web');
    await atEngine(victim(), 'kill', container);
    await eventually(async () => (await containerOf(victim(), 'web')) === container, 'it runs again');
    await leadsTo(1);
    await victim().exec(['rm', block]);
    await leadsTo(2);
    assert.equal(await runInContainer(victim(), container, 'cat /run/secrets/key'), 'sesame');
    assert.match(await runInContainer(victim(), container, 'wget -qO- http://web/'), /^[0-9a-f]{12}$/);
  });

  it('say what they know, and suggest a command that names the manager', async () => {
    const { code, stdout } = await shoal(victim(), 'status');
    assert.equal(code, 1);
    assert.match(stdout, /web\.\w+ +running +restarted 1 time without a manager; last cause: non-zero exit \(137\)/);
    assert.match(stdout, new RegExp(`${sender().address} +goes to the tasks that it reports`));
    const suggested = await shoal(victim(), .../\$ shoal (.*)/.exec(stdout)![1]!.split(' '));
    assert.ok(suggested.stdout.includes(manager().address), suggested.stdout);
    assert.equal(
      JSON.parse((await shoal(victim(), 'status', '--format', 'json')).stdout).Problems[0].Code,
      'no-manager',
    );
  });

  it('send no client to another service whose container has taken the address of a crashed one', async () => {
    await atEngine(victim(), 'kill', await containerOf(victim(), 'early'), await containerOf(victim(), 'late'));
    for (const [name, port] of [
      ['early', 8081],
      ['late', 8082],
    ] as const) {
      for (const { address } of [sender(), victim()]) {
        await eventually(async () => {
          const response = await getFromClient(lab(), address, port);
          assert.ok(response?.includes(name) !== false, `${name}: ${response}`);
          return response !== undefined;
        }, `${name} responds`);
      }
    }
  });

  it('start their tasks again after a restart of the engine', async () => {
    const before = await atEngine(
      victim(),
      'inspect',
      '-f',
      '{{.State.StartedAt}}',
      await containerOf(victim(), 'web'),
    );
    await victim().replaceEngine(victim().engine ?? '/usr/sbin');
    await leadsTo(2);
    assert.notEqual(
      await atEngine(victim(), 'inspect', '-f', '{{.State.StartedAt}}', await containerOf(victim(), 'web')),
      before,
    );
  });

  it('keep those tasks when the manager is back, whose history shows the restarts', async () => {
    await manager().start();
    await eventually(async () => {
      const listed = await dockerOutput(manager(), 'service', 'ps', '--no-trunc', 'web');
      return /Running +Running.*restarted 2 times without a manager; last cause: interrupted/.test(listed)
        ? undefined
        : listed;
    });
    await leadsTo(2, [...hosts()]);
    assert.deepEqual(await taskIDs(), first);
    await eventually(async () => void (await shoalOutput(manager(), 'status')));
    assert.match((await shoal(victim(), 'status')).stderr, /not a swarm manager/);
  });

  it('avoid a worker whose daemon is down, or that has rebooted and waits for a manager', async () => {
    await manager().crash();
    await victim().signalDaemon('SIGKILL');
    await leadsTo(1, [sender()]);
    await victim().crash();
    await victim().start();
    await eventually(
      async () => (await shoal(victim(), 'status')).stdout.includes('does not know its tasks'),
      'it says so',
    );
    assert.equal(await atEngine(victim(), 'ps', '-q'), '');
    await leadsTo(1, [sender()]);
  });
});
