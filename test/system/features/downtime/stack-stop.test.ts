import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withMaintenance } from '../../../../src/features/https/publishing/maintenance.js';
import { httpRoutesOf } from '../../../../src/features/https/routes/http-routes.js';
import type { Task } from '../../../../src/model/types.js';
import { cli } from '../../../helpers/cli.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { app } from '../../../helpers/image-updates/following-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';
import { tokenClient } from '../../../helpers/token-client.js';

const routed = (more = '') => `deploy: {labels: {shoal.http.host: shop.test, shoal.http.port: "80"}, ${more}}`;
const migrated = {
  web: `depends_on: {migrate: {condition: service_completed_successfully}}, ${routed('replicas: 2')}`,
  migrate: 'depends_on: [db]',
  db: 'volumes: ["data:/data"]',
};

describe('planned downtime of a stack', () => {
  let cluster: ReleasingCluster;
  /** Such as `db running`, in the order of the tasks' reports. */
  let events: string[];
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
    events = [];
    cluster.store.watch(({ changes }) => {
      for (const { kind, before, after } of changes) {
        const [was, is] = [before, after].map((task) => (task as Task | undefined)?.Status?.State);
        if (kind === 'Task' && was !== is && /assigned|running|shutdown/.test(`${is}`))
          events.push(`${(after as Task).ServiceName.slice('shop_'.length)} ${is}`);
      }
    });
  });
  afterEach(() => cluster.api.stop());

  async function run(line: string): Promise<string> {
    const { code, out, err } = await cluster.wait(line);
    assert.equal(code, 0, out + err);
    return err + out;
  }
  const follow = (text: string, start: string) => run(argumentsIn(text, start).join(' '));
  function deployment(tag: string, services: Record<string, string>): string {
    cluster.push(tag);
    const entries = Object.entries(services).map(([name, more]) => `${name}: {image: "${app}:${tag}", ${more}}`);
    return cluster.deployment(`{services: {${entries.join(', ')}}, volumes: {data: {}}}`);
  }
  const runningTasks = () => [...cluster.store.list('Task')].filter(({ Status }) => Status?.State === 'running');
  const builds = () => runningTasks().map(({ Spec }) => cluster.buildOf({ TaskTemplate: Spec }));
  const page = () => withMaintenance(cluster.store, httpRoutesOf(cluster.store)[0]!).Maintenance;
  const problems = async () => (await cluster.api.call('GET', '/shoal/status')).body.Problems;

  it('keeps the specs, slots, nodes and history of all kinds of services, and raises no problem', async () => {
    const services = {
      ...migrated,
      agent: 'deploy: {mode: global}',
      once: 'deploy: {restart_policy: {condition: none}}',
      scaled: 'deploy: {labels: {shoal.scale.min: "2", shoal.scale.max: "4", shoal.scale.requests: "10"}}',
      hourly: 'deploy: {labels: {shoal.schedule: "30 * * * *"}}',
    };
    await run(deployment('1', services));
    await run(deployment('2', services));
    await cluster.change('service scale -d shop_web=3');
    const snapshot = async () => ({
      specs: cluster.services().map(({ Spec, PreviousSpec }) => [Spec, PreviousSpec]),
      history: await cluster.history(),
      problems: await problems(),
    });
    const places = () =>
      runningTasks()
        .map(({ Name, NodeID }) => `${Name} ${NodeID}`)
        .sort();
    const [before, placesBefore] = [await snapshot(), places()];
    events = [];
    const stopped = await run('stack stop shop');
    cluster.push('2', 'moved');
    cluster.changeLeader();
    cluster.clock.skip(2 * 3_600_000);
    cluster.pass(30);
    assert.deepEqual([await snapshot(), places()], [before, []]);
    assert.match(await run('stack ls'), /shop +7 +stopped/);
    assert.match(await run('service ls'), /shop_web .* 0\/3 \(stopped\)/);
    assert.match(await run('route ls'), /maintenance page/);
    assert.match(page()!.Page, /Down for maintenance/);
    await follow(stopped, 'stack start');
    assert.deepEqual([await snapshot(), places(), page()], [before, placesBefore, undefined]);
    assert.doesNotMatch(events.join(), /migrate|hourly/);
  });

  it('restarts in the order of depends_on, without its client and under changing leaders', async () => {
    await run(deployment('1', migrated));
    const before = await problems();
    events = [];
    await run('stack restart -d shop');
    for (let step = 0; step < 25; step++) {
      cluster.changeLeader();
      cluster.pass(0.1);
      assert.deepEqual(await problems(), before);
    }
    assert.deepEqual(
      [...new Set(events)],
      ['web shutdown', 'db shutdown', 'db assigned', 'db running', 'web assigned', 'web running'],
    );
  });

  it('outlasts a deployment, whose services and migration run at the start', async () => {
    await run(deployment('1', migrated));
    await run('stack stop shop');
    const said = await run(deployment('2', { ...migrated, added: '' }));
    events = [];
    cluster.pass(60);
    assert.deepEqual([events, builds()], [[], []]);
    await follow(said, 'stack start');
    assert.deepEqual(builds(), ['2', '2', '2', '2']);
    assert.match(events.join(), /db running.*migrate running.*web assigned/);
  });

  it('outlasts a deployment that replaces all services, and its rollback', async () => {
    await cluster.deploy('1', routed());
    await run('stack maintenance on --retry-after 1h shop');
    await run('stack stop shop');
    for (const line of [`${deployment('2', { front: routed() })} --prune`, 'stack rollback shop']) {
      assert.match(await cluster.change(`${line} -d`), /stays stopped/);
      assert.deepEqual(builds(), []);
    }
    await run('stack start shop');
    assert.deepEqual([builds(), page()?.RetryAfterSeconds], [['1'], 3600]);
  });

  it('includes a service that a concurrent deployment adds', async () => {
    await cluster.deploy('1');
    const manager = cluster.api.backend.manager()!;
    const { propose } = manager;
    manager.propose = async (transaction) => {
      manager.propose = propose;
      await run('stack stop -d shop');
      return manager.propose(transaction);
    };
    await cluster.change(`${deployment('2', { web: '', added: '' })} -d`);
    assert.deepEqual(builds(), []);
  });

  it('ends the watch of a release that was scaled meanwhile', async () => {
    await cluster.deploy('1', routed());
    await cluster.deploy('2', routed());
    await cluster.change('service scale -d shop_web=2', 5);
    const isWatched = () => Boolean(cluster.store.byName('Service', 'shop_web')!.OpenRelease);
    assert.equal(isWatched(), true);
    await run('stack stop shop');
    assert.equal(isWatched(), false);
    await run('stack start shop');
    cluster.report({ State: 'failed' });
    cluster.pass(30);
    assert.deepEqual(builds(), ['2', '2']);
    assert.deepEqual(await cluster.history(), ['succeeded', 'succeeded']);
  });

  it('ends with the last working release if those that were deployed meanwhile fail', async () => {
    await cluster.deploy('1', routed());
    await run('stack stop shop');
    await cluster.deploy('bad1', routed());
    await cluster.deploy('bad2', routed());
    assert.equal((await cluster.wait('stack start shop')).code, 1);
    assert.deepEqual(builds(), ['1']);
    await run('stack restart shop');
  });

  it('does not roll back a release that it interrupts', async () => {
    await cluster.deploy('1', routed('replicas: 2'));
    await cluster.deploy('2', routed('replicas: 2'), 0.2);
    await cluster.change('stack stop -d shop', 400);
    const status = (await cluster.shoal('status')).out;
    assert.match(status, /Services: +0 of 1 are up; 1 stopped$/m);
    await follow(status, 'stack start');
    cluster.pass(30);
    assert.deepEqual(
      [builds(), await cluster.history()],
      [
        ['2', '2'],
        ['succeeded', 'succeeded'],
      ],
    );
  });

  it('brings back the old release that a paused update had left serving', async () => {
    const settings = routed('update_config: {failure_action: pause}');
    await cluster.deploy('1', settings);
    await cluster.deploy('bad', settings);
    await cluster.change('stack restart -d shop');
    assert.deepEqual(builds(), ['1']);
  });

  it('defers newer images and scaling until the start', async () => {
    await cluster.deploy('1', 'deploy: {replicas: 3, labels: {shoal.image.follow: digest}}');
    await run('stack stop shop');
    await run('service scale shop_web=2');
    cluster.release('1', 'newer');
    assert.deepEqual([cluster.build, builds()], ['1', []]);
    await cluster.change('stack start -d shop', 120);
    assert.deepEqual(builds(), ['newer', 'newer']);
  });

  it('ends a scheduled run without a failure', async () => {
    await cluster.deploy('1', 'deploy: {labels: {shoal.schedule: "0 3 * * *"}}');
    await cluster.run('service update -d --force shop_web');
    await run('stack restart shop');
    assert.match(await run('service runs shop_web'), /its stack was stopped/);
    assert.deepEqual([builds(), await problems()], [[], []]);
  });

  it("shows the owner's page while the services run, also after a deployment and a restart", async () => {
    await cluster.deploy('1', routed());
    const file = join(cluster.api.folder, 'page.html');
    writeFileSync(file, 'Back at noon');
    await run(`stack maintenance on --page ${file} --retry-after 1h shop`);
    const said = await run(deployment('2', { web: '', front: routed() }));
    assert.match(await run('stack restart shop'), /is in maintenance mode/);
    assert.deepEqual([page(), builds()], [{ Page: 'Back at noon', RetryAfterSeconds: 3600 }, ['2', '2']]);
    await follow(said, 'stack maintenance');
    assert.equal(page(), undefined);
    await run('stack stop shop');
    assert.equal(page()!.Page, 'Back at noon');
    await run('stack stop --page= shop');
    assert.match(page()!.Page, /Down for maintenance/);
  });

  it('is refused with the cause', async () => {
    await cluster.deploy('1');
    const file = join(cluster.api.folder, 'page.html');
    writeFileSync(file, 'x'.repeat(70_000));
    const refusal = async (line: string) => (await cluster.shoal(`stack ${line}`)).err;
    assert.match(await refusal('stop shpo'), /there is no stack shpo/);
    assert.match(await refusal('maintenance on shop'), /has no HTTP route/);
    assert.match(await refusal('maintenance shop on'), /expected "on" or "off"/);
    assert.match(await refusal(`stop --page ${file} shop`), /64 KiB/);
    assert.match(await refusal(`stop --page ${file}x shop`), /no such file/);
    assert.deepEqual(builds(), ['1']);
  });

  it('needs a token that may operate the stack', async () => {
    await cluster.deploy('1', routed());
    const codes: number[] = [];
    for (const flags of ['--role view a', '--role operate --stack blog b', '--role operate --stack shop c']) {
      const { host, ...options } = await tokenClient(
        cluster.api,
        (await cluster.shoal(`token create ${flags}`)).out.trim(),
      );
      codes.push((await cli({ host }, ['stack', 'stop', '-d', 'shop'], options)).code);
    }
    cluster.pass(5);
    assert.deepEqual([codes, builds()], [[1, 1, 0], []]);
  });
});
