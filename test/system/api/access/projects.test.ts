import assert from 'node:assert/strict';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe("a stack's access token and the paths of its project", () => {
  const own = '/srv/shoal/shop/project';
  const digest = 'a'.repeat(64);
  let api: ApiFixture;
  let headers: Record<string, string>;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'shop' });
    headers = { Authorization: `Bearer ${body.Token}` };
  });
  afterEach(() => api.stop());

  const post = async (path: string, body: object) => (await api.call('POST', path, body, headers)).status;
  const spec = (name: string, mount: object, labels = {}) =>
    smallSpec(name, {
      Labels: { ...stackLabels('shop'), ...labels },
      TaskTemplate: {
        ContainerSpec: { Image: 'web', Mounts: [{ Type: 'bind', Source: '/laptop/x', Target: '/x', ...mount }] },
      },
    });
  const deploy = (place: object, { mount = {}, labels = {}, plan = {} } = {}) =>
    post('/shoal/stacks/shop/deploy', {
      Services: [{ Spec: spec('shop_web', mount, labels) }],
      Project: {
        Mounts: [{ Service: 'shop_web', Target: '/x', Path: './x', ...place }],
        Version: api.backend.view.get('StackProject', 'shop')?.Version?.Index,
        ...plan,
      },
    });

  it('can mount its data, and its uploads read-only', async () => {
    assert.equal(await deploy({ Source: `${own}/x` }, { labels: { 'shoal.volume.directories': '/laptop/x' } }), 200);
    assert.equal(await deploy({ Upload: `file:${digest}` }, { mount: { ReadOnly: true } }), 200);
    assert.equal(await deploy({ Upload: `file:${digest}` }), 403);
  });

  it('gets no other path, by a plan or by a label', async () => {
    await deploy({ Source: `${own}/x` });
    for (const Source of [
      '/etc/y',
      '/srv/shoal/bank/project/y',
      `${own}/../../bank/y`,
      '/srv/shoal/shop',
      `${own}/x/y`,
    ]) {
      assert.equal(await deploy({ Path: './y', Source }), 403, Source);
      assert.equal(
        await deploy({ Path: './y', Source, Service: 'unused' }, { mount: { Source: `${own}/x` } }),
        403,
        Source,
      );
      assert.equal(
        await post('/services/create', spec('shop_b', { Source }, { 'shoal.project.paths': '{"/x":"./y"}' })),
        403,
        Source,
      );
    }
    for (const Path of ['./../../bank', './{{.Service.Name}}'])
      assert.equal(await deploy({ Path, Source: `${own}${Path.slice(1)}` }), 400);
    assert.equal(await deploy({ Source: `${own}/x` }, { plan: { Directory: '/etc' } }), 403);
  });

  it('cannot mount a path inside or around one that its tasks have had', async () => {
    await deploy({ Source: `${own}/x` });
    await api.call('DELETE', '/services/shop_web');
    assert.equal(await deploy({ Path: './x/link', Source: `${own}/x/link` }), 403);
    assert.equal(await deploy({ Path: '.', Source: own }), 403);
  });

  it('can neither plan nor upload for another stack', async () => {
    for (const part of ['project', 'files']) assert.equal(await post(`/shoal/stacks/bank/${part}`, {}), 403);
  });
});
