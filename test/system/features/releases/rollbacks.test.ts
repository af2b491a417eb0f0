import assert from 'node:assert/strict';
import { toJSON } from '../../../../src/model/encoding/message-json.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { app } from '../../../helpers/image-updates/following-cluster.js';

const routed = (more = '') => `deploy: {labels: {shoal.http.host: shop.test, shoal.http.port: "80"}, ${more}}`;
const withData = `volumes: ["/srv/data:/data"], ${routed()}`;

describe('a release of a stack', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const stored = (name = 'web') => cluster.store.byName('Service', `shop_${name}`)!;
  const state = (name = 'web') => `${cluster.buildOf(stored(name).Spec)} ${stored(name).UpdateStatus?.State}`;
  const running = () =>
    [...cluster.store.tasksOfService(stored().ID)].flatMap(({ ID, Status }) => (Status?.State === 'running' ? ID : []));
  const status = async () => (await cluster.shoal('status')).out;
  async function plan(settings: string): Promise<string> {
    await cluster.deploy('1', settings);
    cluster.push('2');
    return cluster.change(`${cluster.deployment(`services: {web: {image: "${app}:2", ${settings}}}`)} --dry-run`, 0);
  }

  for (const settings of [routed(), routed('update_config: {parallelism: 2}')]) {
    it(`that crashes leaves the old task running, also under a new leader: ${settings}`, async () => {
      await cluster.deploy('1', settings);
      const old = running();
      await cluster.deploy('bad', settings, 0);
      cluster.changeLeader();
      cluster.pass(30);
      assert.deepEqual([state(), running()], ['1 rollback_completed', old]);
    });
  }

  const plans: [string, RegExp][] = [
    [routed(), /start-first, because it has an HTTP route and no writable data\n *on failure: rollback\n/],
    ['', /stop-first, because it has no HTTP route\n *on failure: rollback\n/],
    [withData, /stop-first, because it writes data to \/data\n.*pause if the new version has changed/],
    [
      routed('update_config: {order: stop-first, failure_action: pause}'),
      /stop-first, because update_config.*\n.*pause/,
    ],
    [`mac_address: "02:00:00:00:00:01", ${routed()}`, /stop-first, because two tasks cannot share its mac-address/],
  ];
  for (const [settings, expected] of plans)
    it(`has a plan that says how it replaces tasks: ${settings}`, async () =>
      assert.match(await plan(settings), expected));

  it('is paused if the file says so', async () => {
    await cluster.deploy('1');
    await cluster.deploy('bad', 'deploy: {update_config: {failure_action: pause}}');
    assert.equal(state(), 'bad paused');
  });

  it('is rolled back after "shoal service update", and paused after an update by another client', async () => {
    await cluster.deploy('1', routed());
    await cluster.change(`service update -d --image ${cluster.push('bad')} shop_web`);
    assert.equal(state(), '1 rollback_completed');
    const { Spec, Version } = structuredClone(stored());
    Spec!.TaskTemplate!.ContainerSpec!.Image = cluster.push('bad');
    await cluster.api.call('POST', `/services/shop_web/update?version=${Version!.Index}`, toJSON('ServiceSpec', Spec!));
    cluster.pass(30);
    const builds = running().map((id) => cluster.buildOf({ TaskTemplate: cluster.store.get('Task', id)!.Spec }));
    assert.deepEqual([state(), builds], ['bad paused', ['1']]);
  });

  for (const [config, flags, expected] of [
    ['update_config: {delay: 1s}', '--update-parallelism 2', ['rollback', 'start-first', '1 rollback_completed']],
    ['', '--update-delay 1s', ['rollback', 'start-first', '1 rollback_completed']],
    ['update_config: {delay: 1s}', '--update-failure-action pause', ['pause', 'start-first', 'bad paused']],
  ] as const) {
    it(`keeps and shows the defaults of the update settings that nobody has set: ${config} ${flags}`, async () => {
      await cluster.deploy('1', routed(config));
      const old = running();
      await cluster.change(`service update -d ${flags} shop_web`, 0);
      const shown = /On failure:\s*(\S+).*?Update order:\s*(\S+)/s.exec(
        await cluster.change('service inspect --pretty shop_web', 0),
      )!;
      await cluster.change(`service update -d --image ${cluster.push('bad')} shop_web`, 10);
      assert.deepEqual([...shown.slice(1), state(), running()], [...expected, old]);
    });
  }

  it("stores a setting that only spells out Docker's default, and its removal", async () => {
    for (const order of ['', 'stop-first', '']) {
      await cluster.deploy('1', routed(`update_config: {delay: 1s, ${order && `order: ${order}`}}`), 1);
      assert.equal(stored().Spec!.UpdateConfig!.Order, order);
    }
  });

  it('is not rolled back to a first version that never worked', async () => {
    await cluster.deploy('bad1');
    await cluster.deploy('bad2');
    assert.equal(state(), 'bad2 paused');
  });

  for (const misfit of ['resources: {reservations: {memory: 512G}}', 'placement: {constraints: [node.labels.a==b]}']) {
    it(`that fits no node is rolled back, also if it is scaled meanwhile: ${misfit}`, async () => {
      await cluster.deploy('1', routed());
      const [old] = running();
      await cluster.deploy('2', routed(misfit), 5);
      await cluster.change('service scale -d shop_web=2', 60);
      assert.deepEqual([state(), running().length, running().includes(old!)], ['1 rollback_completed', 2, true]);
      assert.match(await status(), /rolled back due to a task that no node can run: no suitable node/);
    });
  }

  it('takes all services and scheduled jobs that it has changed back with it', async () => {
    const deploy = (tag: string, other: string, web = '') => {
      const [image, own] = [tag, other].map((one) => `image: "${cluster.push(one)}"`);
      const nightly = `nightly: {${image}, deploy: {labels: {shoal.schedule: "0 3 * * *"}}}`;
      const services = `web: {${image}, ${web}}, worker: {${image}}, ${nightly}, cache: {${own}}`;
      return cluster.change(`${cluster.deployment(`services: {${services}}`)} -d`, 60);
    };
    await deploy('1', 'cache1');
    await deploy('2', 'cache2', 'mem_reservation: 512G');
    const builds = ['web', 'worker', 'nightly', 'cache'].map((name) => cluster.buildOf(stored(name).Spec));
    assert.deepEqual(builds, ['1', '1', '1', 'cache1']);
    assert.equal([...cluster.store.tasksOfService(stored('nightly').ID)].length, 0);
    assert.match(stored('worker').Release!.Message, /the failure of shop_web in the same release/);
    assert.deepEqual((await status()).match(/^warning: .*/gm), ['warning: The update of shop_web was rolled back']);
  });

  it('is rolled back only once the replica that it has failed in runs again, which waits for no restart delay', async () => {
    const settings = 'deploy: {replicas: 2, restart_policy: {delay: 9m}}';
    await cluster.deploy('1', settings);
    await cluster.change(
      `${cluster.deployment(`services: {web: {image: "${cluster.push('bad')}", ${settings}}}`)} -d`,
      0,
    );
    while (cluster.store.get('Release', stored('web').Release!.DeploymentID)?.Phase !== 'rolled-back')
      cluster.pass(0.1);
    const states = [...cluster.store.tasksOfService(stored('web').ID)].map(({ Status }) => Status!.State);
    assert.equal(states.filter((state) => state === 'running').length, 2);
  });

  it('that was paused still has to prove itself when scaling resumes it', async () => {
    for (const tag of ['1', 'bad']) await cluster.deploy(tag, routed('update_config: {failure_action: pause}'));
    await cluster.change('service scale -d shop_web=2', 60);
    assert.deepEqual(
      [await cluster.history(), cluster.buildOf(stored().PreviousSpec), running().length],
      [['succeeded', 'failed'], '1', 1],
    );
  });

  for (const [what, report, expected] of [
    ['rolled back if its node finds the data unchanged', { IsDataUnchanged: true }, '1 rollback_completed'],
    ['paused if its node says nothing about the data, like one of 0.4.0', {}, '2 paused'],
  ] as const)
    it(`that exits at once is ${what}`, async () => {
      await cluster.deploy('1', withData);
      await cluster.deploy('2', withData, 1);
      cluster.report({ State: 'failed', ...report });
      cluster.pass(30);
      assert.equal(state(), expected);
    });

  it('with data is rolled back if its image cannot be pulled', async () => {
    await cluster.deploy('1', withData);
    cluster.isUnavailable = (image) => image.includes(':2@');
    await cluster.deploy('2', withData);
    assert.equal(state(), '1 rollback_completed');
  });

  it('that has served on its data is left to the owner, also after a failed fix', async () => {
    await cluster.deploy('1', withData);
    await cluster.deploy('2', withData, 1);
    cluster.report({ State: 'failed', Listening: { Ports: [80] } });
    cluster.pass(10);
    assert.equal(state(), '2 paused');
    await cluster.deploy('bad', withData);
    assert.equal(state(), 'bad paused');
    assert.match(await status(), /may have migrated the data in \/data/);
    await cluster.change(`${/shoal (service rollback.*)/.exec(await status())![1]} -d`);
    assert.equal(state(), '1 rollback_completed');
  });
});
