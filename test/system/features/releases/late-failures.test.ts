import assert from 'node:assert/strict';
import { advanceFeed } from '../../../../src/features/notifications/delivery/deployment-feed.js';
import { StatusBoard } from '../../../../src/manager/status/status-board.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { routed, VisitedCluster } from '../../../helpers/deployments/visited-cluster.js';
import { app } from '../../../helpers/image-updates/following-cluster.js';
import { itInFull } from '../../../helpers/seeds.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

const failsLater = { errors: (age_s: number) => (age_s > 40 ? 0.5 : 0) };

describe('a release that fails after its deployment has succeeded', () => {
  let cluster: VisitedCluster;
  beforeEach(async () => {
    cluster = await new VisitedCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const status = async () => (await cluster.shoal('status')).out;
  async function release(program: object, settings = routed()): Promise<void> {
    await cluster.ship('1', {}, settings);
    cluster.visit(20);
    await cluster.ship('2', program, settings);
    cluster.visit(20);
    assert.deepEqual(await cluster.history(), ['succeeded', 'succeeded']);
  }

  function crashTwice(): void {
    for (const seconds of [30, 60]) {
      cluster.end(cluster.running()[0]!);
      cluster.visit(seconds);
    }
  }

  it('leaves the deployment before it as the current one, and later changes are measured against that', async () => {
    await release(failsLater);
    assert.deepEqual(await cluster.history('{{.Current}}'), ['false', 'true']);
    cluster.visit(60);
    const { out, err } = await cluster.shoal('stack history shop');
    assert.match(out, /^1 .* succeeded, current\n2 .* failed \(rolled back: .*\)\n$/m);
    assert.deepEqual([await cluster.history('{{.Current}}'), err], [['true', 'false'], '']);
    await cluster.change('service update -d --env-add A=1 shop_web');
    assert.match((await cluster.shoal('stack history shop')).err, /: shop_web\nTo undo that: .* --to 1 shop\n$/);
  });

  it('shows in history, status and notifications, and is skipped by rollbacks', async () => {
    await release(failsLater);
    const { store, clock } = cluster;
    const receiver = complete('Receiver', { Version: { Index: store.index }, Spec: { IncludesDeployments: true } });
    cluster.visit(60);
    assert.deepEqual(await cluster.history(), ['succeeded', 'failed']);
    assert.match(
      await status(),
      /rolled back due to a high error rate: \d+ of \d+ requests failed, compared with 0 of/,
    );
    const told = advanceFeed(store, receiver, null, clock.now())!.Queued.map((one) => `${one.State} ${one.Reason}`);
    assert.match(told.join('\n'), /^failed rolled back: shop_web: a high error rate.*$/);
    await cluster.change('stack rollback -d shop');
    assert.match(cluster.state, /^1 /);
    await cluster.ship('3');
    cluster.visit(20);
    await cluster.change('stack rollback -d shop');
    assert.equal(cluster.state, '1 watching');
  });

  itInFull('fails every deployment that contains it, and none that follows its rollback', async () => {
    const cache = (tag: string) => `cache: {image: "${cluster.push(tag)}"}`;
    await release({ exitsAfter_s: 40 });
    await cluster.ship('2', { exitsAfter_s: 40 }, routed('replicas: 2'), cache('cache1'));
    cluster.visit(200);
    assert.match(await cluster.change('stack rollback --dry-run shop'), /Skipping deployment 2: failed .shop_web/);
    await cluster.ship('1', {}, routed('replicas: 2'), cache('cache2'));
    cluster.visit(20);
    cluster.changeLeader();
    cluster.visit(5);
    assert.deepEqual(await cluster.history(), ['succeeded', 'failed', 'failed', 'succeeded']);
  });

  itInFull('leaves the history alone if it came from "service update"', async () => {
    await release({});
    await cluster.change('service update -d --env-add A=1 shop_web', 20);
    crashTwice();
    assert.deepEqual([cluster.state, await cluster.history()], ['2 rolled-back', ['succeeded', 'succeeded']]);
  });

  itInFull('fails the automatic image update that it came from', async () => {
    cluster.push('latest', '1');
    const web = `web: {image: "${app}:latest", ports: ["8080:80"], deploy: {labels: {shoal.image.follow: digest}}}`;
    await cluster.change(`${cluster.deployment(`services: {${web}}`)} -d`);
    cluster.push('latest', '2');
    cluster.ask();
    cluster.visit(40);
    crashTwice();
    assert.deepEqual([cluster.state, await cluster.history()], ['1 rolled-back', ['succeeded', 'failed']]);
  });

  for (const [how, program] of Object.entries({ 'fails requests': failsLater, crashes: { exitsAfter_s: 40 } }))
    itInFull(`is paused and recorded as failed if it has served on its data and ${how}`, async () => {
      await release(program, `volumes: ["/srv/data:/data"], ${routed()}`);
      cluster.visit(200, () => cluster.isDecided);
      assert.deepEqual([cluster.state, await cluster.history()], ['2 failed', ['succeeded', 'failed']]);
      assert.match(await status(), /may have migrated the data in \/data/);
      if (program === failsLater) assert.match(await status(), /not up: shop_web \(failing\)/);
      await cluster.change('stack rollback -d shop');
      assert.deepEqual([cluster.state, await cluster.history()], ['1 watching', ['succeeded', 'failed', 'succeeded']]);
    });

  it('is green in no view while a proxy reports that its requests fail, but counts as up with older defaults', async () => {
    await release({});
    const board = new StatusBoard(cluster.store); // as the dashboard keeps one
    cluster.store.watch(({ changes }) => board.forget(changes));
    const stateWith = (Hosts: object[]) => {
      const { ID, Status, Description } = [...cluster.store.list('Node')][0]!;
      const Node = { ID, Status, Description: { ...Description, Http: { Failing: { Hosts } } } };
      cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node }] });
      return board.judge(cluster.stored(), cluster.clock.now()).health.State;
    };
    assert.equal(stateWith([{ ServiceID: cluster.stored().ID, Host: 'former.test' }]), 'running');
    assert.equal(stateWith([{ ServiceID: cluster.stored().ID, Host: 'shop.test' }]), 'failing');
    assert.match((await cluster.api.call('GET', '/shoal/metrics')).text, /^shoal_service_up.service="shop_web". 0$/m);
    for (const list of ['service ls', 'stack ls', 'stack services shop']) {
      const { err } = await cluster.shoal(list);
      assert.match(err, /requests to shop_web fail/);
      assert.match((await cluster.shoal(commandIn(err).replace('shoal ', ''))).out, /not up: shop_web \(failing\)/);
    }
    assert.deepEqual([stateWith([]), (await cluster.shoal('service ls')).err], ['running', '']);
  });
});
