import assert from 'node:assert/strict';
import { splitWords } from '../../../src/model/shell-words.js';
import type { Problem } from '../../../src/model/status/report.js';
import type { ServiceInit } from '../../../src/model/types.js';
import { cli } from '../../helpers/cli.js';
import { app, FollowingCluster } from '../../helpers/image-updates/following-cluster.js';

describe('the command that is suggested', () => {
  let cluster: FollowingCluster;
  beforeEach(async () => {
    cluster = await new FollowingCluster(1).start();
    for (const tag of ['1', '2', 'bad']) cluster.push(tag);
  });
  afterEach(() => cluster.api.stop());

  const create = (flags = '', tag = '1') => cluster.run(`service create -d --name web ${flags} ${app}:${tag}`);
  const update = (tag: string) => cluster.run(`service update -d --image ${app}:${tag} web`);
  const store = (fields: ServiceInit) =>
    cluster.api.backend.commit({ Operations: [{ Action: 'update', Service: { ...cluster.service, ...fields } }] });
  const running = () =>
    [...cluster.store.list('Task')]
      .filter(({ Status }) => Status?.State === 'running')
      .map(({ Spec }) => cluster.buildOf({ TaskTemplate: Spec }));
  const problems = async (): Promise<Problem[]> =>
    JSON.parse((await cluster.shoal('status --format json')).out).Problems;
  async function commandFor(code: string): Promise<string> {
    const all = await problems();
    return all.find(({ Code }) => Code === code)?.Command ?? assert.fail(JSON.stringify(all));
  }
  /** Runs the command at the end of a message as it is printed. */
  async function follow(message: string): Promise<string> {
    const words = splitWords(/.*\bshoal (.*)$/.exec(message.trimEnd())?.[1] ?? assert.fail(message));
    const { code, out, err } = await cli(cluster, words, { onSleep: () => cluster.live(1) });
    assert.equal(code, 0, err);
    cluster.settle();
    return out;
  }
  async function solve(code: string): Promise<void> {
    await follow(await commandFor(code));
    assert.deepEqual(
      (await problems()).filter(({ Code }) => Code === code),
      [],
    );
  }

  const canaries = '--canary-replicas 1 --canary-duration 5s --canary-promote manual';
  for (const [code, flags, tag, outcome] of [
    ['update-paused', '', 'bad', '1'],
    ['canaries-failed', canaries, 'bad', '1'],
    ['promotion-awaited', canaries, '2', '2'],
  ] as const) {
    it(`for ${code} leaves all replicas with version ${outcome}`, async () => {
      await create(`--replicas 2 --restart-max-attempts 1 ${flags}`);
      await update(tag);
      await solve(code);
      assert.deepEqual(running(), [outcome, outcome]);
    });
  }

  it('for service-failed starts the service again', async () => {
    await create('--restart-condition none', 'bad');
    cluster.isBroken = () => false;
    await solve('service-failed');
    assert.equal(running().length, 1);
  });

  it('for run-failed shows the failed run', async () => {
    await create('--schedule @daily --restart-condition none', 'bad');
    await cluster.run('service run -d web');
    assert.match(await follow(await commandFor('run-failed')), /failed/i);
  });

  it('for image-pull-failed shows the rejected task', async () => {
    await create('--image-follow digest --image-interval 24h');
    const newer = cluster.push('1', 'newer');
    cluster.isUnavailable = (image) => image === newer;
    cluster.check();
    assert.match(await follow(await commandFor('image-pull-failed')), /Rejected/);
  });

  it('for at-maximum raises the maximum', async () => {
    await create('-l shoal.scale.max=2 -l shoal.scale.cpu=0.5');
    store({ ScaleStatus: { State: 'at-maximum' } });
    await follow((await commandFor('at-maximum')).replace('NUMBER', '4'));
    assert.equal(cluster.service.Spec!.Labels['shoal.scale.max'], '4');
  });

  for (const [code, reachable, roles] of [
    ['two-managers', { second: true }, 'manager,manager'],
    ['managers-unreachable', { second: true, third: false }, 'manager,worker'],
  ] as const) {
    it(`for ${code} changes the role of the right node`, async () => {
      for (const [id, is] of Object.entries(reachable)) {
        await cluster.run(`node promote ${id}`);
        cluster.api.backend.raftMembers.set(id, { leader: false, reachable: is, address: '' });
      }
      await follow(await commandFor(code));
      assert.equal(['second', 'third'].map((id) => cluster.store.get('Node', id)!.Spec!.Role).join(), roles);
    });
  }

  it('for node-flaps lengthens the heartbeat period, whatever it is', async () => {
    const Node = {
      ...cluster.store.get('Node', 'second')!,
      Returns: { Count: 9, At: new Date(cluster.clock.now()).toISOString() },
    };
    cluster.api.backend.commit({ Operations: [{ Action: 'create', Node: { ...Node, ID: 'flapping' } }] });
    for (const [before_s, after_s] of [
      [1, 5],
      [20, 40],
    ] as const) {
      await cluster.run(`swarm update --dispatcher-heartbeat ${before_s}s`);
      await follow(await commandFor('node-flaps'));
      assert.equal(cluster.store.cluster()!.Spec!.Dispatcher!.HeartbeatPeriod, after_s * 1e9);
    }
  });

  for (const flags of ['', '-l swarm.cronjob.enable=true -l swarm.cronjob.schedule=@daily']) {
    it(`by service run replaces the task of a service ${flags ? 'of swarm-cronjob' : 'that is no job'}`, async () => {
      await create(flags);
      await follow((await cluster.shoal('service run web')).err);
      assert.deepEqual([cluster.started, running()], [['1', '1'], ['1']]);
    });
  }

  it('by service runs gives the service a schedule', async () => {
    await create();
    await follow((await cluster.shoal('service runs web')).err);
    assert.match(await cluster.run('service runs web'), /03:00/);
  });

  it('by stack history undoes a change by hand', async () => {
    await cluster.run(`stack deploy -d -c ${cluster.compose(`${app}:1`, undefined)} shop`);
    await cluster.run(`service update -d --image ${app}:2 shop_web`);
    await follow((await cluster.shoal('stack history shop')).err);
    assert.deepEqual(running(), ['1', '1']);
  });

  it('by a deployment tries an image again that was rolled back', async () => {
    const deploy = () => cluster.shoal(`stack deploy -d -c ${cluster.compose(`${app}:1`, 'digest')} shop`);
    await deploy();
    cluster.settle();
    cluster.release('1', 'bad once');
    cluster.isBroken = () => false;
    await follow((await deploy()).err);
    assert.deepEqual(running(), ['bad once', 'bad once']);
  });
});
