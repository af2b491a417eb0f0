import assert from 'node:assert/strict';
import { app } from '../../../helpers/image-updates/following-cluster.js';
import { testDeploymentsOfFollowers } from '../../../helpers/image-updates/unchanged-file.js';

describe('shoal stack deploy of a service that follows its image', () => {
  const clusterOfTest = testDeploymentsOfFollowers((cluster, line) => cluster.run(line));

  for (const [follow, tag, build] of [
    ['patch', '1.0.1', 'good'],
    ['digest', '1.0.0', 'good'],
    ['digest', '1.0.0', 'bad'],
  ] as const) {
    it(`writes nothing after a ${build} newer ${follow}, as stack diff says`, async () => {
      const cluster = clusterOfTest();
      const file = cluster.compose(`${app}:1.0.0`, follow);
      await cluster.run(`stack deploy -d -c ${file} shop`);
      cluster.release(tag, build);
      const { index } = cluster.store;
      const { code, out } = await cluster.shoal(`stack diff --format json -c ${file} shop`);
      assert.deepEqual([code, JSON.parse(out)], [0, []]);
      await cluster.run(`stack deploy -d -c ${file} shop`);
      assert.equal(cluster.store.index, index);
    });
  }

  for (const [follow, tags] of [
    ['patch', ['1.0.1', '1.0.2']],
    ['digest', ['1.0.0', '1.0.0']],
  ] as const) {
    it(`keeps the leader's images in a stack rollback, and not one that the file has brought, following ${follow}`, async () => {
      const cluster = clusterOfTest();
      await cluster.run(`stack deploy -d -c ${cluster.compose(`${app}:1.0.0`, follow)} shop`);
      for (const [at, tag] of tags.entries()) cluster.release(tag, `newer ${at}`);
      await cluster.run(`stack deploy -d -c ${cluster.compose(`${app}:1.0.0`, follow, 'environment: {A: b}')} shop`);
      await cluster.run('stack rollback -d shop');
      cluster.check();
      const { Env } = cluster.service.Spec!.TaskTemplate!.ContainerSpec!;
      assert.deepEqual([cluster.build, cluster.verdict.code, Env], ['newer 1', 'up-to-date', []]);
      const tag = follow === 'patch' ? '1.0.3' : '1.0.0';
      await cluster.run(`stack deploy -d -c ${cluster.compose(`${app}:1.0.0`, follow, 'environment: {A: c}')} shop`);
      cluster.push(tag, 'deployed');
      await cluster.run(`stack deploy -d -c ${cluster.compose(`${app}:${tag}`, follow)} shop`);
      await cluster.run('stack rollback -d shop');
      cluster.check();
      assert.deepEqual([cluster.build, cluster.verdict.code], ['newer 1', 'rolled-back']);
    });
  }

  it('loses an image that a user has named in a stack rollback, though the leader has updated it since', async () => {
    const cluster = clusterOfTest();
    await cluster.run(`stack deploy -d --resolve-image never -c ${cluster.compose(`${app}:1.0.0`, 'patch')} shop`);
    cluster.push('2.0.0', 'named');
    await cluster.run(`service update -d --image ${app}:2.0.0 shop_web`);
    cluster.release('2.0.1', 'newer');
    assert.equal(cluster.build, 'newer');
    await cluster.run('stack rollback -d --to 1 shop');
    assert.equal(cluster.service.Spec?.TaskTemplate?.ContainerSpec?.Image, `${app}:1.0.0`);
  });

  it('does not get the pin of an earlier image from a stack rollback', async () => {
    const cluster = clusterOfTest();
    const deploy = (more = '') =>
      cluster.run(`stack deploy -d --resolve-image never -c ${cluster.compose(`${app}:1.0.0`, 'digest', more)} shop`);
    await deploy();
    cluster.release('1.0.0', 'second');
    await deploy('environment: {A: b}');
    await cluster.run('stack rollback -d shop');
    assert.deepEqual([cluster.build, cluster.service.Spec?.TaskTemplate?.ImagePin], ['second', null]);
  });

  it('keeps the newer version for a token that is limited to the stack too, which sees nothing of what is remembered', async () => {
    const cluster = clusterOfTest();
    const { api } = cluster;
    await cluster.run(`stack deploy -d -c ${cluster.compose(`${app}:1.0.0`, 'patch')} shop`);
    const { Token } = (await api.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'shop' }))
      .body;
    const headers = { Authorization: `Bearer ${Token}` };
    const { Spec } = (await api.call('GET', '/services/shop_web')).body;
    delete Spec.TaskTemplate.Runtime; // as from a file
    cluster.release('1.0.1');
    cluster.release('1.0.2', 'bad');
    const { body, text } = await api.call('GET', '/services/shop_web', undefined, headers);
    const updated = await api.call('POST', `/services/shop_web/update?version=${body.Version.Index}`, Spec, headers);
    assert.equal(updated.status, 200, updated.text);
    assert.deepEqual(
      [cluster.build, cluster.verdict.code, cluster.service.LastChange?.Name],
      ['1.0.1', 'rolled-back', 'ci'],
    );
    assert.doesNotMatch(text, /FollowedImage/);
  });
});
