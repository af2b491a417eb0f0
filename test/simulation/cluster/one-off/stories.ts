import assert from 'node:assert/strict';
import { argumentsIn } from '../../../helpers/suggested-commands.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { taskOf } from '../hosts/engine.js';
import type { Story } from '../stories.js';
import { Operator } from './operator.js';

/** Of one-off tasks; the last is about a replica. */
export const oneOffStories: Story[] = [];

function story(title: string, steps: (user: Operator) => Promise<void>, settings = {}): void {
  oneOffStories.push({
    title,
    async play(world) {
      const user = new Operator(world, { managers: 1, workers: 2 });
      await user.found(settings);
      await steps(user);
    },
  });
}

const mountsOf = ({ container }: { container: SimulatedContainer }) =>
  container.config.HostConfig.Mounts!.map(({ Source, ReadOnly }) => `${Source}:${ReadOnly ? 'ro' : 'rw'}`);
const onWorker = '--constraint node.role==worker';
const standby = '--volume-copies 1 --volume-interval 10s';
const [volume, directory] = ['--mount source=data,target=/data', '--mount type=bind,source=/srv/app,target=/app'];

story('treats command and entrypoint as docker compose run does', async (user) => {
  await user.create('web', '--entrypoint init --replicas 0 -e A=1 -e B={{.Service.Name}}');
  for (const [fields, Entrypoint, Cmd] of [
    [{}, ['init'], ['migrate']],
    [{ command: [] }, ['init'], ['serve']],
    [{ entrypoint: ['sh'], command: [] }, ['sh'], undefined],
    [{ entrypoint: [''] }, [''], ['migrate']],
  ] as const) {
    const run = await user.start('web', { ...fields, env: ['A={{x}}'] });
    const { config } = run.container;
    assert.deepEqual([config.Entrypoint, config.Cmd, config.Env], [Entrypoint, Cmd, ['A={{x}}', 'B=web']]);
    assert.deepEqual(await user.finish(run, 3), { exitCode: 3 });
  }
});

story('is no replica to proxies, status and updates, and ends with its service', async (user) => {
  await user.create(
    'web',
    `${volume} -p 8080:80 --hostname web --container-label traefik.enable=true --reserve-memory 3g`,
  );
  const shown = async () => [
    await user.shoal('service ls'),
    await user.shoal('service ps -q web'),
    user.view.byName('Service', 'web'),
  ];
  const before = await shown();
  const run = await user.start('web');
  const { Labels, Hostname, Healthcheck, HostConfig } = run.container.config;
  assert.deepEqual(
    [Labels['traefik.enable'], Hostname, Healthcheck?.Test, HostConfig.PortBindings],
    ['false', undefined, ['NONE'], {}],
  );
  assert.deepEqual(await shown(), before);
  assert.match(await user.shoal(`node ps ${run.host.nodeID}`), /web\.run/);
  await user.shoal('service update --force web');
  await user.shoal('service rollback web');
  assert.ok(user.isRunning(run));
  await user.shoal('service rm web');
  await user.untilRemoved(run, 10);
  assert.match(run.result!.error!, /its service was removed/);
});

for (const [flags, source] of [
  [volume, 'data'],
  [directory, '/srv/app'],
]) {
  story(`writes to ${source} of a running task only when asked, on its node`, async (user) => {
    await user.create('web', `${flags} ${onWorker}`);
    const { host } = user.replicas('web')[0]!;
    for (const [volumes, mounts, notices] of [
      [undefined, [`${source}:ro`], 1],
      ['share', [`${source}:rw`], 0],
    ] as const) {
      const run = await user.start('web', { volumes });
      assert.deepEqual([run.host.name, mountsOf(run), run.notices.length], [host.name, mounts, notices]);
      await user.finish(run);
    }
    const node = user.hosts.findLast((one) => one !== host)!.nodeID;
    assert.match(await user.refusal('web', { node }), /the data of web is on node .*--volumes none/);
    assert.deepEqual(mountsOf(await user.start('web', { node, volumes: 'none' })), []);
  });

  story(`has ${source} for itself at 0 replicas, also when the service is scaled up`, async (user) => {
    await user.create('web', `${flags} ${onWorker}`);
    const { host } = user.replicas('web')[0]!;
    await user.shoal('service scale web=0');
    await user.wait(5);
    const run = await user.start('web');
    assert.deepEqual([run.host.name, mountsOf(run), run.notices], [host.name, [`${source}:rw`], []]);
    await user.shoal('service scale --detach web=2');
    await user.wait(20);
    assert.equal(user.replicas('web').length, 0);
    assert.match(await user.shoal('service ps --no-trunc web'), /waits for the one-off task/);
    await user.finish(run);
    await user.until('the replicas start', () => user.replicas('web').length === 2, 10);
  });
}

story('says that a volume is new, and leaves its data to the first replica', async (user) => {
  await user.create('web', `${volume} --replicas 0`);
  const run = await user.start('web', { node: user.hosts[2]!.nodeID });
  assert.match(run.notices.join(), /The volume data is new/);
  await user.finish(run);
  await user.shoal('service scale web=1');
  assert.equal(user.replicas('web')[0]!.host.name, run.host.name);
  await user.create('worker', `${volume} --replicas 0`);
  const beside = await user.start('worker');
  assert.deepEqual([beside.host.name, mountsOf(beside)], [run.host.name, ['data:ro']]);
});

