import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { createImageUpdateController } from '../../../../src/features/image-updates/controller.js';
import { withImageNamed } from '../../../../src/features/image-updates/spec-image.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { updatedService } from '../../../../src/manager/services/write-service.js';
import { noLoad } from '../../../../src/manager/usage/service-load.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { newestLevel } from '../../../../src/model/feature-level.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { Service, Task } from '../../../../src/model/types.js';
import { app, FollowingCluster } from '../../../helpers/image-updates/following-cluster.js';

const hour_ms = 3_600_000;

describe('a service that follows its image', () => {
  let cluster: FollowingCluster;
  beforeEach(async () => {
    cluster = await new FollowingCluster(1).start();
    cluster.push('1.0.0');
  });
  afterEach(() => cluster.api.stop());

  const create = async (flags = '--replicas 2', follow = 'patch') => {
    await cluster.run(`service create -d --name web --image-follow ${follow} ${flags} ${app}:1.0.0`);
    cluster.check();
    cluster.started.length = 0;
  };
  const state = () => [cluster.build, cluster.service.UpdateStatus?.State, cluster.verdict.code];
  const newController = () => createImageUpdateController({ raftStatus: () => undefined })!;
  /** That of a leader who has just been elected. */
  const plan = () => newController().plan(cluster.store, cluster.clock.now(), seededRandom(1));
  /** Stores the leader's update, of which nothing is planned yet. */
  const begin = (tag: string, build = tag) => {
    cluster.push(tag, build);
    cluster.ask();
    cluster.api.backend.commit(plan().transactions[0]!);
  };
  const pass = (time_ms: number) => {
    cluster.clock.skip(time_ms);
    cluster.settle();
  };
  const idle =
    '--label shoal.scale.min=0 --label shoal.scale.max=2 --label shoal.scale.requests=10 --label shoal.scale.down-delay=5s -p 80:80';
  const wake = () => {
    cluster.load = { ...noLoad, isAwaited: true };
    cluster.live(2);
  };

  it('is not written while the registry has nothing newer', async () => {
    await create();
    const { Version } = cluster.service;
    cluster.release('1.1.0');
    assert.deepEqual(
      [cluster.service.Version, cluster.verdict.code, plan().wakeAt],
      [Version, 'up-to-date', undefined],
    );
  });

  it('costs nothing without the label', async () => {
    await cluster.run(`service create -d --name web ${app}:1.0.0`);
    const controller = newController();
    assert.deepEqual(plan(), { transactions: [], wakeAt: undefined });
    for (const kind of ['Service', 'Task', 'Node', 'Cluster'] as const) {
      const [after] = cluster.store.list(kind);
      assert.equal(controller.concerns({ kind, id: after!.ID, after: after! }, cluster.store), false, kind);
    }
    assert.equal(cluster.service.FollowedImage, null);
  });

  it('goes straight to the newest version, and then to a new digest of that', async () => {
    await create();
    cluster.push('1.0.9');
    cluster.release('1.0.10');
    assert.deepEqual(state(), ['1.0.10', 'completed', 'up-to-date']);
    cluster.release('1.0.10', 'rebuilt');
    assert.deepEqual(cluster.started, ['1.0.10', '1.0.10', 'rebuilt', 'rebuilt']);
  });

  for (const flags of [
    '--replicas 2',
    '--mode global',
    '--mode replicated-job',
    '--schedule @daily',
    idle,
    '--replicas 0 --restart-condition none --label swarm.cronjob.enable=true --label swarm.cronjob.schedule=@daily',
  ]) {
    it(`is stored as the API would store its update, with ${flags}`, async () => {
      await create(flags);
      const [{ service, store, clock }, image] = [cluster, cluster.push('1.0.1')];
      const asked = complete('ServiceSpec', withImageNamed(service.Spec!, image));
      const update = { view: store, now: clock.now(), before: service, given: asked };
      const compared = (one: Service) =>
        complete('Service', { ...one, FollowedImage: null, BackgroundWrites: null, OpenRelease: undefined });
      assert.deepEqual(compared(updatedService({ ...update, isAutomatic: true })), compared(updatedService(update)));
    });
  }

  it('is updated although its stored spec would no longer pass validation', async () => {
    await create();
    const Spec = complete('ServiceSpec', cluster.service.Spec!);
    Spec.TaskTemplate!.ContainerSpec!.Hostname = '{{';
    const given = withImageNamed(Spec, cluster.push('1.0.1'));
    const update = { view: cluster.store, now: cluster.clock.now(), before: { ...cluster.service, Spec }, given };
    assert.throws(() => updatedService(update), { code: 'invalid-argument' });
    assert.deepEqual(updatedService({ ...update, isAutomatic: true }).Spec, given);
  });

  it('keeps its login for the new image and for the way back', async () => {
    await create();
    const RegistryAuth = Buffer.from('{"username":"me"}').toString('base64');
    cluster.api.backend.commit({ Operations: [updateIfUnchanged('Service', { ...cluster.service, RegistryAuth })] });
    cluster.release('1.0.1', 'bad');
    assert.deepEqual([cluster.started, cluster.service.RegistryAuth], [['bad', '1.0.0'], RegistryAuth]);
  });

  it('refuses the update of a client that has missed the new image', async () => {
    await create();
    const { Spec, Version } = (await cluster.api.call('GET', '/services/web')).body;
    cluster.release('1.0.1');
    const { text } = await cluster.api.call('POST', `/services/web/update?version=${Version.Index}`, Spec);
    assert.match(text, /out of sequence/);
  });

  it('changes nothing while the registry fails, or with the action report', async () => {
    await create();
    cluster.push('1.0.1');
    cluster.check({ Err: 'it answers 500', FailingSince: '2030-01-01T00:00:00Z' });
    assert.deepEqual([cluster.verdict.code, cluster.verdict.candidate?.tag], ['check-failed', '1.0.1']);
    await cluster.run('service update -d --image-action report web');
    cluster.check();
    assert.deepEqual([cluster.verdict.code, cluster.started], ['reported', []]);
  });

  it('says so if only a node has its image', async () => {
    await cluster.run('service create -d --name web --image-follow digest local:1');
    assert.equal(cluster.verdict.code, 'no-registry');
  });

  it('gets a digest once if it has none, and no report of that', async () => {
    cluster.isRegistryDown = true;
    await create('--image-action report', 'digest');
    assert.match(cluster.verdict.message, /no digest to compare/);
    await cluster.run('service update -d --image-action update web');
    cluster.check();
    assert.deepEqual([cluster.started, cluster.verdict.code], [['1.0.0'], 'up-to-date']);
  });

  it('takes each version when it is old enough, for which a new leader wakes too', async () => {
    await create('--image-min-age 24h');
    const seen_ms = cluster.clock.now();
    cluster.release('1.0.1');
    pass(12 * hour_ms);
    cluster.release('1.0.2');
    assert.deepEqual([cluster.verdict.code, plan().wakeAt], ['too-young', seen_ms + 24 * hour_ms]);
    pass(12 * hour_ms);
    assert.deepEqual(state(), ['1.0.1', 'completed', 'too-young']);
    pass(12 * hour_ms);
    assert.deepEqual(cluster.started, ['1.0.1', '1.0.2']);
  });

  it('waits for its window', async () => {
    await create('--image-window Sat~02:00-05:00 --image-timezone Europe/Berlin');
    cluster.release('1.0.1');
    const opens_ms = Date.parse('2030-01-05T01:00:00Z');
    assert.deepEqual([cluster.verdict.code, plan().wakeAt, cluster.started], ['outside-window', opens_ms, []]);
    pass(opens_ms - cluster.clock.now());
    assert.equal(cluster.build, '1.0.1');
  });

  describe('and gets a broken one', () => {
    it('rolls back although its failure action is pause, tries it once, and takes the next', async () => {
      await create('--replicas 3 --update-failure-action pause --update-order start-first');
      cluster.push('1.0.1');
      cluster.release('1.0.2', 'bad');
      cluster.check();
      assert.deepEqual([state(), cluster.started], [['1.0.0', 'rollback_completed', 'rolled-back'], ['bad']]);
      assert.deepEqual(plan().transactions, []);
      cluster.release('1.0.2', 'mended');
      assert.deepEqual(state(), ['mended', 'completed', 'up-to-date']);
    });

    for (const [IsDataUnchanged, expected] of [
      [true, '1.0.0'],
      [false, '1.0.1'],
    ] as const)
      it(`has ${expected} if its data is ${IsDataUnchanged ? 'unchanged' : 'changed'}`, async () => {
        await create('--mount type=volume,src=data,dst=/data');
        cluster.push('1.0.1');
        cluster.ask();
        const isNew = ({ Spec, Status }: Task) =>
          Status?.State === 'running' && cluster.buildOf({ TaskTemplate: Spec }) === '1.0.1';
        while (![...cluster.store.list('Task')].some(isNew)) cluster.pass(0.1);
        const { ID } = [...cluster.store.list('Task')].find(isNew)!;
        const Time = new Date(cluster.clock.now()).toISOString();
        const Task = { ID, Status: { State: 'failed' as const, IsDataUnchanged, Timestamp: Time } };
        cluster.api.backend.commit({ Operations: [{ Action: 'observe', Task }], Origin: 'dispatcher', Time });
        cluster.pass(30);
        assert.equal(cluster.build, expected);
      });

    it('keeps it if the image from before does not start either', async () => {
      await create('--replicas 1');
      cluster.isBroken = () => true;
      begin('1.0.1');
      cluster.pass(30);
      assert.deepEqual([cluster.build, cluster.started.includes('1.0.0')], ['1.0.1', true]);
    });

    it('gives it only to its canaries', async () => {
      await create(
        '--replicas 4 -p 80:80 --update-parallelism 0 --update-order start-first --label shoal.canary.replicas=1',
      );
      cluster.release('1.0.1', 'bad');
      assert.deepEqual([state(), cluster.started], [['1.0.0', 'rollback_completed', 'rolled-back'], ['bad']]);
    });

    it('goes back to the image from before although it was scaled meanwhile', async () => {
      await create();
      begin('1.0.1', 'bad');
      await cluster.run('service scale -d web=3');
      assert.deepEqual(state(), ['1.0.0', 'rollback_completed', 'rolled-back']);
      assert.equal(cluster.service.Spec?.Mode?.Replicated?.Replicas, 3);
    });

    it('goes back to what has run, not to a mixture, if its tasks were changed meanwhile', async () => {
      await create();
      const { Spec } = cluster.service;
      begin('1.0.1', 'bad');
      await cluster.run('service update -d --env-add A=1 --label-add a=b web');
      assert.deepEqual([cluster.service.Spec, cluster.verdict.code], [Spec, 'rolled-back']);
    });

    it('pauses as ever if a user gave it, also after an update of the leader, and waits then', async () => {
      await create('--restart-condition none');
      cluster.release('1.0.1');
      await cluster.run(`service update -d --image ${cluster.push('1.0.2', 'bad')} web`);
      cluster.release('1.0.3');
      assert.deepEqual(state(), ['bad', 'paused', 'busy']);
      await cluster.run('service rollback -d web');
      assert.equal(cluster.build, '1.0.3');
    });

    it('takes a mended image when a user has let the failed update go on, and its old task still serves', async () => {
      await create('--replicas 1 --update-order start-first --restart-max-attempts 3');
      await cluster.run(`service update -d --image ${cluster.push('1.0.1', 'bad')} web`);
      await cluster.run('service update -d --label-add again=1 web');
      assert.equal(cluster.service.UpdateStatus, null);
      cluster.release('1.0.2');
      assert.deepEqual(state(), ['1.0.2', 'completed', 'up-to-date']);
    });

    it('does not try what was rolled back when a user gave it', async () => {
      await create('--update-failure-action rollback');
      await cluster.run(`service update -d --image ${cluster.push('1.0.1', 'bad')} web`);
      cluster.check();
      assert.deepEqual(state(), ['1.0.0', 'rollback_completed', 'rolled-back']);
    });

    it('is not pinned to it by a later update of something else', async () => {
      await create('--no-resolve-image', 'digest');
      cluster.release('1.0.0', 'bad');
      await cluster.run('service update -d --env-add A=1 web');
      assert.deepEqual(state(), ['1.0.0', 'completed', 'rolled-back']);
    });
  });

  it('leaves a later update of a user its own way back', async () => {
    await create();
    cluster.release('1.0.1');
    await cluster.run('service update -d --env-add A=1 web');
    await cluster.run('service rollback -d web');
    assert.deepEqual(state(), ['1.0.1', 'rollback_completed', 'up-to-date']);
  });

  it('stays where a user has rolled it back to, through a pause in following, until that asks for the image', async () => {
    await create();
    cluster.release('1.0.1');
    await cluster.run('service rollback -d web');
    await cluster.run('service update -d --image-follow off web');
    await cluster.run('service update -d --image-follow patch web');
    assert.deepEqual([cluster.build, cluster.verdict.code], ['1.0.0', 'rolled-back']);
    await cluster.run(`service update -d --image ${app}:1.0.1 web`);
    assert.deepEqual([cluster.build, cluster.service.FollowedImage?.RolledBack], ['1.0.1', []]);
  });

  it('stays where a user has rolled it back to, also if the label is removed and comes back', async () => {
    await create();
    cluster.release('1.0.1');
    await cluster.run('service rollback -d web');
    await cluster.run('service update -d --label-rm shoal.image.follow web');
    await cluster.run('service update -d --env-add A=1 web');
    await cluster.run('service rollback -d web');
    await cluster.run('service update -d --image-follow patch web');
    cluster.check();
    assert.deepEqual([cluster.build, cluster.verdict.code], ['1.0.0', 'rolled-back']);
  });

  it('stays at an earlier version or digest that a user names', async () => {
    await create();
    const first = cluster.release('1.0.1');
    cluster.release('1.0.1', 'rebuilt');
    assert.match(
      await cluster.run(`service update -d --image ${first} web`),
      /will not be updated to that image again/,
    );
    cluster.check();
    assert.deepEqual(state(), ['1.0.1', 'completed', 'rolled-back']);
    await cluster.run(`service update -d --image ${app}:1.0.0 web`);
    assert.deepEqual(state(), ['1.0.0', 'completed', 'rolled-back']);
  });

  it('begins no update before the last one is planned and has ended', async () => {
    await create();
    begin('1.0.1');
    cluster.push('1.0.2');
    cluster.ask();
    assert.deepEqual(state(), ['1.0.1', undefined, 'busy']);
    cluster.settle();
    assert.deepEqual(cluster.started, ['1.0.1', '1.0.1', '1.0.2', '1.0.2']);
  });

  it('waits while a manager of the previous release remains', async () => {
    await create();
    const stored = cluster.store.cluster()!;
    const level = mock.method(cluster.store, 'cluster', () => ({ ...stored, FeatureLevel: newestLevel - 1 }));
    cluster.push('1.0.1');
    cluster.ask();
    assert.deepEqual([plan().transactions, cluster.verdict.message], [[], 'not all managers are upgraded']);
    level.mock.restore();
    cluster.settle();
    assert.equal(cluster.build, '1.0.1');
  });

  it('waits until a user has promoted its canaries', async () => {
    await create('--replicas 2 -p 80:80 --label shoal.canary.replicas=1 --label shoal.canary.promote=manual');
    cluster.release('1.0.1');
    cluster.release('1.0.2');
    assert.deepEqual([cluster.verdict.code, cluster.started], ['busy', ['1.0.1']]);
    await cluster.run('service promote -d web');
    assert.deepEqual(cluster.started, ['1.0.1', '1.0.1', '1.0.2']);
  });

  it('waits while it has no replicas', async () => {
    await create('--replicas 0');
    cluster.release('1.0.1', 'bad');
    assert.equal(cluster.verdict.code, 'busy');
    await cluster.run('service scale -d web=1');
    assert.deepEqual(state(), ['1.0.0', 'rollback_completed', 'rolled-back']);
  });

  it('is not woken while it is idle, and goes back to the image that has run if its next client finds a broken one', async () => {
    await create(idle);
    cluster.load = { ...noLoad, openConnections: 0 };
    cluster.live(90);
    cluster.release('1.0.1', 'bad');
    await cluster.run('service update -d --label-add a=b web');
    cluster.release('1.0.2', 'bad too');
    assert.deepEqual([cluster.build, cluster.started], ['bad too', []]);
    wake();
    assert.deepEqual(state(), ['1.0.0', 'rollback_completed', 'rolled-back']);
  });

  it('runs again if it is a job, once its run has ended', async () => {
    await cluster.shoal(`service create -d --name web --image-follow patch --mode replicated-job ${app}:1.0.0`);
    cluster.push('1.0.1');
    cluster.ask();
    assert.equal(cluster.verdict.message, 'its run has not finished');
    cluster.settle();
    assert.deepEqual(cluster.started, ['1.0.0', '1.0.1']);
  });

  it('has the image from its next run on if it has a schedule', async () => {
    await create('--schedule @daily');
    cluster.release('1.0.1');
    assert.deepEqual([cluster.build, cluster.started], ['1.0.1', []]);
    pass(24 * hour_ms);
    assert.deepEqual(cluster.started, ['1.0.1']);
  });
});
