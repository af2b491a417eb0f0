import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { app } from '../../../helpers/image-updates/following-cluster.js';

describe('the outcome of a deployment', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  it('is pending until tasks without evidence have run for two seconds, also under a new leader', async () => {
    await cluster.deploy('good', '', 1);
    assert.deepEqual(await cluster.history(), ['pending']);
    cluster.changeLeader();
    cluster.pass(5);
    assert.deepEqual(await cluster.history(), ['succeeded']);
  });

  for (const action of ['pause', 'rollback', 'continue']) {
    it(`is failed, with the cause, if the failure action is ${action}`, async () => {
      const settings = `deploy: {update_config: {failure_action: ${action}}}`;
      await cluster.deploy('good', settings);
      await cluster.deploy('bad', settings, 0);
      cluster.changeLeader();
      cluster.pass(60);
      assert.match((await cluster.history('{{.Outcome}}')).join(), /^succeeded,failed \(.*shop_web\.1 /);
      assert.doesNotMatch((await cluster.shoal('stack history shop')).err, /To undo/);
      await cluster.deploy('fixed', settings, 1);
      assert.deepEqual(await cluster.history(), ['succeeded', 'failed', 'pending']);
      cluster.pass(30);
      assert.deepEqual(await cluster.history(), ['succeeded', 'failed', 'succeeded']);
    });
  }

  it('is failed while its task does not listen where a route leads', async () => {
    await cluster.deploy('slow', 'deploy: {labels: {shoal.http.host: shop.test, shoal.http.port: "80"}}', 2);
    const outcomeWith = async (Listening: object) => {
      cluster.report({ State: 'running', Listening });
      cluster.pass(20);
      return (await cluster.history('{{.Outcome}}')).join();
    };
    const closed = { Closed: [80], Sockets: ['0.0.0.0:3000'] };
    assert.equal(await outcomeWith(closed), 'pending');
    cluster.pass(300);
    assert.match(await outcomeWith({ ...closed, WaitedMilliseconds: 300_000 }), /^failed .*listens on 0.0.0.0:3000/);
    assert.equal(await outcomeWith({ Ports: [80] }), 'succeeded');
  });

  it('does not depend on the port at which a broken release listened instead', async () => {
    await cluster.deploy('1');
    cluster.report({ State: 'running', Listening: { Ports: [80] } });
    await cluster.deploy('2', '', 2);
    cluster.report({ State: 'running', Listening: { Ports: [4000], Awaited: [80], Closed: [80] } });
    await cluster.deploy('3', '', 2);
    const task = [...cluster.store.list('Task')].find(({ DesiredState }) => DesiredState === 'running');
    assert.deepEqual(task?.Readiness?.ExpectedPorts, [80]);
  });

  it('is failed if it only leads a route to a closed port, and is rolled back for that', async () => {
    const routedTo = (port: number) =>
      `deploy: {update_config: {failure_action: rollback}, labels: {shoal.http.host: shop.test, shoal.http.port: "${port}"}}`;
    const image = cluster.push('1');
    const deploy = (port: number, seconds: number) =>
      cluster.change(`${cluster.deployment(`services: {web: {image: "${image}", ${routedTo(port)}}}`)} -d`, seconds);
    await deploy(80, 30);
    await deploy(81, 2);
    const Listening = { Ports: [80], Closed: [81], Sockets: ['0.0.0.0:80'], WaitedMilliseconds: 60_000 };
    cluster.report({ State: 'running', Listening });
    cluster.pass(20);
    assert.deepEqual(await cluster.history(), ['succeeded', 'failed']);
    assert.equal(cluster.store.byName('Service', 'shop_web')?.Spec?.Labels['shoal.http.port'], '80');
  });

  for (const [what, ports, Listening, state] of [
    ['a task that is still starting', '[]', { Closed: [3000], Sockets: ['127.0.0.1:9010'] }, undefined],
    [
      'a release whose published port stays closed',
      '["8080:80"]',
      { Ports: [3000], Awaited: [80], Closed: [80] },
      'paused',
    ],
  ] as const) {
    it(`${state ? 'pauses' : 'does not pause'} when the route is corrected for ${what}`, async () => {
      const settings = `ports: ${ports}, deploy: {update_config: {failure_action: pause}, labels: {shoal.http.host: shop.test, shoal.http.port: "80"}}`;
      await cluster.deploy('1', settings);
      cluster.report({ State: 'running', Listening: { Ports: [80] } });
      await cluster.deploy('2', settings);
      await cluster.change('service update -d --http-port 3000 shop_web', 2);
      cluster.report({ State: 'running', Listening: { ...Listening, WaitedMilliseconds: 300_000 } });
      cluster.pass(5);
      assert.equal(cluster.store.byName('Service', 'shop_web')?.UpdateStatus?.State, state);
    });
  }

  it('agrees with the list of routes while no task runs', async () => {
    await cluster.deploy(
      'bad',
      'deploy: {labels: {shoal.http.host: shop.test, shoal.http.port: "80", shoal.http.plain: serve}}',
    );
    assert.deepEqual(await cluster.history(), ['failed']);
    assert.match((await cluster.shoal('route ls')).out, /Failing +no task runs/);
  });

  it('is succeeded if its tasks listen on another internal port than those before', async () => {
    await cluster.deploy('1');
    cluster.report({ State: 'running', Listening: { Ports: [80] } });
    await cluster.deploy('2', '', 2);
    cluster.report({ State: 'running', Listening: { Ports: [8080] } });
    cluster.pass(20);
    assert.deepEqual(await cluster.history(), ['succeeded', 'succeeded']);
  });

  it('is failed if a job fails', async () => {
    await cluster.deploy('bad', 'restart: "no", deploy: {mode: replicated-job}');
    assert.match((await cluster.history('{{.Outcome}}')).join(), /^failed .*is not restarted/);
  });

  it('does not depend on a service that it left unchanged', async () => {
    const web = `web: {image: "${cluster.push('bad')}"}`;
    for (const tag of ['1', '2'])
      await cluster.change(`${cluster.deployment(`services: {${web}, db: {image: "db:${tag}"}}`)} -d`);
    assert.deepEqual(await cluster.history(), ['failed', 'succeeded']);
  });

  for (const [age_s, end, state] of [
    [30, 'failed', 'failed'],
    [30, 'complete', 'succeeded'],
    [1_000, 'failed', 'succeeded'],
  ] as const) {
    it(`is ${state} if its tasks end as ${end} again and again, from ${age_s} s on`, async () => {
      await cluster.deploy('leaky', '', age_s);
      for (let count = 0; count < 3; count++) {
        cluster.report({ State: end });
        cluster.pass(30);
      }
      assert.deepEqual(await cluster.history(), [state]);
    });
  }

  it('is superseded if another deployment or update comes first, but not after scaling', async () => {
    await cluster.deploy('1', '', 0);
    await cluster.deploy('2', '', 0);
    await cluster.change('service update -d --env-add A=1 shop_web');
    await cluster.deploy('3', '', 0);
    await cluster.change('service scale -d shop_web=2');
    assert.deepEqual(await cluster.history(), ['superseded', 'superseded', 'succeeded']);
  });

  it('stays succeeded when a later update of a service fails', async () => {
    await cluster.deploy('good');
    await cluster.change('service update -d --env-add A=1 shop_web');
    await cluster.change(`service update -d --update-failure-action rollback --image ${cluster.push('bad')} shop_web`);
    assert.deepEqual(await cluster.history(), ['succeeded']);
  });

  it('does not depend on a scheduled job that is not due', async () => {
    await cluster.deploy('bad', 'restart: "no", deploy: {labels: {shoal.schedule: "5 * * * *"}}');
    assert.deepEqual(await cluster.history(), ['succeeded']);
    cluster.pass(330);
    assert.deepEqual(await cluster.history(), ['succeeded']);
    assert.match((await cluster.shoal('status')).out, /shop_web/);
  });

  for (const [tag, state] of [
    ['good', 'succeeded'],
    ['bad', 'failed'],
  ] as const) {
    it(`is ${state} once a ${tag} release of an idle service is woken, however late`, async () => {
      const labels =
        'shoal.scale.min: "0", shoal.scale.max: "1", shoal.scale.connections: "9", shoal.scale.down-delay: 5s';
      const idle = `ports: ["80:80"], deploy: {labels: {${labels}}}`;
      cluster.load = { ...cluster.load, openConnections: 0 };
      await cluster.deploy('1', idle, 600);
      await cluster.deploy(tag, idle, 600);
      assert.deepEqual(await cluster.history(), ['succeeded', 'succeeded']);
      cluster.load = { ...cluster.load, openConnections: 1, isAwaited: true };
      cluster.pass(60);
      assert.deepEqual(await cluster.history(), ['succeeded', state]);
      assert.equal(cluster.build, tag === 'bad' ? '1' : tag);
    });
  }

  it('is unknown if an earlier release has stored it, and a rollback to it says so', async () => {
    await cluster.deploy('old', '', 330);
    const [stored] = cluster.store.list('Deployment');
    cluster.api.backend.commit({ Operations: [{ Action: 'update', Deployment: { ...stored, Outcome: null } }] });
    for (const tag of ['bad1', 'bad2']) await cluster.deploy(tag);
    assert.deepEqual(await cluster.history(), ['unknown', 'failed', 'failed']);
    assert.match(
      await cluster.change('stack rollback -d shop'),
      /Deployment 1 is not known to have worked. Its outcome: unknown/,
    );
    assert.equal(cluster.build, 'old');
  });

  it('is recorded for automatic image updates, which push out no deployment', async () => {
    await cluster.deploy('1.0.0', 'deploy: {labels: {shoal.image.follow: patch}}');
    for (let patch = 1; patch <= 12; patch++) cluster.release(`1.0.${patch}`, patch === 12 ? 'bad' : undefined);
    const lines = await cluster.history('{{.Number}}~{{.State}}~{{.By}}:~{{.Changes}}');
    assert.deepEqual(
      [lines.length, lines[0]!.slice(0, 11), ...lines.slice(-2)],
      [
        11,
        '1 succeeded',
        `12 succeeded automatic image update: updated web (${app}:1.0.11)`,
        `13 failed automatic image update: updated web (${app}:1.0.12)`,
      ],
    );
    assert.equal((await cluster.shoal('stack history shop')).err, '');
  });
});
