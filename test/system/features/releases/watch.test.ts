import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { updatePolicyOf } from '../../../../src/manager/reconcile/policy.js';
import { isUpToDate } from '../../../../src/model/service/background-writes.js';
import { cli } from '../../../helpers/cli.js';
import { type Program, routed, VisitedCluster } from '../../../helpers/deployments/visited-cluster.js';
import { itInFull } from '../../../helpers/seeds.js';
import { tokenClient } from '../../../helpers/token-client.js';

const failsHalf = { errors: () => 0.5 };
const crashes = { exitsAfter_s: 40 };

describe('the watch of a release', () => {
  let cluster: VisitedCluster;
  beforeEach(async () => {
    cluster = await new VisitedCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  async function release(program: Program, settings = routed(), old: Program = {}): Promise<void> {
    await cluster.ship('1', old, settings);
    cluster.visit(old.exitsAfter_s ? 110 : 30);
    await cluster.ship('2', program, settings);
  }
  const runsBadApp = () =>
    cluster.running('app').some(({ Spec }) => cluster.buildOf({ TaskTemplate: Spec }) === 'app2');
  function outcome(): string {
    cluster.visit(400, () => cluster.isDecided);
    return cluster.state;
  }

  it('shows in "service inspect --pretty", and ends after five minutes without outdating what clients have read', async () => {
    const inspect = () => cluster.change('service inspect --pretty shop_web', 0);
    await release({ exitsAfter_s: 320 });
    const { Index } = cluster.stored().Version!;
    cluster.visit(10);
    assert.match(await inspect(), /being watched for failures \(.* minutes left\)/);
    cluster.visit(340);
    assert.deepEqual([cluster.state, isUpToDate(cluster.stored(), Index)], ['2 succeeded', true]);
    assert.doesNotMatch(await inspect(), /watched/);
  });

  it('begins, and a rollback ends, only when no node sends requests to the replaced task', async () => {
    cluster.statusAtStart = () => ({ Addresses: [{}] });
    await release(failsHalf);
    for (const [before, after] of [
      ['2 rolling', '2 watching'],
      ['1 reverting', '1 rolled-back'],
    ]) {
      cluster.appliedRoutesIndex = cluster.store.index;
      cluster.visit(90, () => cluster.state === before);
      cluster.visit(10);
      assert.equal(cluster.state, before);
      cluster.appliedRoutesIndex = Number.POSITIVE_INFINITY;
      cluster.visit(1);
      assert.equal(cluster.state, after);
    }
  });

  itInFull("remembers the old release's error rate through a restart of the only daemon", async () => {
    await release(failsHalf, routed(), failsHalf);
    cluster.visit(8);
    cluster.restartDaemon();
    assert.equal(outcome(), '2 succeeded');
  });

  const config = (text: string) => routed(`update_config: {${text}}`);
  const cases: [string, Parameters<typeof release>, string][] = [
    ['rolls back a site that fails 15 % of its requests', [{ errors: () => 0.15 }], '1 rolled-back'],
    ['rolls back a site that exits with 0', [{ ...crashes, exitState: 'complete' }], '1 rolled-back'],
    ['keeps a site that crashes once', [{ exitsAfter_s: 200 }], '2 succeeded'],
    ['keeps a site whose previous version fails the same requests', [failsHalf, routed(), failsHalf], '2 succeeded'],
    ['rolls back a worker that keeps crashing', [crashes, ''], '1 rolled-back'],
    ['keeps a worker that crashes once', [{ exitsAfter_s: 200 }, ''], '2 succeeded'],
    ['keeps a worker that exits with 0', [{ ...crashes, exitState: 'complete' }, ''], '2 succeeded'],
    ['keeps a worker that crashed as often before', [crashes, '', crashes], '2 succeeded'],
    ['ends with a stated monitoring period', [crashes, config('monitor: 20s')], '2 succeeded'],
    ['counts requests during a stated monitoring period', [failsHalf, config('monitor: 60s')], '1 rolled-back'],
    ['obeys max_failure_ratio', [{ ...crashes, ...failsHalf }, config('max_failure_ratio: 1')], '2 succeeded'],
    ['obeys failure_action: pause', [failsHalf, config('failure_action: pause')], '2 failed'],
  ];
  for (const [title, given, expected] of cases)
    itInFull(title, async () => {
      await release(...given);
      assert.equal(outcome(), expected);
    });

  for (const [requestsPerSecond, expected] of [
    [0.03, '2 succeeded'],
    [0.5, '1 rolled-back'],
  ] as const)
    itInFull(`needs more than a handful of failed requests: ${requestsPerSecond} a second`, async () => {
      cluster.requestsPerSecond = requestsPerSecond;
      await release({ errors: () => 1 });
      assert.equal(outcome(), expected);
    });

  itInFull('stops a slow rollout at its first task, but not for an outage that hits the old tasks too', async () => {
    await release({ errors: (age_s) => (age_s > 100 ? 0.5 : 0) }, routed('replicas: 3, update_config: {delay: 3m}'));
    cluster.visit(10);
    cluster.visitWithoutDatabase(40);
    cluster.visit(45);
    assert.equal(cluster.state, '2 rolling');
    assert.deepEqual([outcome(), cluster.started.filter((build) => build === '2').length], ['1 rolled-back', 1]);
  });

  for (const settings of [routed(), routed('replicas: 3'), routed('update_config: {order: stop-first}')])
    it(`keeps a release through the outage of a database outside the cluster, but not through its own errors: ${settings}`, async () => {
      let errors = 0;
      await release({ errors: () => errors }, settings);
      cluster.visit(20);
      cluster.visitWithoutDatabase(60);
      assert.match((await cluster.shoal('status')).out, /requests failed.*previous version does no better/s);
      cluster.visit(45);
      assert.deepEqual([cluster.state, new Set(cluster.builds())], ['2 watching', new Set('2')]);
      assert.deepEqual(await cluster.history(), ['succeeded', 'succeeded']);
      errors = 0.5;
      assert.equal(outcome(), '1 rolled-back');
    });

  it('lets a routed service restart with start-first after its first deployment', async () => {
    await cluster.ship('1', {}, routed());
    cluster.visit(20);
    assert.equal(cluster.state, '1 watching');
    await cluster.change('service restart -d shop_web', 0);
    assert.equal(updatePolicyOf(cluster.stored()).startFirst, true);
    assert.equal(outcome(), '1 succeeded');
  });

  it('measures the next release against the version that has won a comparison', async () => {
    await release({});
    cluster.visit(20);
    cluster.visitWithoutDatabase(60);
    assert.equal(outcome(), '2 succeeded');
    await cluster.ship('3', failsHalf, routed());
    assert.equal(outcome(), '2 rolled-back');
  });

  it('keeps a release whose previous version gets its first requests after the outage', async () => {
    await release({}, routed(), { isSpared: () => cluster.isDatabaseDown });
    cluster.visit(20);
    cluster.visitWithoutDatabase(35);
    assert.deepEqual([cluster.state, outcome()], ['1 comparing', '2 succeeded']);
  });

  it('gives no task up for a previous version that refuses the migrated schema', async () => {
    let isMigrated = false;
    await release({ errors: (age_s) => Number(age_s > 20 && age_s < 45) }, routed(), { exits: () => isMigrated });
    cluster.visit(10);
    isMigrated = true;
    const tasks = cluster.running().map(({ ID }) => ID);
    assert.equal(outcome(), '2 succeeded');
    assert.deepEqual(
      [cluster.started.filter((one) => one === '1').length > 1, cluster.running().map(({ ID }) => ID)],
      [true, tasks],
    );
  });

  it('puts a worker back whose previous version crashes too', async () => {
    const exits = () => cluster.isDatabaseDown;
    await release({ exits }, '', { exits });
    cluster.visit(20);
    cluster.visitWithoutDatabase(90);
    assert.deepEqual([outcome(), cluster.builds()], ['2 succeeded', ['2']]);
  });

  for (const [when, isDue] of [
    ['watched', () => cluster.state === '2 watching'],
    ['compared', () => cluster.state === '1 comparing'],
  ] as const)
    it(`ends when the owner accepts a release that is being ${when}`, async () => {
      await release(failsHalf);
      cluster.visit(60, isDue);
      await cluster.change('stack accept shop', 0);
      cluster.visit(60);
      assert.deepEqual([cluster.state, cluster.builds()], ['2 succeeded', ['2']]);
      assert.match((await cluster.shoal('stack accept shop')).err, /no release that is watched/);
    });

  it('keeps an accepted worker that goes on crashing', async () => {
    await release({ exitsAfter_s: 12 }, '');
    cluster.visit(90, () => cluster.state === '1 comparing');
    await cluster.change('stack accept shop', 0);
    cluster.visit(30, () => cluster.builds()[0] === '2');
    cluster.end(cluster.running()[0]!);
    cluster.visit(30);
    assert.equal(cluster.state, '2 succeeded');
  });

  const worker = (build: string) => `worker: {image: "${cluster.push(build)}"}`;
  function crashTwice(name: string): void {
    cluster.end(cluster.running(name)[0]!);
    cluster.visit(25);
    cluster.end(cluster.running(name)[0]!);
  }

  for (const [how, onNewSchema] of Object.entries({
    crashes: { exitsAfter_s: 4 },
    'fails requests': { errors: () => 1 },
  }))
    it(`puts back a site that was no suspect if its previous version ${how}`, async () => {
      const old: Program = {};
      await cluster.ship('1', old, routed(), worker('w1'));
      cluster.visit(20);
      await cluster.ship('2', {}, routed(), worker('w2'));
      cluster.visit(10);
      Object.assign(old, onNewSchema);
      crashTwice('worker');
      assert.equal(outcome(), '2 failed');
      cluster.visit(10);
      assert.deepEqual([cluster.builds(), cluster.builds('worker')], [['2'], ['w1']]);
      assert.match((await cluster.history('{{.Outcome}}')).at(-1)!, /shop_web stays, because its previous version/);
    });

  it('finishes a comparison although the owner updates another service meanwhile', async () => {
    const old: Program = {};
    await cluster.ship('1', old, '', worker('w1'));
    cluster.visit(20);
    await cluster.ship('2', {}, '', worker('w2'));
    cluster.visit(10);
    old.exitsAfter_s = 10;
    crashTwice('web');
    cluster.visit(30, () => cluster.state === '1 comparing');
    await cluster.change('service update -d --env-add A=1 shop_worker', 0);
    assert.deepEqual([outcome(), cluster.builds(), cluster.builds('worker')], ['2 succeeded', ['2'], ['w2']]);
  });

  it('does not lead a failed fix back past a version that has run on the data', async () => {
    const withData = 'volumes: ["/srv/data:/data"]';
    await release({}, withData);
    cluster.pass(305);
    for (let crash = 0; crash < 5; crash++) {
      cluster.visit(60, () => cluster.running().length > 0);
      cluster.report({ State: 'failed' }, 'shop_web');
    }
    await cluster.ship('3', {}, withData);
    cluster.visit(30, () => cluster.builds()[0] === '3');
    cluster.report({ State: 'failed', IsDataUnchanged: true }, 'shop_web');
    cluster.pass(40);
    assert.equal(cluster.state, '3 failed');
  });

  it('is accepted only with a token that may deploy the stack', async () => {
    await release({});
    cluster.visit(10);
    for (const [Role, Stack, expected] of [
      ['operate', 'other', '2 watching'],
      ['view', 'shop', '2 watching'],
      ['operate', 'shop', '2 succeeded'],
    ]) {
      const { body } = await cluster.api.call('POST', '/shoal/tokens/create', {
        Name: `${Role}-${Stack}`,
        Role,
        Stack,
      });
      const client = await tokenClient(cluster.api, body.Token);
      const { code } = await cli(client, ['stack', 'accept', 'shop'], client);
      cluster.visit(2);
      assert.deepEqual([cluster.state, code], [expected, Number(expected === '2 watching')]);
    }
  });

  it('begins anew, without a way back, when its stack comes back from the trash', async () => {
    await release({});
    cluster.visit(10);
    const removal = cluster.change('stack rm shop', 3);
    while (await Promise.race([removal.then(() => false), sleep(20, true)])) cluster.pass(1);
    await cluster.change('trash restore shop');
    assert.deepEqual(
      [cluster.builds(), cluster.stored().OpenRelease?.OtherSpec, outcome()],
      [['2'], undefined, '2 succeeded'],
    );
  });

  it('is awaited with --wait-watch', async () => {
    await cluster.ship('1');
    cluster.visit(30);
    await cluster.ship('2', crashes);
    const line = `stack deploy -c ${cluster.api.folder}/compose.yml --wait-watch shop`;
    const { code, err } = await cluster.wait(line, () => cluster.visit(2));
    assert.deepEqual([code, /was rolled back: shop_web\.1/.test(err)], [1, true], err);
  });

  itInFull('does not blame a change that replaced no task', async () => {
    await cluster.ship('1', { exitsAfter_s: 320 });
    cluster.visit(310);
    await cluster.change('service update -d --label-add a=b shop_web', 0);
    for (let count = 0; count < 3; count++) {
      cluster.visit(30);
      cluster.end(cluster.running()[0]!);
    }
    assert.equal(outcome(), '1 succeeded');
  });

  it('continues after changes of labels and replicas, which its rollback keeps', async () => {
    await release(crashes);
    for (const flags of ['--label-add a=1', '--replicas 2', '--label-add b=2']) {
      cluster.visit(8);
      await cluster.change(`service update -d ${flags} shop_web`, 0);
    }
    assert.equal(cluster.buildOf(cluster.stored().PreviousSpec), '2');
    assert.equal(outcome(), '1 rolled-back');
    const { Labels, Mode } = cluster.stored().Spec!;
    assert.deepEqual([Labels.a, Labels.b, Mode!.Replicated!.Replicas], ['1', '2', 2]);
  });

  for (const [title, before, web, expected, more = ''] of [
    ['keeps a server that the failing routed service does not depend on', 0, '1', ['1', 'app2'], 'depends_on: [db], '],
    ['rolls back a server behind the routed service when requests begin to fail', 0, '1', ['1', 'app1']],
    ['keeps a server behind a routed service that failed as often before', 0.5, '1', ['1', 'app2']],
    ['rolls back both servers of one release if the requests to the first fail', 0, '2', ['1', 'app1']],
  ] as const)
    itInFull(title, async () => {
      const backend = (build: string) => `app: {image: "${cluster.push(build)}"}`;
      await cluster.ship('1', { errors: () => before }, more + routed(), backend('app1'));
      cluster.visit(30);
      cluster.report({ State: 'running', Listening: { Ports: [8000] } }, 'shop_app');
      await cluster.ship(web, { errors: () => (runsBadApp() ? 0.5 : before) }, more + routed(), backend('app2'));
      cluster.visit(70);
      assert.deepEqual(
        ['web', 'app'].map((name) => cluster.buildOf(cluster.stored(name).Spec)),
        expected,
      );
    });

  for (const [title, port, expected] of [
    ['fails the release of a server with data behind the routed service when requests begin to fail', 8000, 'failed'],
    ['does not blame the release of a database for requests that fail while it loads its data', 5432, 'watching'],
  ] as const)
    itInFull(title, async () => {
      for (const [build, program] of [
        ['app1', {}],
        ['app2', failsHalf],
      ] as const) {
        await cluster.ship(
          '1',
          program,
          routed(),
          `app: {image: "${cluster.push(build)}", volumes: ["/srv/app:/data"]}`,
        );
        cluster.visit(5);
        cluster.report({ State: 'running', Listening: { Ports: [port] } }, 'shop_app');
        cluster.visit(150);
      }
      assert.equal(cluster.releaseOf('app')!.Phase, expected);
    });

  itInFull('blames the later release of a server behind the routed service, and not its own', async () => {
    for (const [web, app, program] of [
      ['1', 'app1', {}],
      ['2', 'app1', {}],
      ['2', 'app2', { errors: () => Number(runsBadApp()) }],
    ] as const) {
      await cluster.ship(web, program, routed(), `app: {image: "${cluster.push(app)}"}`);
      cluster.visit(5);
      cluster.report({ State: 'running', Listening: { Ports: [8000] } }, 'shop_app');
      cluster.visit(45);
    }
    assert.deepEqual([cluster.state, runsBadApp()], ['2 watching', false]);
  });

  itInFull('blames only the later of two releases of servers behind the routed service', async () => {
    for (const [store, app, program] of [
      ['store1', 'app1', {}],
      ['store2', 'app1', {}],
      ['store2', 'app2', { errors: () => Number(runsBadApp()) }],
    ] as const) {
      const servers = `app: {image: "${cluster.push(app)}"}, store: {image: "${cluster.push(store)}"}`;
      await cluster.ship('1', program, routed(), servers);
      cluster.visit(5);
      for (const name of ['shop_app', 'shop_store'])
        cluster.report({ State: 'running', Listening: { Ports: [8000] } }, name);
      cluster.visit(45);
    }
    assert.deepEqual([cluster.releaseOf('store')!.Phase, runsBadApp()], ['watching', false]);
  });

  itInFull('notices a crash without a task history', async () => {
    await cluster.change('swarm update --task-history-limit 0', 0);
    await release(crashes);
    assert.equal(outcome(), '1 rolled-back');
  });

  itInFull(
    'keeps a release through the outage of a database outside the stack, but not through its own errors',
    async () => {
      await cluster.change(`service create -d --name pg -p 5432:5432 --mount src=pg,dst=/pg ${cluster.push('pg')}`, 5);
      await release({ errors: (age_s) => (age_s > 160 ? 0.5 : 0) });
      cluster.visit(20);
      await cluster.change('service scale -d pg=0', 0);
      cluster.visitWithoutDatabase(60);
      assert.equal(cluster.state, '2 watching');
      await cluster.change(`service update -d --replicas 1 --image ${cluster.push('bad')} pg`, 0);
      assert.equal(outcome(), '1 rolled-back');
    },
  );
});
