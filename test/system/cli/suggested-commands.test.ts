import assert from 'node:assert/strict';
import { join } from 'node:path';
import { planUpgrade } from '../../../src/features/cluster-upgrade/run/plan.js';
import type { KnownNode } from '../../../src/features/cluster-upgrade/run/stored-run.js';
import { judgeMachine } from '../../../src/features/doctor/judge-machine.js';
import { DoctorResults } from '../../../src/features/doctor/results.js';
import { checkRemoval } from '../../../src/manager/membership/role-change-checks.js';
import { complete } from '../../../src/model/encoding/codec.js';
import type { Problem } from '../../../src/model/status/report.js';
import type { NodeInit, ServiceInit, TaskStatusInit } from '../../../src/model/types.js';
import { type CliEnvironment, cli } from '../../helpers/cli.js';
import { eventually } from '../../helpers/eventually.js';
import { app, FollowingCluster } from '../../helpers/image-updates/following-cluster.js';
import { localNodeID } from '../../helpers/memory-backend.js';
import { argumentsIn, commandIn } from '../../helpers/suggested-commands.js';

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
  /** Runs the command in a message as it is printed. */
  async function follow(message: string, start = '', environment: CliEnvironment = {}): Promise<string> {
    const words = argumentsIn(message, start);
    const { code, out, err } = await cli(cluster, words, { onSleep: () => cluster.live(1), ...environment });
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

  const statusText = async () => (await cluster.shoal('status')).out;
  const lastTask = () => [...cluster.store.list('Task')].at(-1)!;
  function reportTask(status: TaskStatusInit): void {
    const Time = new Date(cluster.clock.now()).toISOString();
    const Task = { ID: lastTask().ID, Status: { ...status, Timestamp: Time } };
    cluster.api.backend.commit({ Operations: [{ Action: 'observe', Task }], Origin: 'dispatcher', Time });
  }
  const reportNode = (Node: NodeInit) => cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node }] });
  const describeNode = (ID: string, fields: NodeInit['Description']) =>
    reportNode({ ID, Description: { ...cluster.store.get('Node', ID)!.Description, ...fields } });
  /** Creates a service whose task gets no further than to node1. */
  const assign = (flags = '') =>
    cluster.shoal(`service create -d --name web --constraint node.hostname==node1 ${flags} ${app}:1`);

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

  for (const flags of ['', '-p 8080:80 --scale-min 1 --scale-max 3 --scale-requests 10']) {
    it(`for single-replica adds one, ${flags ? 'with' : 'without'} autoscaling`, async () => {
      await create(flags);
      await follow((await cluster.shoal('status --single-points-of-failure')).out, 'service');
      assert.equal(running().length, 2);
    });
  }

  it('for lease-missing replaces the task by one with a lease', async () => {
    await create();
    await cluster.shoal('service update -d --at-most-one web');
    store({ UpdateStatus: { State: 'paused' } });
    await solve('lease-missing');
    assert.deepEqual([running(), Boolean(lastTask().Spec!.LeaseMilliseconds)], [['1'], true]);
  });

  it('for canaries-unmeasured completes the update', async () => {
    await create('--replicas 2 --canary-replicas 1 --canary-duration 1h');
    await cluster.shoal(`service update -d --image ${app}:2 web`);
    cluster.pass(20);
    store({ CanaryStatus: { ...cluster.service.CanaryStatus, Reasons: [{ Code: 'canaries-bypassed' }] } });
    await solve('canaries-unmeasured');
    assert.deepEqual(running(), ['2', '2']);
  });

  it('by an update whose canaries have passed completes it', async () => {
    await create(`--replicas 2 ${canaries}`);
    await follow(await follow(`shoal service update --image ${app}:2 web`), 'service promote');
    assert.deepEqual(running(), ['2', '2']);
  });

  it('for update-rolled-back dismisses the warning, and replaces no task', async () => {
    await create('--update-failure-action rollback');
    await update('bad');
    const before = [...cluster.started];
    await solve('update-rolled-back');
    assert.deepEqual(cluster.started, before);
  });

  for (const source of ['status', 'a deployment']) {
    it(`by ${source} without a task history brings the failed task to light`, async () => {
      await cluster.run('swarm update --task-history-limit 0');
      const words = ['stack', 'deploy', '--detach=false', '-c', cluster.compose(`${app}:bad`, undefined), 'shop'];
      const { err } = await cli(cluster, words, { folder: cluster.api.folder, onSleep: () => cluster.pass(1) });
      await cli(
        cluster,
        argumentsIn(source === 'status' ? await statusText() : err, 'swarm update --task-history-limit'),
      );
      cluster.pass(120);
      assert.ok((await problems()).find(({ Code }) => Code === 'tasks-failing')!.Facts.task);
      assert.match((await cli(cluster, argumentsIn(err, 'stack ps'))).out, /Failed/);
    });
  }

  it('for a crash loop still shows a log after the failed task has left the history', async () => {
    await cluster.shoal(`service create -d --name web ${app}:bad`);
    cluster.pass(30);
    const [advice, { Facts }] = [await statusText(), (await problems()).find(({ Code }) => Code === 'tasks-failing')!];
    cluster.pass(600);
    assert.equal((await cluster.api.call('GET', `/tasks/${Facts.task}`)).status, 404);
    cluster.engine.handle = (_request, response) => response.end();
    assert.equal((await cli(cluster, argumentsIn(advice, 'service logs'))).code, 0);
  });

  it('for a task that has exited at once shows its log', async () => {
    await assign('--restart-condition none --tty');
    reportTask({ State: 'failed', ContainerStatus: { ContainerID: 'c1', ExitCode: 1 } });
    cluster.settle();
    cluster.engine.handle = (_request, response) => response.end('2030-01-01T04:00:00.000000000Z no database\n');
    assert.match(await follow(await statusText(), 'service logs'), /no database/);
    reportNode({ ID: lastTask().NodeID, Status: { State: 'down' } });
    assert.doesNotMatch(await statusText(), /service logs/);
  });

  for (const [State, Code] of [
    ['rejected', 'image-unavailable'],
    ['failed', 'start-failed'],
    ['starting', 'lease-held'],
  ] as const) {
    it(`for a task that never ran (${Code}) is not one for its log`, async () => {
      await assign('--restart-condition none --at-most-one');
      reportTask({ State, Err: 'no start', Reasons: [{ Code }] });
      if (State !== 'starting') cluster.settle();
      assert.ok((await problems()).some(({ Facts }) => Facts.task === lastTask().ID));
      assert.doesNotMatch(await statusText(), /service logs/);
    });
  }

  it('for replicas-missing shows what the task does', async () => {
    await assign();
    reportTask({ State: 'preparing' });
    cluster.clock.skip(11 * 60_000);
    assert.match(await follow(await commandFor('replicas-missing')), /Preparing/);
  });

  it('for update-stalled shows what the new task does', async () => {
    await create('--update-order start-first');
    await cluster.shoal(`service update -d --image ${app}:2 web`);
    reportTask({ State: 'preparing' });
    cluster.clock.skip(11 * 60_000);
    assert.match(await follow(await commandFor('update-stalled')), /:2 .*Preparing/);
  });

  it('for task-warning shows the warning', async () => {
    await assign();
    reportTask({ State: 'running', Warning: 'the hook has failed' });
    assert.match(await follow(await commandFor('task-warning')), /the hook has failed/);
  });

  it('by an interrupted wait shows the tasks', async () => {
    await create();
    let press = () => {};
    const said = await follow('shoal service scale web=2', '', {
      interrupt: (given) => (press = given),
      onSleep: () => press(),
    });
    assert.match(await follow(said), /web\.2/);
  });

  for (const Code of ['network-rules-failed', 'routes-outdated', 'encryption-failed']) {
    it(`for the limitation ${Code} shows what differs`, async () => {
      const network = (await cluster.run('network create -d overlay net')).trim();
      await create('-p 8080:80 --network net');
      describeNode(localNodeID, { Limitations: [{ Code, Reason: 'nft failed', Subjects: [network] }] });
      cluster.api.backend.networkDifferences = ['a chain is missing'];
      const { out, err } = await cli(cluster, argumentsIn(await statusText(), 'network verify'));
      assert.match(out + err, /a chain is missing/);
    });
  }

  it('by doctor shows all differences of the network', async () => {
    const NetworkDifferences = ['first', 'second', 'third', 'fourth'];
    cluster.api.backend.networkDifferences = NetworkDifferences;
    const results = new DoctorResults();
    judgeMachine(results, complete('MachineFacts', { NetworkDifferences }));
    const { Command } = results.diagnosis.Findings.find(({ Code }) => Code === 'network-state-differs')!;
    const { out, err } = await cli(cluster, argumentsIn(Command));
    assert.match(out + err, /fourth/);
  });

  it('for a route to a task without its port shows the task', async () => {
    await assign('-l shoal.http.host=shop.test -l shoal.http.port=80');
    reportTask({ State: 'running', Lacking: { Ports: [80] } });
    assert.match(await follow(await statusText(), 'service ps'), /web\.1/);
  });

  it('for an unknown certificate lists the known ones', async () => {
    await create('-l shoal.http.host=shop.test -l shoal.http.port=80');
    assert.match(await follow((await cluster.shoal('certificate renew none.test')).err), /shop\.test/);
  });

  it('for a newer image, and for a service that follows none, shows the newer image', async () => {
    await create();
    const digest = cluster.push('1', 'newer').split('@')[1];
    const askWeb = async () => ({ status: 200, headers: { 'docker-content-digest': digest }, body: '' });
    Object.assign(cluster.api.backend.manager()!, { outside: { askWeb } });
    const newer = new RegExp(digest!.slice(7, 15));
    assert.match(await follow((await cluster.shoal('service outdated web')).err), newer);
    await cluster.run(`service update -d --image-follow digest --image-action report web`);
    cluster.check();
    assert.match(await follow(await statusText(), 'service outdated'), newer);
  });

  it('for receiver-failing sends a test to that receiver, and says why it fails', async () => {
    await cluster.api.stop();
    const askWeb = async () => ({ status: 503, headers: {}, body: '' });
    cluster = await new FollowingCluster(1, { askWeb }).start();
    await cluster.shoal('notify add chat --format heartbeat --url https://chat.test/hook');
    const { ID } = [...cluster.store.list('Receiver')][0]!;
    cluster.api.backend.commit({
      Operations: [{ Action: 'update', Delivery: { ID, FailingSince: '2020-01-01T00:00:00Z' } }],
    });
    let said: string | undefined;
    void cli(cluster, argumentsIn(await statusText(), 'notify')).then(({ err }) => (said = err));
    await eventually(async () => {
      cluster.pass(0.1);
      await cluster.clock.advance(100);
      return said !== undefined;
    }, 'the command ends');
    assert.match(said!, /^chat: not delivered.*503/);
  });

  for (const [code, time, failure] of [
    ['backup-failed', '', 'no space'],
    ['backup-old', '2020-01-01T00:00:00Z', ''],
  ] as const) {
    it(`for ${code} writes a backup`, async () => {
      Object.assign(cluster.api.backend, { lastBackup: { time, interval_ms: 3_600_000, failure } });
      const command = (await commandFor(code)).replace('FILE', join(cluster.api.folder, 'backup'));
      assert.match(await follow(command, '', { input: 'a long passphrase' }), /3 nodes/);
    });
  }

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
    it(`for ${code} changes the role of the right node, although another has its name`, async () => {
      describeNode('third', { Hostname: 'node2' });
      for (const [id, is] of Object.entries(reachable)) {
        await cluster.run(`node promote ${id}`);
        cluster.api.backend.raftMembers.set(id, { leader: false, reachable: is, address: '' });
      }
      await follow(await commandFor(code));
      assert.equal(['second', 'third'].map((id) => cluster.store.get('Node', id)!.Spec!.Role).join(), roles);
    });
  }

  /** As a real manager does. */
  function checkRemovals(): void {
    const manager = cluster.api.backend.manager()!;
    const { removeNode } = manager;
    manager.removeNode = (node, force) => {
      checkRemoval(node, force);
      return removeNode(node, force);
    };
  }

  it('for the removal of a worker that is up shows when it is down', async () => {
    checkRemovals();
    const { code, err } = await cluster.shoal('node rm third');
    assert.equal(code, 1);
    assert.match(err, /is not down and can't be removed\nRun "shoal swarm leave" on that node/);
    reportNode({ ID: 'third', Status: { State: 'down' } });
    assert.match(await follow(err, 'node ls'), /node3 +Down/);
    await cluster.run('node rm third');
  });

  for (const role of ['worker', 'manager']) {
    it(`by the plan of an upgrade removes a ${role} that is down`, async () => {
      const IsManager = role === 'manager';
      for (const id of IsManager ? ['second', 'third'] : []) {
        await cluster.run(`node promote ${id}`);
        cluster.api.backend.raftMembers.set(id, { leader: false, reachable: id === 'second', address: '' });
      }
      checkRemovals();
      reportNode({ ID: 'third', Status: { State: 'down' } });
      const node: KnownNode = {
        ID: 'third',
        Name: 'node3',
        Version: '0.3.0',
        FeatureLevel: 4,
        IsManager,
        IsLeader: false,
        Vote: 'none',
        IsDown: true,
      };
      const overview = { NodeID: localNodeID, FeatureLevel: 4, Nodes: [node], Busy: '' };
      const target = { Version: '0.4.0', Build: '', Kind: 'deb', Architecture: 'amd64', FeatureLevel: 5 };
      const { Nodes } = planUpgrade(overview, new Map([['third', { is: 'silent', cause: 'it is down' }]]), target);
      for (const command of commandIn(Nodes[0]!.Reason, 'node').split(' && ')) await follow(command);
      assert.equal(cluster.store.get('Node', 'third'), undefined);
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