story('gets the volume of the slot or node that is named', async (user) => {
  await user.create('web', '--mount source=data{{.Task.Slot}},target=/data --replicas 2');
  assert.deepEqual(mountsOf(await user.start('web.2')), ['data2:ro']);
  assert.match(await user.refusal('web.3'), /web has no replica 3/);
  await user.create('agent', `${volume} --mode global`);
  const run = await user.start('agent', { node: user.hosts[2]!.nodeID });
  assert.deepEqual([run.host.name, mountsOf(run)], [user.hosts[2]!.name, ['data:ro']]);
});

story('is waited for by a move of its volume', async (user) => {
  await user.create('web', volume);
  const run = await user.start('web', { volumes: 'share' });
  const target = user.hosts.find((one) => one !== run.host)!;
  await user.shoal(`volume move --detach data ${target.nodeID}`);
  await user.wait(30);
  assert.ok(user.isRunning(run) && user.replicas('web')[0]?.host === run.host);
  await user.finish(run);
  await user.until('the move', () => user.replicas('web')[0]?.host === target);
  assert.equal((await user.start('web')).host.name, target.name);
});

story('does not run while the node with its data is down', async (user) => {
  await user.create('web', `${volume} ${onWorker}`);
  user.replicas('web')[0]!.host.powerOff();
  await user.wait(20);
  assert.match(await user.refusal('web'), /which has the data of web, is down/);
  await user.shoal('service scale --detach web=0');
  await user.wait(5);
  assert.match(await user.refusal('web'), /the volume data is on node .*--volumes none$/);
  await user.start('web', { volumes: 'none' });
});

story('runs for a service with at-most-one only after the suggested command', async (user) => {
  await user.create('db', '--at-most-one');
  await user.shoal(argumentsIn(await user.refusal('db', { volumes: 'share' }), 'service scale').join(' '));
  const [first, second] = [await user.start('db'), user.begin('db')];
  await user.wait(20);
  assert.match(second.notices.join(), new RegExp(`waits for the one-off task ${first.id}`));
  await user.finish(first);
  await user.until('the second one starts', () => user.isRunning(second));
});

story('gets no requests of an HTTP route', async (user) => {
  await user.create('web', '--http-host web.test --http-port 80');
  const run = await user.start('web');
  await user.wait(10);
  const isRouted = (id: string) => user.hosts.some(({ process }) => process?.entrance.routesTo(id));
  assert.deepEqual([taskOf(user.replicas('web')[0]!.container), run.id].map(isRouted), [true, false]);
});

story(
  'runs with --volumes none although a directory of its service was emptied',
  async (user) => {
    await user.create('db', `${directory} --volume-directories /srv/app ${standby}`);
    const node = user.replicas('db')[0]!.host.nodeID;
    await user.wait(60);
    assert.match(await user.refusal('db'), /no data in \/srv\/app/);
    await user.start('db', { volumes: 'none', node });
  },
  { 'shoal.volume.on-loss': 'wait' },
);

story('does not block the automatic failover of its lost node', async (user) => {
  await user.create('db', `${volume} ${onWorker} ${standby} --volume-failover auto --volume-max-loss 1h`);
  const { host } = user.replicas('db')[0]!;
  await user.wait(60);
  await user.shoal('service scale db=0');
  await user.start('db');
  host.powerOff();
  await user.shoal('service scale --detach db=1');
  await user.until('the failover', () => user.replicas('db').some((one) => one.host !== host));
});

story('says why it cannot be placed or pulled', async (user) => {
  await user.create('web', '--replicas 0');
  assert.match(await user.refusal('web', { image: 'missing:1' }), /did not run on node .*missing:1/);
  await user.shoal('service update --detach --constraint-add node.labels.gpu==yes web');
  assert.match(await user.refusal('web'), /scheduling constraints not satisfied on 3 nodes/);
});

story(
  "a replica that started after a failed lookup of the engine's log settings is reported until the suggested command has replaced it",
  async (user) => {
    const host = user.hosts[1]!;
    host.server = () => assert.fail('web has no ports'); // only hosts with a server report limitations
    host.kill();
    host.start();
    const { engine, nodeID } = host;
    const { defaultLogConfig } = engine;
    const limitations = () => user.shoal(`node inspect --pretty ${nodeID}`);
    engine.defaultLogConfig = () => Promise.reject(new Error('device or resource busy'));
    await user.create('web', `--constraint node.id==${nodeID}`);
    await user.wait(10);
    assert.match(await limitations(), /may grow without limit.*device or resource busy/s);
    engine.defaultLogConfig = defaultLogConfig;
    await user.shoal(argumentsIn(await user.shoal('status', 1), 'service restart').join(' '));
    await user.wait(10);
    assert.doesNotMatch(await limitations(), /may grow without limit/);
    assert.equal(user.replicas('web')[0]!.container.config.HostConfig.LogConfig?.Config['max-size'], '10m');
  },
  { 'shoal.log-rotation': 'on' },
);
