import assert from 'node:assert/strict';
import { levelLabel } from '../../../../src/model/feature-level.js';
import { UpgradedCluster } from '../../../helpers/deployments/upgraded-cluster.js';

describe('adopting the newest defaults in a cluster with open task ports', () => {
  let cluster: UpgradedCluster;
  beforeEach(async () => {
    cluster = await UpgradedCluster.from('0.3');
  });
  afterEach(() => cluster.api.stop());
  async function createTwo(flags = ''): Promise<void> {
    await cluster.create('a', `-p 8080:80 --no-resolve-image ${flags}`);
    await cluster.create('b', '-p 8081:80 --replicas 2');
  }
  const exposed = () => ['a', 'b'].filter(cluster.isExposed);

  it('restarts one service at a time with its image and rollback target, under changing leaders, and no other service', async () => {
    await createTwo();
    await cluster.create('queue');
    await cluster.run('service update -d --label-add release=2 a');
    cluster.push('1', 'moved');
    const updating = new Set<string>();
    cluster.store.watch(() => {
      const services = cluster.services().filter(({ UpdateStatus }) => UpdateStatus?.State === 'updating');
      updating.add(services.map(({ Spec }) => Spec!.Name).join());
    });
    const onSleep = () => {
      cluster.changeLeader();
      cluster.pass(0.5);
    };
    const status = JSON.parse((await cluster.shoal('status --format json')).out);
    const { code, err } = await cluster.follow(status.Problems[0].Command, '', { onSleep });
    assert.equal(code, 0, err);
    assert.deepEqual([[...updating], exposed(), cluster.started], [['', 'a', 'b'], [], Array(7).fill('1')]);
    assert.deepEqual(cluster.store.byName('Service', 'a')!.PreviousSpec!.Labels, {});
    await cluster.run('status');
  });

  it('is what status suggests after --task-ports open, and then needs no terminal', async () => {
    await cluster.adopt('--task-ports open');
    await createTwo();
    for (const start of ['swarm update --task-ports', 'swarm update --defaults'])
      assert.equal((await cluster.follow((await cluster.shoal('status')).out, start, { input: '' })).code, 0);
    assert.deepEqual(exposed(), []);
  });

  for (const isRepeated of [false, true]) {
    it(`restarts each service once after an interruption, ${isRepeated ? 'if the command is repeated' : 'without a client'}`, async () => {
      await createTwo();
      assert.equal((await cluster.adopt('', { interrupt: (press) => press() })).code, 130);
      if (isRepeated) assert.equal((await cluster.adopt()).code, 0);
      else cluster.pass(120);
      assert.deepEqual([exposed(), cluster.started.length], [[], 6]);
    });
  }

  for (const action of ['pause', 'rollback', 'continue']) {
    it(`stops at a restart that fails with the failure action ${action}`, async () => {
      await createTwo(`--update-failure-action ${action}`);
      cluster.isBroken = () => true;
      const { code, err } = await cluster.adopt();
      assert.match(err, /the restart of a has failed/);
      assert.deepEqual([code, exposed(), cluster.running('b').length], [1, ['b'], 2]);
    });
  }

  for (const action of ['pause', 'rollback']) {
    it(`stops if a service that restarts with another one fails with the failure action ${action}`, async () => {
      await createTwo();
      await cluster.run(
        `service create -d --name follower --depends-on a:started:restart --update-failure-action ${action} local:1`,
      );
      cluster.isBroken = (image) => image.startsWith('local');
      assert.match((await cluster.adopt()).err, /restart of a has failed: follower: update (paused|rolled back)/);
      assert.deepEqual(exposed(), ['b']);
    });
  }

  it('gives up a restart whose new task never arrives', async () => {
    await createTwo();
    const onSleep = () => {
      cluster.clock.skip(16 * 60_000);
      cluster.pass(0.1);
    };
    assert.match((await cluster.adopt('', { onSleep })).err, /not all new tasks of a have come up/);
  });

  it('neither restarts a service that needs six minutes to listen, nor makes its updates fail', async () => {
    await cluster.create('a', '-p 8080:80');
    cluster.report({ State: 'running', Listening: { Closed: [80] } });
    cluster.pass(360);
    cluster.report({ State: 'running', Listening: { Ports: [80] } });
    assert.match((await cluster.adopt()).out, /longer than its --connection-hold.*stays "continue" for a\./s);
    assert.deepEqual(exposed(), ['a']);
    await cluster.change('service update -d --env-add A=1 a', 3);
    const { ExpectedPorts, IsRequired } = [...cluster.store.list('Task')].at(-1)!.Readiness!;
    assert.deepEqual([ExpectedPorts, IsRequired], [[80], false]);
  });

  it('keeps the anonymous volume of a service with copies before it replaces the task', async () => {
    await createTwo('--volume-copies 1 --mount source=files,target=/files');
    const volume = cluster.addAnonymousVolume('a');
    await cluster.adopt();
    assert.deepEqual([exposed(), cluster.running('a')[0]!.KeptVolumes?.Mounts[0]?.Source], [[], volume]);
  });

  it('restarts a service with a host directory if a constraint keeps it on its node', async () => {
    await createTwo('--mount type=bind,source=/srv/data,target=/data --constraint node.hostname==node2');
    await cluster.adopt();
    assert.deepEqual(exposed(), []);
  });

  const unpin = () => {
    const service = cluster.store.byName('Service', 'a')!;
    const Spec = { ...service.Spec, TaskTemplate: { ...service.Spec!.TaskTemplate, ImagePin: null } };
    const [task] = cluster.running('a');
    cluster.api.backend.commit({
      Operations: [
        { Action: 'update', Service: { ...service, Spec } },
        { Action: 'update', Task: { ...task, Spec: { ...task!.Spec, ImagePin: null } } },
      ],
    });
  };
  const addDependent = async () => {
    await cluster.create('cache', '--depends-on a:started:restart');
    cluster.addAnonymousVolume('cache');
  };
  const obstacles: [reason: string, flags: string, prepare?: () => unknown][] = [
    ['it would lose the data in its anonymous volume at /data', '', () => cluster.addAnonymousVolume('a')],
    [
      'it could start on another node without the files in /srv/data',
      '--mount type=bind,source=/srv/data,target=/data --volume-placement ignore',
    ],
    [
      'it could start on another node without the files in files',
      '--mount source=files,target=/data --volume-placement ignore',
    ],
    ['its image is not pinned', '', unpin],
    ['its clients would be refused', '--connection-hold 0s'],
    ['its UDP ports would be closed', '-p 5353:53/udp'],
    ['its ports in host mode would be closed', '-p mode=host,published=90,target=90'],
    ['cache would restart with it, and it would lose the data', '', addDependent],
    ['it is a job', '--label swarm.cronjob.enable=true --label swarm.cronjob.schedule=@yearly'],
  ];
  for (const [reason, flags, prepare] of obstacles) {
    it(`names a service and leaves it running if ${reason}`, async () => {
      await createTwo(flags);
      await prepare?.();
      const { code, out } = await cluster.adopt();
      assert.ok(out.includes(`  a: ${reason}`), out);
      assert.deepEqual([code, exposed()], [0, ['a']]);
    });
  }

  it('has status name the cause of a skipped restart, until the advised constraint has let it happen', async () => {
    await createTwo('--mount type=bind,source=/srv/data,target=/data --volume-placement ignore');
    await cluster.adopt();
    const { out } = await cluster.shoal('status');
    await cluster.run(`service update -d --constraint-add ${/node\.id==\w+/.exec(out)} a`);
    await cluster.follow(out, 'swarm update');
    assert.deepEqual(exposed(), []);
    assert.doesNotMatch(await cluster.run('status'), /not restarted/);
  });

  it('checks each service again when its turn comes', async () => {
    await createTwo();
    const onOutput = (text: string) => void (text === 'Swarm updated.\n' && cluster.addAnonymousVolume('b'));
    assert.match((await cluster.adopt('', { onOutput })).out, /Swarm updated.*b: it would lose the data/s);
    assert.deepEqual(exposed(), ['b']);
  });

  it('restarts nothing while a node of 0.3.0 would refuse clients', async () => {
    await createTwo();
    cluster.describeNode('third', { Engine: { EngineVersion: '28.5.0', Labels: { [levelLabel]: '4' } } });
    assert.match((await cluster.adopt()).out, /until node node3 is upgraded/);
    assert.deepEqual(exposed(), ['a', 'b']);
  });
});
