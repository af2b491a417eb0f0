import assert from 'node:assert/strict';
import { cli } from '../../../helpers/cli.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { app } from '../../../helpers/image-updates/following-cluster.js';
import { tokenClient } from '../../../helpers/token-client.js';

const pausing = 'deploy: {update_config: {failure_action: pause}}';

describe('a rollback', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const deployAll = async (...tags: string[]) => {
    for (const tag of tags) await cluster.deploy(tag);
  };
  const rollBack = (flags = '') => cluster.change(`stack rollback -d ${flags} shop`);

  describe('of a stack', () => {
    it('skips failed deployments, and names the images before it changes them', async () => {
      for (const tag of ['good', 'bad1', 'bad2']) await cluster.deploy(tag, pausing);
      const announced: string[] = [];
      const onOutput = (text: string) => text.startsWith('Image') && announced.push(text, cluster.build);
      const { code, err } = await cli(cluster, ['stack', 'rollback', 'shop'], {
        onOutput,
        onSleep: () => cluster.pass(1),
      });
      assert.deepEqual(announced, [`Image of shop_web: ${app}:bad2 -> ${app}:good\n`, 'bad2']);
      assert.match(err, /^Skipping deployment 2: failed \(shop_web\.1 .*\)\n$/);
      assert.deepEqual([code, cluster.build, (await cluster.history()).at(-1)], [0, 'good', 'succeeded']);
    });

    it('skips them for a token that is limited to the stack', async () => {
      await deployAll('good', 'bad1', 'bad2');
      const { body } = await cluster.api.call('POST', '/shoal/tokens/create', {
        Name: 'ci',
        Role: 'operate',
        Stack: 'shop',
      });
      const client = await tokenClient(cluster.api, body.Token);
      assert.match((await cli(client, ['token', 'ls'], client)).err, /admin/);
      const { code, err } = await cli(client, ['stack', 'rollback', '-d', 'shop'], client);
      assert.deepEqual([code, cluster.build], [0, 'good'], err);
    });

    for (const [cause, breakWorker] of Object.entries({
      crashes: async () => {
        const { isBroken } = cluster;
        cluster.isBroken = (image) => image.startsWith('worker') || isBroken(image);
        cluster.report({ State: 'failed' });
        cluster.pass(60);
      },
      'has lost its node': () => cluster.change('node update --availability drain node3'),
    })) {
      it(`skips no good release because another service ${cause}`, async () => {
        const worker = 'worker: {image: worker, deploy: {placement: {constraints: [node.hostname==node3]}}}';
        const release = (tag: string, seconds?: number) =>
          cluster.change(
            `${cluster.deployment(`services: {web: {image: "${cluster.push(tag)}"}, ${worker}}`)} -d`,
            seconds,
          );
        await release('1', 1_000);
        await breakWorker();
        for (const tag of ['2', 'bad1', '3', 'bad2']) await release(tag);
        assert.deepEqual(await cluster.history(), ['succeeded', 'succeeded', 'failed', 'succeeded', 'failed']);
        await rollBack();
        assert.equal(cluster.buildOf(cluster.store.byName('Service', 'shop_web')!.Spec), '3');
      });
    }

    it('skips no good release because an added service has never had a node', async () => {
      await cluster.deploy('1');
      const worker = 'worker: {image: worker, deploy: {placement: {constraints: [node.labels.gpu==yes]}}}';
      for (const tag of ['2', '3', 'bad'])
        await cluster.change(
          `${cluster.deployment(`services: {web: {image: "${cluster.push(tag)}", ${pausing}}, ${worker}}`)} -d`,
          60,
        );
      assert.match(await rollBack(), /to deployment 3\n/);
      assert.equal(cluster.buildOf(cluster.store.byName('Service', 'shop_web')!.Spec), '3');
    });

    it('is not needed for the failed image update of one service, which keeps the later ones of another', async () => {
      const following = (tag: string) =>
        `{image: "${cluster.push(tag)}", deploy: {labels: {shoal.image.follow: patch}}}`;
      await cluster.change(
        `${cluster.deployment(`services: {web: ${following('1.0.0')}, db: ${following('2.0.0')}}`)} -d`,
      );
      for (const tag of ['2.0.1', '1.0.1']) cluster.release(tag);
      cluster.isBroken = (image) => image.includes(':1.0.1');
      cluster.report({ State: 'failed' });
      cluster.pass(90);
      cluster.push('2.0.2');
      cluster.ask();
      cluster.pass(60);
      const builds = ['shop_web', 'shop_db'].map((name) =>
        cluster.buildOf(cluster.store.byName('Service', name)!.Spec),
      );
      assert.deepEqual(builds, ['1.0.0', '2.0.2']);
    });

    it('skips a deployment whose only service has never had a node', async () => {
      await cluster.deploy('good');
      const typo = 'services: {site: {image: site, deploy: {placement: {constraints: [node.labels.zone==typo]}}}}';
      await cluster.change(`${cluster.deployment(typo)} -d --prune`, 60);
      await cluster.deploy('bad');
      assert.match(await rollBack('--dry-run'), /to deployment 1\n/);
    });

    for (const [tag, seconds, expected] of [
      ['bad', 30, '2'],
      ['fine', 30, '1'],
      ['fresh', 2, '1'],
    ] as const) {
      it(`goes to deployment ${expected} of 2 after a ${tag} update that the history does not record`, async () => {
        await deployAll('1', '2');
        await cluster.change(`service update -d --image ${cluster.push(tag)} shop_web`, seconds);
        await rollBack();
        assert.equal(cluster.build, expected);
      });
    }

    it('takes a superseded deployment only if none has worked', async () => {
      await cluster.deploy('hasty1', '', 0);
      await cluster.deploy('good');
      assert.match(await rollBack('--dry-run'), /Deployment 1 is not known to have worked.*\nWould roll back .* 1\n/);
      await cluster.deploy('hasty2', '', 0);
      await cluster.deploy('bad');
      await rollBack();
      assert.equal(cluster.build, 'good');
    });

    it('finds the last working deployment after more failures than the history keeps', async () => {
      await deployAll('older', 'good', ...Array.from({ length: 11 }, (_, at) => `bad${at}`));
      assert.match((await cluster.shoal('stack rollback --to 3 shop')).err, /its history has 2, 4, 5, .*, 13\n/);
      await rollBack();
      assert.equal(cluster.build, 'good');
    });

    it('changes nothing if all earlier deployments failed, and says how to insist', async () => {
      await deployAll('bad1', 'bad2');
      const { code, err } = await cluster.shoal('stack rollback shop');
      assert.deepEqual([code, cluster.build], [1, 'bad2']);
      await cluster.followAdvice(err);
      assert.equal(cluster.build, 'bad1');
    });

    it('names the last deployment if only that one worked', async () => {
      await deployAll('bad1', 'good');
      await cluster.change(`service update -d --image ${cluster.push('other')} shop_web`);
      await cluster.followAdvice((await cluster.shoal('stack rollback shop')).err);
      assert.equal(cluster.build, 'good');
    });
  });

  describe('of a stack with automatic image updates', () => {
    beforeEach(async () => {
      await cluster.deploy('1.0.0');
      await cluster.deploy('1.0.0', 'deploy: {labels: {shoal.image.follow: minor}}');
      for (const tag of ['1.1.0', '1.2.0']) cluster.release(tag);
    });

    it('keeps them, also to and from a deployment without the label, and says how to downgrade', async () => {
      assert.match(await rollBack(), /keeps \S+:1.2.0 from an automatic update.*to deployment 1\n/s);
      await cluster.change('service scale -d shop_web=2');
      const said = await rollBack('--to 2');
      assert.equal(cluster.build, '1.2.0');
      await cluster.followAdvice(said);
      cluster.check();
      assert.equal(cluster.build, '1.0.0');
    });

    it('is not needed for one that begins to crash during its watch', async () => {
      cluster.isBroken = (image) => image.includes(':1.2.0');
      cluster.report({ State: 'failed' });
      cluster.pass(90);
      cluster.check();
      assert.deepEqual([(await cluster.history()).at(-1), cluster.build], ['failed', '1.1.0']);
    });

    it('is refused if the history has nothing else, and the service has another image by now', async () => {
      const ofUsers = [...cluster.store.list('Deployment')].filter(({ Author }) => Author?.Kind !== 'automatic');
      const Operations = ofUsers.map(({ ID }) => ({ Action: 'remove', Kind: 'Deployment', ID }));
      cluster.api.backend.commit({ Operations });
      await cluster.change(`service update -d --image ${cluster.push('2.0.0')} shop_web`);
      assert.match((await cluster.shoal('stack rollback shop')).err, /has no earlier deployment/);
    });

    it('keeps one that has crashed like the image before it', async () => {
      cluster.isBroken = () => true;
      cluster.report({ State: 'failed' });
      cluster.pass(90);
      cluster.isBroken = () => false;
      cluster.pass(90);
      await rollBack();
      assert.deepEqual([(await cluster.history())[3], cluster.build], ['succeeded', '1.2.0']);
    });

    it('restores the image of the update that --to names', async () => {
      assert.match(await rollBack('--to 3'), /Image of shop_web: \S+:1.2.0 -> \S+:1.1.0\n/);
      cluster.check();
      assert.equal(cluster.build, '1.1.0');
    });

    it('by deploying the file without the label warns of the downgrade', async () => {
      assert.match(await cluster.deploy('1.0.0'), /shop_web loses its automatic update to \S+:1.2.0/);
    });
  });

  describe('of a service', () => {
    beforeEach(() => deployAll('older', 'good'));
    const update = (tag: string, flags = '', seconds = 30) =>
      cluster.change(`service update -d --image ${cluster.push(tag)} ${flags} shop_web`, seconds);
    const afterRollback = async () => {
      await cluster.change('service rollback -d shop_web');
      return cluster.build;
    };

    for (const action of ['pause', 'continue']) {
      it(`skips updates that failed with the failure action ${action}, and keeps scaling`, async () => {
        await update('bad1', `--update-failure-action ${action}`);
        await cluster.change('service scale -d shop_web=2');
        await update('bad2');
        assert.deepEqual([await afterRollback(), cluster.service.Spec?.Mode?.Replicated?.Replicas], ['good', 2]);
      });
    }

    it('skips a failed update when it is automatic', async () => {
      await update('bad1', '--update-failure-action pause');
      await update('bad2', '--update-failure-action rollback');
      assert.deepEqual([cluster.build, cluster.service.UpdateStatus?.State], ['good', 'rollback_completed']);
    });

    it('skips an update whose tasks never started', async () => {
      await update('stuck', '--constraint-add node.labels.zone==none --update-failure-action pause');
      await update('bad', '--constraint-rm node.labels.zone==none');
      assert.equal(await afterRollback(), 'good');
    });

    it('skips an update that was still waiting for its task to listen', async () => {
      await update('deaf', '', 2);
      cluster.report({ State: 'running', Listening: { Awaited: [80], Closed: [80] } });
      cluster.pass(10);
      await update('bad');
      assert.equal(cluster.build, 'good');
    });

    it('skips no update that was only followed quickly by another', async () => {
      await update('quick', '', 4);
      await update('bad');
      assert.equal(cluster.build, 'quick');
    });

    it('skips a version that began to crash soon after its update, however late the next one comes', async () => {
      await update('leaky', '', 20);
      const { isBroken } = cluster;
      cluster.isBroken = (image) => image.includes(':leaky') || isBroken(image);
      cluster.report({ State: 'failed' });
      cluster.pass(1_000);
      await update('bad', '--update-failure-action rollback');
      assert.equal(cluster.build, 'good');
    });

    it('skips no version that worked for long before it began to crash', async () => {
      cluster.pass(1_000);
      cluster.isBroken = () => true;
      cluster.report({ State: 'failed' });
      cluster.pass(60);
      await update('attempt');
      assert.equal(await afterRollback(), 'good');
    });
  });
});
