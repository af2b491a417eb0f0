import assert from 'node:assert/strict';
import { containerName } from '../../../../src/model/task/task-names.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

const afterJob = 'depends_on: {migrate: {condition: service_completed_successfully}}';

describe('the migration job of a release', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const image = (tag: string) => `image: "${cluster.push(tag)}"`;
  const file = (job: string, web: string, ofJob = '', ofWeb = afterJob) =>
    cluster.deployment(`services: {migrate: {${image(job)}, ${ofJob}}, web: {${image(web)}, ${ofWeb}}}`);
  const tasksOf = (name: string) => [
    ...cluster.store.tasksOfService(cluster.store.byName('Service', `shop_${name}`)!.ID),
  ];
  const running = (name = 'web') => tasksOf(name).filter(({ Status }) => Status?.State === 'running');
  const serving = () =>
    running()
      .map(({ Spec }) => cluster.buildOf({ TaskTemplate: Spec }))
      .join();
  const runsOf = (build: string) => cluster.started.filter((one) => one === build).length;
  const release = (tag: string, seconds = 15) => cluster.change(`${file(`job${tag}`, tag)} -d`, seconds);

  it('runs once if it fails, and once more with the next deployment', async () => {
    await release('1');
    const old = running();
    for (const runs of [1, 2]) {
      const text = await cluster.exits(1, file('bad', '2'));
      assert.match(text, /Stack shop was rolled back: shop_migrate: .*\n.*1 task of the previous version/);
      assert.equal(text.match(/a job runs once/g)!.length, 1, text);
      cluster.pass(30);
      assert.deepEqual([runsOf('bad'), running()], [runs, old]);
    }
    await cluster.exits(0, file('job3', '3'));
  });

  for (const [job, settings] of [
    ['bad', ''],
    ['bad', 'restart: on-failure'],
    ['huge', 'mem_reservation: 512G'],
  ] as const) {
    it(`that cannot complete does not keep the old release from getting new tasks: ${settings}`, async () => {
      await release('1');
      await cluster.change(`${file(job, '2', settings)} -d`, 45);
      cluster.changeLeader();
      cluster.report({ State: 'failed' });
      cluster.pass(10);
      await cluster.change(`node update --availability drain ${running()[0]!.NodeID}`, 5);
      await cluster.change('service scale -d shop_web=2', 5);
      await cluster.exits(0, 'service restart shop_web');
      assert.equal(serving(), '1,1');
    });
  }

  const onDatabaseNode = 'deploy: {placement: {constraints: [node.labels.role==db]}}';
  const hasMigrated = (build: string) =>
    tasksOf('migrate').some(({ Spec, NodeID }) => NodeID && cluster.buildOf({ TaskTemplate: Spec }) === build);

  for (const kind of ['existing', 'new']) {
    it(`that no node can run does not migrate after the rollback, but with the next deployment: ${kind} job`, async () => {
      const first = kind === 'new' ? cluster.deployment(`services: {web: {${image('1')}}}`) : file('job1', '1');
      await cluster.change(`${first} -d`, 15);
      const second = () => {
        const services = [
          `migrate: {${image('job2')}, ${onDatabaseNode}}`,
          `web: {${image('2')}, ${afterJob}}`,
          `worker: {${image('worker')}, ${afterJob}}`,
        ];
        return cluster.deployment(`services: {${services}}`);
      };
      const state = () => [serving(), hasMigrated('job2'), running('worker').length];
      assert.match(
        await cluster.exits(1, second()),
        /No node can run shop_migrate: .* shop_worker has no earlier version/,
      );
      await cluster.change('node update --label-add role=db node1', 30);
      assert.deepEqual(state(), ['1', false, 0]);
      assert.match((await cluster.shoal('status')).out, /No node can run shop_migrate.*deploy the stack again/s);
      await cluster.exits(0, second());
      assert.deepEqual(state(), ['2', true, 1]);
    });
  }

  it('that no node can run does not migrate after the failure of another job', async () => {
    await release('1');
    const dependencies = ['migrate', 'other'].map((name) => `${name}: {condition: service_completed_successfully}`);
    const services = [
      `migrate: {${image('job2')}, ${onDatabaseNode}}`,
      `other: {${image('bad')}}`,
      `web: {${image('2')}, depends_on: {${dependencies}}}`,
    ];
    const text = await cluster.exits(1, cluster.deployment(`services: {${services}}`));
    assert.match(text, /was rolled back: shop_other: /);
    await cluster.change('node update --label-add role=db node1', 30);
    assert.deepEqual([serving(), hasMigrated('job2')], ['1', false]);
  });

  it('that has never run is not skipped as outdated after a rollback to its failed deployment', async () => {
    await release('1');
    await cluster.exits(1, file('job2', '2', onDatabaseNode));
    await cluster.change('node update --label-add role=db node1');
    await cluster.exits(0, 'stack rollback shop');
    await cluster.exits(0, 'stack rollback --to 2 shop');
    await cluster.exits(0, file('job2', '2', onDatabaseNode, `${afterJob}, environment: [A=1]`));
    assert.equal(hasMigrated('job2'), true);
  });

  it('shows its log, and takes back a service of its build that does not depend on it', async () => {
    const both = (tag: string) => file(tag, tag, 'deploy: {mode: replicated-job}', '');
    await cluster.change(`${both('1')} -d`);
    cluster.keepsRunning = true;
    const { code, err } = await cluster.wait(both('2'), () => {
      if (serving() === '2') cluster.report({ State: 'failed', Output: { Log: ['no such column'] } }, 'shop_migrate');
    });
    assert.deepEqual([code, serving()], [1, '1']);
    assert.match(err, /no such column/);
  });

  const loseNodeOf = (name: string) => {
    const Node = { ID: running(name)[0]!.NodeID, Status: { State: 'down' as const } };
    cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node }], Origin: 'dispatcher' });
  };

  for (const [deploy, State, old, last] of [
    ['{}', 'complete', '1', '2'],
    ['{replicas: 2, update_config: {order: start-first}}', 'complete', '1,1', '2,2'],
    ['{mode: global}', 'failed', '1,1,1', '1,1,1'],
  ] as const) {
    it(`does not keep crashed tasks of the old release from restarting while it runs: ${deploy}`, async () => {
      for (const tag of ['1', '2']) {
        await cluster.change(`${file(`job${tag}`, tag, '', `${afterJob}, deploy: ${deploy}`)} -d`, 10);
        cluster.keepsRunning = true;
      }
      for (let crashes = 0; crashes < 2; crashes++) {
        cluster.report({ State: 'failed' }, 'shop_web');
        cluster.pass(10);
        assert.equal(serving(), old);
      }
      cluster.report({ State }, 'shop_migrate');
      cluster.pass(30);
      assert.equal(serving(), last);
      assert.equal((await cluster.history()).at(-1), State === 'failed' ? 'failed' : 'succeeded');
    });
  }

  it('that completes during such a restart still makes the release listen on the old ports', async () => {
    await release('1');
    cluster.keepsRunning = true;
    await release('2', 2);
    cluster.report({ State: 'failed', Listening: { Ports: [80] } }, 'shop_web');
    cluster.pass(1);
    cluster.report({ State: 'complete' }, 'shop_migrate');
    cluster.pass(3);
    assert.deepEqual([serving(), running()[0]!.Readiness?.ExpectedPorts], ['2', [80]]);
  });

  it('does not keep the old release from leaving a lost node while it runs', async () => {
    await release('1');
    cluster.keepsRunning = true;
    const lost = running()[0]!.NodeID;
    await cluster.change(`${file('job2', '2', `deploy: {placement: {constraints: [node.id!=${lost}]}}`)} -d`, 5);
    loseNodeOf('web');
    cluster.pass(10);
    assert.deepEqual([running().filter(({ NodeID }) => NodeID !== lost).length, runsOf('1')], [1, 2]);
  });

  /** Replaces the tasks of `vpn` while the second release of its sidecar `web` waits for the job. Returns what served before. */
  const crashVpn = async (settings: string) => {
    for (const tag of ['1', '2']) {
      const web = `web: {${image(tag)}, ${afterJob}, network_mode: "service:vpn", ${settings}}`;
      const services = `migrate: {${image(`job${tag}`)}}, vpn: {image: vpn, deploy: {mode: global}}, ${web}`;
      await cluster.change(`${cluster.deployment(`services: {${services}}`)} -d`, 10);
      cluster.keepsRunning = true;
    }
    const old = serving();
    cluster.report({ State: 'failed' }, 'shop_vpn');
    return old;
  };

  for (const settings of ['restart: always', 'restart: "no"', 'deploy: {mode: global}']) {
    it(`does not keep the old release from following the task whose network it shares: ${settings}`, async () => {
      const old = await crashVpn(settings);
      cluster.pass(15);
      const networks = running('vpn').map(containerName);
      const joined = running().filter(({ NamespaceContainer }) => networks.includes(NamespaceContainer));
      assert.deepEqual([serving(), joined], [old, running()]);
      cluster.report({ State: 'complete' }, 'shop_migrate');
      cluster.pass(30);
      assert.deepEqual([serving(), (await cluster.history()).at(-1)], [old.replaceAll('1', '2'), 'succeeded']);
    });

    it(`that completes while the old release waits for that task does not complete the update: ${settings}`, async () => {
      await crashVpn(settings);
      cluster.pass(1);
      cluster.report({ State: 'complete' }, 'shop_migrate');
      cluster.pass(1);
      const state = () => cluster.store.byName('Service', 'shop_web')!.UpdateStatus?.State;
      assert.deepEqual([serving(), state()], ['', 'updating']);
      cluster.pass(30);
      assert.deepEqual([[...new Set(serving().split(','))], state()], [['2'], 'completed']);
    });
  }

  it('of another stack does not show its error in the cause of the rollback', async () => {
    await cluster.deploy('1', '', 10);
    const job = cluster.deployment(`services: {migrate: {${image('bad')}, deploy: {mode: replicated-job}}}`);
    await cluster.change(`${job.replace(/shop$/, 'other')} -d`, 5);
    await cluster.deploy('2', 'deploy: {labels: {shoal.depends-on: "other_migrate:completed"}}', 10);
    assert.equal(cluster.store.byName('Service', 'shop_web')!.Release!.Message, 'the failure of job other_migrate');
  });

  const oldFile = (value: number) =>
    file('job1', '1', `environment: [A=${value > 1}]`, `${afterJob}, environment: [A=${value}]`);

  for (const [kind, job, web] of [
    ['a manual rollback', 'job2', '2'],
    ['an automatic rollback', 'job2', 'bad'],
    ['a failed migration', 'bad', '2'],
  ] as const) {
    it(`of the old version is not run again by other changes after ${kind}`, async () => {
      await cluster.change(`${oldFile(0)} -d`, 10);
      await cluster.change(`${file(job, web)} -d`, 15);
      if (serving() === '2') await cluster.change('stack rollback -d shop', 10);
      for (const value of [1, 2])
        assert.match(await cluster.exits(0, oldFile(value)), /Skipping job shop_migrate: .*a newer one/);
      assert.deepEqual([runsOf('job1'), running()[0]!.Spec!.ContainerSpec!.Env], [1, ['A=2']]);
      await cluster.change(`${file(job, web)} -d`, 1);
      assert.equal(runsOf(job), 2);
    });
  }

  it('of the old version runs if it mounts a host directory, which may have new migrations', async () => {
    for (const tag of ['1', '2', '1'])
      await cluster.change(`${file(`job${tag}`, tag, 'volumes: ["/opt/sql:/sql"]')} -d`, 10);
    assert.equal(runsOf('job1'), 2);
  });

  it('of the old version runs on request, and again with each change once that has worked', async () => {
    await release('1');
    await release('2');
    cluster.keepsRunning = true;
    for (const [State, runs] of [
      ['failed', 2],
      ['complete', 4],
    ] as const) {
      await cluster.change(`${oldFile(0)} -d --run-jobs`, 2);
      cluster.report({ State }, 'shop_migrate');
      cluster.pass(10);
      await cluster.change(`${oldFile(1)} -d`, 10);
      assert.equal(runsOf('job1'), runs);
    }
    await release('2', 2);
    assert.equal(runsOf('job2'), 2);
  });

  it('does not run beside itself when its node is lost', async () => {
    await release('1');
    cluster.keepsRunning = true;
    await release('2');
    loseNodeOf('migrate');
    cluster.pass(120);
    assert.deepEqual([runsOf('job2'), serving()], [1, '1']);
  });

  for (const [Ports, seconds] of [
    [[5432], 3],
    [[], 30],
  ] as const) {
    it(`waits until a new database listens, but not for ever: ports [${Ports}]`, async () => {
      const db = `db: {${image('db')}}`;
      await cluster.change(`${cluster.deployment(`services: {${db}}`)} -d`, 1);
      cluster.report({ State: 'running', Listening: { Ports: [] } });
      const job = `migrate: {${image('job')}, depends_on: [db], deploy: {mode: replicated-job}}`;
      await cluster.change(`${cluster.deployment(`services: {${db}, ${job}}`)} -d`, 10);
      assert.equal(tasksOf('migrate')[0]!.Status!.Err, 'waits for shop_db to start');
      cluster.report({ State: 'running', Listening: { Ports } });
      cluster.pass(seconds);
      assert.equal(tasksOf('migrate')[0]!.Status!.State, 'complete');
    });
  }

  it('is run by a rollback only with the command that the rollback prints', async () => {
    await release('1');
    await release('2');
    assert.match(await cluster.change('stack rollback --dry-run shop'), /is a job, and does not run/);
    const text = await cluster.exits(0, 'stack rollback shop');
    await cluster.exits(0, file('job1', '1'));
    assert.deepEqual([runsOf('job1'), serving()], [1, '1']);
    await cluster.followAdvice(text);
    assert.equal(runsOf('job1'), 2);
  });

  it('is awaited by a rollback with --run-jobs, and while it runs by every later release', async () => {
    await release('1');
    await release('2');
    cluster.keepsRunning = true;
    await cluster.change('stack rollback -d --run-jobs shop');
    assert.equal(serving(), '2');
    await cluster.change('stack rollback -d --to 1 shop');
    assert.deepEqual([serving(), running('migrate').length], ['2', 1]);
    assert.match((await cluster.shoal('stack ps --no-trunc shop')).out, /waits for the job shop_migrate of an earlier/);
    cluster.report({ State: 'complete' }, 'shop_migrate');
    cluster.pass(10);
    assert.equal(serving(), '1');
    await release('2');
    assert.deepEqual([serving(), runsOf('job2')], ['1', 2]);
  });

  it('that hangs is ended as the next release advises, and no version starts without its migration', async () => {
    await release('1');
    cluster.keepsRunning = true;
    for (const tag of ['2', '3']) await release(tag);
    const advice = /run "shoal (.*?)" and deploy again/.exec(
      (await cluster.shoal('stack ps --no-trunc shop')).out,
    )![1]!;
    await cluster.change(advice);
    assert.equal(serving(), '1');
    assert.match((await cluster.history('{{.Outcome}}')).at(-1)!, /^failed .*shop_migrate was removed/);
    cluster.keepsRunning = false;
    await release('3');
    assert.deepEqual([serving(), hasMigrated('job3')], ['3', true]);
  });

  it('leaves no warning about a service with data that the owner has rolled back', async () => {
    const withData = `${afterJob}, volumes: ["/srv/data:/data"]`;
    await cluster.change(`${file('job1', '1', '', withData)} -d`, 15);
    await cluster.change(`${file('job2', '2', '', withData)} -d`, 0);
    while (serving() !== '2') cluster.pass(0.1);
    cluster.report({ State: 'failed', IsDataUnchanged: false }, 'shop_web');
    cluster.pass(10);
    assert.match((await cluster.shoal('status')).out, /may have migrated the data/);
    await cluster.change('service rollback -d shop_web');
    assert.doesNotMatch((await cluster.shoal('status')).out, /warning|error/);
  });

  it('that has failed holds up no rollback of a service or of the stack', async () => {
    await release('1');
    await release('2');
    await cluster.change(`${file('bad', '2', 'restart: on-failure')} -d`);
    await cluster.exits(0, 'service rollback shop_web');
    assert.equal(serving(), '1');
    await cluster.change('stack rollback -d shop');
    assert.deepEqual(
      [serving(), runsOf('job2'), (await cluster.history()).sort()],
      ['2', 1, ['failed', 'succeeded', 'succeeded', 'succeeded']],
    );
    assert.doesNotMatch((await cluster.shoal('status')).out, /migrate/);
  });

  it('that has failed does not hold up the restart of an unchanged service', async () => {
    await release('1');
    await cluster.exits(1, file('bad', '1'));
    await cluster.change('service restart -d shop_web');
    assert.equal(cluster.store.byName('Service', 'shop_web')!.UpdateStatus!.State, 'completed');
  });

  it('is not run by the start of a stack that was stopped after a rollback', async () => {
    await release('1');
    cluster.keepsRunning = true;
    await release('2');
    for (const command of ['rollback', 'stop', 'start']) await cluster.exits(0, `stack ${command} shop`);
    assert.deepEqual([runsOf('job1'), serving()], [1, '1']);
  });
});
