import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { app, FollowingCluster } from '../../../helpers/image-updates/following-cluster.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const db = (more = '', image = `${app}:db`) => `db: {image: "${image}", volumes: ["data:/data"], ${more}}`;
const web = (more = '', tag = 'web') => `web: {image: "${app}:${tag}", ${more}}`;

describe('the images of a stack', () => {
  let cluster: FollowingCluster;
  beforeEach(async () => {
    cluster = await new FollowingCluster(1).start();
    push('old');
  });
  afterEach(() => cluster.api.stop());

  function push(version: string): void {
    for (const tag of ['db', 'web']) cluster.push(tag, `${version} ${tag}`);
  }
  function deploy(services: string[], command = 'deploy -d'): Promise<string> {
    const file = join(cluster.api.folder, 'compose.yml');
    writeFileSync(file, `services: {${services.join(', ')}}\nvolumes: {data: {}}\n`);
    return cluster.run(`stack ${command} -c ${file} shop`);
  }
  const service = (name: string) => cluster.store.byName('Service', `shop_${name}`)!;
  const builds = () => ['db', 'web'].map((name) => cluster.buildOf(service(name).Spec));
  const taskIDs = (name: string) => Array.from(cluster.store.tasksOfService(service(name).ID), ({ ID }) => ID);

  describe('when their tags have moved', () => {
    it('stay for an unchanged service with data, until the command in the output is run', async () => {
      await deploy([db(), web()]);
      const before = [service('db').SpecVersion, taskIDs('db')];
      push('new');
      const edited = [db(), web('environment: {A: b}')];
      assert.doesNotMatch(await deploy(edited, 'diff'), /~ service shop_db/);
      const output = await deploy(edited);
      assert.deepEqual(builds(), ['old db', 'new web']);
      assert.deepEqual([service('db').SpecVersion, taskIDs('db')], before);
      assert.ok(output.includes(cluster.push('db', 'new db')), output);
      await cluster.run(`${argumentsIn(output, 'service update').join(' ')} -d`);
      assert.doesNotMatch(await deploy(edited), /keeps its image|Updating/);
      assert.deepEqual(builds(), ['new db', 'new web']);
    });

    it('stay through a change that replaces no task, also in a stack without a history', async () => {
      await deploy([db(), web()], 'deploy -d --resolve-image never');
      const [{ ID } = { ID: '' }] = cluster.store.list('Deployment');
      cluster.api.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Deployment', ID }] });
      const before = taskIDs('db');
      push('new');
      await deploy([db('deploy: {labels: {team: a}}'), web()]);
      assert.deepEqual(
        [builds(), taskIDs('db'), service('db').Spec!.Labels.team],
        [['old db', 'new web'], before, 'a'],
      );
      assert.deepEqual(Array.from(cluster.store.list('Deployment'), (one) => one.Number).sort(), [1, 2]);
    });

    it('stay for two services with data that share one', async () => {
      const services = [db(), web('volumes: ["/srv/web:/files"]', 'db')];
      await deploy(services);
      push('new');
      await deploy(services);
      assert.deepEqual(builds(), ['old db', 'old db']);
    });

    for (const [when, before, after = before, flags = ''] of [
      ['is changed', [db(), web()], [db('environment: {A: b}'), web()]],
      ['shares its image with one that is updated', [db(), web('', 'db')]],
      ['has pull_policy: always', [db('pull_policy: always'), web()]],
      ['is deployed with --resolve-image always', [db(), web()], undefined, ' --resolve-image always'],
      ['only reads it', [db().replace('/data', '/data:ro'), web()]],
    ] as [string, string[], string[]?, string?][])
      it(`are updated for a service with data that ${when}`, async () => {
        await deploy(before);
        push('new');
        assert.match(await deploy(after, `diff${flags}`), /~ service shop_db/);
        await deploy(after, `deploy -d${flags}`);
        assert.equal(builds()[0], 'new db');
      });

    it('are updated for a service with data whose image is built', async () => {
      const key = () => service('db').Spec!.TaskTemplate!.ImagePin!.Images[0]!.Key;
      await deploy([db('', 'local:1')]);
      const before = key();
      cluster.pushes++;
      await deploy([db('', 'local:1')]);
      assert.notEqual(key(), before);
    });
  });

  describe('that could not be pinned', () => {
    const follower = web('deploy: {replicas: 2, labels: {shoal.image.follow: digest}}');
    beforeEach(async () => {
      const [, digest] = cluster.push('web', 'old web').split('@');
      cluster.imageDigestOf = ({ Spec }) => (Spec!.ContainerSpec!.Image.includes('@') ? undefined : digest);
      cluster.isRegistryDown = true;
      await deploy([follower]);
      cluster.isRegistryDown = false;
      assert.equal(cluster.build, 'unknown');
    });

    it('come back by their digest when an automatic update fails, without a restart of the tasks that still run', async () => {
      const before = taskIDs('web');
      cluster.release('web', 'bad');
      cluster.check();
      assert.deepEqual([cluster.build, cluster.verdict.code], ['old web', 'rolled-back']);
      assert.ok(before.some((id) => cluster.store.get('Task', id)?.DesiredState === 'running'));
    });

    it('come back by their digest in a rollback of the service', async () => {
      cluster.release('web', 'new web');
      await cluster.run('service rollback -d shop_web');
      assert.equal(cluster.started.at(-1), 'old web');
    });

    it('come back by their digest in a rollback of the stack, also after further deployments', async () => {
      for (const version of ['new', 'newer']) {
        push(version);
        await deploy([follower]);
      }
      await cluster.run('stack rollback -d --to 1 shop');
      assert.equal(cluster.started.at(-1), 'old web');
    });
  });
});
