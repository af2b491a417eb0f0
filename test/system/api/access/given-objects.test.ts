import assert from 'node:assert/strict';
import { backupLabels } from '../../../../src/features/volume-data/backups/labels.js';
import { ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe('the secrets, configs and networks that an admin gave a stack', () => {
  const paths = ['/secrets/key', '/configs/settings', '/networks/bank_net'];
  let api: ApiFixture;
  let team: Record<string, string>;

  const tokenOf = async (Stack: string) => {
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: Stack, Role: 'operate', Stack });
    return { Authorization: `Bearer ${body.Token}` };
  };
  const File = (Name: string) => ({ Name, UID: '0', GID: '0' });
  const bare = smallSpec('shop_web', { Labels: stackLabels('shop') });
  const using = (Name = 'shop_web', SecretName = 'key') => ({
    ...bare,
    Name,
    TaskTemplate: {
      Networks: [{ Target: 'bank_net' }],
      ContainerSpec: {
        Image: 'web',
        Secrets: [{ SecretName, File: File('key') }],
        Configs: [{ ConfigName: 'settings', File: File('settings') }],
      },
    },
  });
  const post = async (path: string, body: object, as = team) => {
    const { status, text } = await api.call('POST', path, body, as);
    return status === 200 ? 'done' : text;
  };
  const deploy = (Spec: object, as = team) =>
    post('/shoal/stacks/shop/deploy', { Services: [{ Spec }], Prune: true }, as);
  const update = async (change: object, query = '', path = '/services/shop_web') => {
    const { Spec, Version } = (await api.call('GET', path)).body;
    return post(`${path}/update?version=${Version.Index}&${query}`, { ...Spec, ...change });
  };
  const rollbacks = [() => update({}, 'rollback=previous'), () => post('/shoal/stacks/shop/rollback', { To: 1 })];

  beforeEach(async () => {
    api = await new ApiFixture().start();
    await api.addEmptyEngine();
    api.backend.initCluster();
    for (const Name of ['key', 'other']) await api.call('POST', '/secrets/create', { Name, Data: 'eA==' });
    await api.call('POST', '/configs/create', { Name: 'settings', Data: 'eA==' });
    await api.call('POST', '/networks/create', { Name: 'bank_net', Driver: 'overlay', Labels: stackLabels('bank') });
    assert.equal(await deploy(using(), {}), 'done');
    team = await tokenOf('shop');
  });
  afterEach(() => api.stop());

  it('can be used by its token, also in a service that replaces the first, but cannot be changed', async () => {
    assert.equal(await update({ Mode: { Replicated: { Replicas: 3 } } }), 'done');
    assert.equal(await deploy(using('shop_site')), 'done');
    assert.equal(api.backend.view.count('Service'), 1);
    assert.match(await deploy(using('shop_site', 'other')), /secret not found: other/);
    assert.match(await update({ Labels: stackLabels('shop') }, '', '/secrets/key'), /limited to the stacks/);
    const repository = { Repository: 's3:https://s3.example.test/shop', PasswordSecret: 'key' };
    assert.match(await post('/shoal/volume-snapshots', repository), /secrets of a repository must belong/);
    const blog = await tokenOf('blog');
    for (const path of paths) {
      assert.equal((await api.call('GET', path, undefined, team)).status, 200, path);
      assert.equal((await api.call('DELETE', path, undefined, team)).status, 403, path);
      assert.notEqual((await api.call('GET', path, undefined, blog)).status, 200, path);
    }
  });

  it('do not include a lent volume once the token has chosen where backups go', async () => {
    const Mounts = [{ Type: 'volume', Source: 'archive', Target: '/archive', ReadOnly: true }];
    const lent = { TaskTemplate: { ContainerSpec: { Image: 'web', Mounts } } };
    const without = { TaskTemplate: { ContainerSpec: { Image: 'web' } } };
    await api.call('POST', '/secrets/create', { Name: 'shop_key', Data: 'eA==', Labels: stackLabels('shop') });
    assert.deepEqual(
      [await deploy({ ...bare, ...lent }, {}), await update(without), await update(lent)],
      ['done', 'done', 'done'],
    );
    const Labels = {
      ...stackLabels('shop'),
      [backupLabels.repository.name]: 's3:https://s3.example.test/shop',
      [backupLabels.password.name]: 'shop_key',
      [backupLabels.command.name]: 'dump',
      'shoal.volume.backup': '@daily',
    };
    assert.equal(await update({ ...without, Labels }), 'done');
    assert.match(await update(lent), /the volume archive does not belong to the stack/);
  });

  it('come back with a rollback if the token removed them, but not if an admin did', async () => {
    for (const rollBack of rollbacks) {
      assert.deepEqual([await deploy(bare), await rollBack()], ['done', 'done']);
      assert.match(
        (await api.call('GET', '/services/shop_web')).body.Spec.TaskTemplate.ContainerSpec.Secrets[0].SecretName,
        /key/,
      );
    }
    assert.equal(await deploy(bare, {}), 'done');
    for (const rollBack of rollbacks) assert.match(await rollBack(), /not found/);
    assert.equal(await update({ Mode: { Replicated: { Replicas: 3 } } }), 'done');
    assert.match(await deploy(using()), /not found/);
  });
});
