import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { trash_ms } from '../../../../src/model/trash.js';
import { cli } from '../../../helpers/cli.js';
import { joinRequest } from '../../../helpers/daemons.js';
import { composeWith, ProjectCluster } from '../../../helpers/deployments/project-cluster.js';
import { eventually } from '../../../helpers/eventually.js';
import { useProjects } from '../../../helpers/project-directory.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

const canary = 'only in this cluster';

describe('the state of a manager that leaves', function () {
  this.timeout(90_000);
  const newProject = useProjects();
  let cluster: ProjectCluster;
  beforeEach(async () => {
    cluster = await new ProjectCluster().start();
    assert.equal((await cli(cluster, ['secret', 'create', 'key', '-'], { input: canary })).code, 0);
  });
  afterEach(() => cluster.stop());

  const directoryOf = (daemon = cluster.daemon) => cluster.daemons.directoryOf(daemon);
  const filesOf = (daemon = cluster.daemon) =>
    readdirSync(directoryOf(daemon), { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const kinds = async () => (await cluster.run('trash ls --format {{.Kind}}')).split('\n').slice(0, -1);
  const secret = async () => String((await cluster.daemon.manager()!.read()).byName('Secret', 'key')?.Spec?.Data);
  const followAdvice = async (message: string) => {
    let output = '';
    for (const line of commandIn(message).split(' && ')) output = await cluster.run(line.replace('shoal ', ''));
    return output;
  };
  const restart = async (daemon = cluster.daemon, meanwhile = () => {}) => {
    await daemon.stop();
    meanwhile();
    return cluster.daemons.start(cluster.daemons.optionsOf(daemon));
  };
  async function addManager(): Promise<Daemon> {
    const { daemons, daemon } = cluster;
    const token = daemon.manager()!.view.cluster()!.JoinTokens!.Manager;
    const added = await daemons.start(await daemons.options());
    await added.join(joinRequest(token, daemons.optionsOf(daemon).listenAddress));
    return added;
  }
  async function lock(): Promise<string> {
    const [key] = /SWMKEY-\S+/.exec(await cluster.run('swarm update --autolock'))!;
    return key;
  }
  const awaitLocked = (daemon: Daemon) =>
    eventually(
      () => readFileSync(join(directoryOf(daemon), 'certificates/swarm-node.pem'), 'utf8').includes('SEALED'),
      'the keys are locked',
    );

  it('goes to the trash encrypted if it is the last, and comes back with its tasks and uploaded files', async () => {
    const project = newProject({ ...composeWith({ web: ['./site:/site:ro'] }), 'site/index': 'hello' });
    await cluster.deploy(project, 'shop');
    cluster.daemons.engines.get(cluster.daemon)!.registry!.add('web:latest');
    await cluster.run('service create -d --name web --no-resolve-image --secret key web');
    const running = () => cluster.daemons.engines.get(cluster.daemon)!.running();
    await eventually(() => running().length === 1, 'the task runs');
    const left = await cluster.run('swarm leave --force');
    assert.deepEqual([await kinds(), running()], [['cluster'], []]);
    for (const { parentPath, name } of filesOf()) assert.ok(!readFileSync(join(parentPath, name)).includes(canary));

    await cluster.use(await restart());
    assert.equal(await followAdvice(left), 'Restored cluster\n');
    assert.deepEqual([await secret(), await kinds()], [canary, []]);
    assert.deepEqual(await cluster.files('shop'), { '/site/index': 'hello' });
    await eventually(() => running().length === 1, 'the task runs again');
  });

  it('is exchanged for that of a new cluster by the commands that the refusal names, and shown to no token', async () => {
    await cluster.run('swarm leave --force');
    await cluster.run('swarm init');
    const newID = cluster.daemon.local().nodeID;
    const { out: token } = await cli(cluster, ['token', 'create', '--role=operate', 'ci']);
    const headers = { Authorization: `Bearer ${token.trim()}` };
    const request = get({
      socketPath: cluster.host.replace('unix://', ''),
      path: '/shoal/trash',
      headers,
      agent: false,
    });
    assert.deepEqual(await json((await once(request, 'response'))[0]), { Entries: [] });
    await followAdvice(await cluster.run('trash restore cluster', 1));
    assert.deepEqual([await secret(), await cluster.run('trash ls -q')], [canary, `${newID}\n`]);
    await cluster.run('trash empty');
    assert.deepEqual(readdirSync(join(directoryOf(), 'trash')), []);
  });

  it('stays locked in the trash', async () => {
    const key = await lock();
    await awaitLocked(cluster.daemon);
    await cluster.use(await restart());
    await cluster.run('swarm leave --force');
    const unlock = commandIn(await cluster.run('trash restore cluster'))
      .split(' ')
      .slice(1);
    assert.equal(cluster.daemon.local().state, 'locked');
    assert.equal((await cli(cluster, unlock, { input: `${key}\n` })).code, 0);
    await eventually(async () => (await secret().catch(() => '')) === canary, 'the manager is back');
  });

  it('is deleted at once if the cluster lives on, also by its leader and by a locked manager', async () => {
    const [leader, locked, last] = [cluster.daemon, await addManager(), await addManager()];
    await lock();
    await awaitLocked(locked);
    assert.equal(await cluster.run('swarm leave --force'), 'Node left the swarm.\n');
    await cluster.use(last);
    await addManager(); // keeps the quorum
    const restarted = await restart(locked);
    assert.deepEqual([restarted.local().state, await restarted.leave()], ['locked', { isStateKept: false }]);
    for (const daemon of [leader, restarted])
      assert.deepEqual(
        filesOf(daemon)
          .map(({ name }) => name)
          .filter((name) => name !== 'former-node.json'),
        [],
      );
  });

  it('has a removed secret only encrypted, and leaves nothing on a worker that had it', async () => {
    const { daemons, daemon } = cluster;
    const worker = await daemons.start(await daemons.options());
    await worker.join(
      joinRequest(daemon.manager()!.view.cluster()!.JoinTokens!.Worker, daemons.optionsOf(daemon).listenAddress),
    );
    const engine = daemons.engines.get(worker)!;
    engine.registry!.add('web:latest');
    await cluster.run(
      'service create -d --name web --no-resolve-image --constraint node.role==worker --secret key web',
    );
    await eventually(() => engine.running().length === 1, 'the task runs');
    await worker.leave();
    assert.deepEqual(
      filesOf(worker)
        .map(({ name }) => name)
        .filter((name) => name !== 'former-node.json'),
      [],
    );
    for (const line of ['service rm web', 'secret rm key']) await cluster.run(line);
    assert.deepEqual(await kinds(), ['secret', 'service']);
    for (const { parentPath, name } of filesOf()) assert.ok(!readFileSync(join(parentPath, name)).includes(canary));
  });

  it('is kept by at least one of the managers if all leave at once', async () => {
    const managers = [cluster.daemon, await addManager()];
    const results = await Promise.all(managers.map((daemon) => daemon.leave()));
    assert.ok(results.some(({ isStateKept }) => isStateKept));
  });

  it('is kept if the other managers are lost, and says how to continue without them', async () => {
    await (await addManager()).stop();
    await followAdvice(await followAdvice(await cluster.run('swarm leave --force')));
    assert.equal(await secret(), canary);
  });

  it('is not lost by a crash while its files are moved', async () => {
    const entry = join(directoryOf(), 'trash', `${Date.now()}-${cluster.daemon.local().nodeID}`);
    const moveKeys = () => {
      mkdirSync(entry, { recursive: true });
      renameSync(join(directoryOf(), 'certificates'), join(entry, 'certificates'));
    };
    await cluster.use(await restart(cluster.daemon, moveKeys));
    await cluster.run('swarm init', 1);
    await followAdvice(await cluster.run('swarm leave --force'));
    assert.equal(await secret(), canary);
  });

  it('is deleted after seven days', async () => {
    await cluster.run('swarm leave --force');
    const [entry] = readdirSync(join(directoryOf(), 'trash'));
    for (const offset_ms of [trash_ms - 600_000, trash_ms]) {
      assert.deepEqual(await kinds(), ['cluster']);
      cluster.daemons.clock = { ...systemClock, now: () => Date.now() + offset_ms };
      await cluster.use(await restart());
    }
    await eventually(() => !existsSync(join(directoryOf(), 'trash', entry!)), 'the entry is deleted');
  });
});
