import assert from 'node:assert/strict';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { mounting, stackLabels } from '../../../helpers/reported-volumes.js';

describe('an access token, in backups of volumes,', () => {
  let api: BackupCluster;
  let shop: { Authorization: string };
  beforeEach(async () => {
    api = await new BackupCluster().start();
    shop = await api.tokenOf('ci', 'operate', 'shop');
    await api.addSecret('blog_key', 'blog');
    await api.addSecret('common');
    api.setSnapshots({}, { Stack: 'blog' }, { Stack: '' });
  });
  afterEach(() => api.stop());

  const own = { Repository: bucket, PasswordSecret: 'shop_key' };
  const paths = [
    '/shoal/volumes/shop_data/backup',
    '/shoal/volume-snapshots',
    '/shoal/volumes/shop_data/restore?dryRun=true',
  ];
  const statuses = async (body: object, token = shop) => {
    const found: number[] = [];
    for (const path of paths) found.push((await api.call('POST', path, body, token)).status);
    return found;
  };
  const label = async (settings = {}, token = shop) =>
    (await api.label(backupLabelsOf(settings), 'shop_db', token)).status;
  const restore = (body: object, name = 'shop_data') =>
    api.call('POST', `/shoal/volumes/${name}/restore`, { ...own, Replace: true, ...body }, shop);

  it('names only the secrets of its stacks in a request, and a folder only as an admin', async () => {
    for (const name of ['blog_key', 'common']) {
      assert.deepEqual(await statuses({ ...own, PasswordSecret: name }), [404, 404, 404]);
      assert.deepEqual(await statuses({ ...own, CredentialsSecret: name }), [404, 404, 404]);
    }
    const operator = await api.tokenOf('operator', 'operate');
    assert.deepEqual(await statuses({ ...own, Repository: '/etc' }, operator), [403, 403, 403]);
    assert.deepEqual([api.records, api.listings], [[], []]);
    assert.deepEqual(await statuses(own), [201, 200, 200]);
    assert.equal(api.backend.view.count('VolumeWork'), 0);
  });

  it('does the same in labels', async () => {
    for (const name of ['blog_key', 'common', 'later'])
      assert.deepEqual([await label({ password: name }), await label({ credentials: name })], [403, 403]);
    assert.equal(await label({ repository: '/etc' }, await api.tokenOf('operator', 'operate')), 403);
    assert.equal(await label(), 200);
  });

  it('deploys a stack with its secret and its labels in one go', async () => {
    const Labels = { ...stackLabels('shop'), ...backupLabelsOf({ password: 'new' }) };
    const Secrets = [{ Name: 'shop_new', Labels: stackLabels('shop'), Data: 'eA==' }];
    const Services = [{ Spec: mounting('shop_db', 'shop', { Source: 'shop_data' }, [], { Labels }) }];
    const { status, text } = await api.call('POST', '/shoal/stacks/shop/deploy', { Secrets, Services }, shop);
    assert.ok(status < 300, text);
    assert.equal(api.backend.view.byName('Service', 'shop_db')?.Spec?.Labels['shoal.volume.backup.password'], 'new');
  });

  it("uses what an admin has set, but sends the admin's secret nowhere else", async () => {
    const given = { password: 'common', repository: '/mnt/backups' };
    await api.label(backupLabelsOf(given));
    assert.equal(await label({ ...given, '': '@hourly' }), 200);
    assert.equal(await label({ ...given, repository: bucket }), 403);
    assert.deepEqual(await statuses({ Repository: bucket }), [400, 400, 400]);
    assert.deepEqual(await statuses({}), [201, 200, 200]);
  });

  it('gets no secret of another stack by a label, whoever has set it', async () => {
    await api.label(backupLabelsOf({ password: 'blog_key' }));
    api.leadAtNextTime();
    assert.deepEqual([api.works, await statuses({})], [[], [400, 400, 400]]);
  });

  it('does not copy or replace a volume that was only lent to its stack', async () => {
    api.addVolume('node2', 'lent', {}, { Owner: { Stack: 'shop' } });
    await api.addService('shop_reader', 'shop', 'lent');
    api.setSnapshots({ Volumes: ['lent'] });
    assert.equal((await api.label(backupLabelsOf(), 'shop_reader', shop)).status, 403);
    assert.equal((await api.label({ 'shoal.volume.copies': '1' }, 'shop_reader', shop)).status, 403);
    assert.equal((await api.label({ 'shoal.volume.copies': '1' }, 'shop_db', shop)).status, 200);
    assert.equal((await api.call('POST', '/shoal/volumes/lent/backup', own, shop)).status, 403);
    assert.equal((await restore({}, 'lent')).status, 403);
  });

  it('pauses and stops no service of another stack', async () => {
    await api.addService('blog_reader', 'blog', 'shop_data');
    assert.deepEqual(await statuses(own), [403, 200, 403]);
  });

  it('sees and restores only the snapshots and backups of its stacks', async () => {
    const { Snapshots } = (await api.call('POST', '/shoal/volume-snapshots', own, shop)).body;
    assert.deepEqual(
      Snapshots.map(({ Stack }: never) => Stack),
      ['shop'],
    );
    for (const Snapshot of ['2', '3']) assert.equal((await restore({ Snapshot, As: 'shop_copy' })).status, 404);
    await api.label();
    const blog = await api.tokenOf('other', 'operate', 'blog');
    assert.deepEqual((await api.call('GET', '/shoal/volume-backups', undefined, blog)).body, { Backups: [] });
    assert.equal((await api.call('POST', '/shoal/volume-backups/shop_db.1/cancel', {}, blog)).status, 404);
    assert.deepEqual(await statuses({}, blog), [404, 400, 400]);
  });

  it('restores only under names of its stacks, whatever the snapshot says', async () => {
    await api.addService('blog_db', 'blog', 'shop_taken');
    for (const As of ['blog_data', 'data', 'shop_taken']) assert.equal((await restore({ As })).status, 403, As);
    api.setSnapshots({ Volumes: ['blog_data', 'shop_data'] });
    assert.deepEqual([(await restore({})).status, api.changes], [403, []]);
    assert.deepEqual([(await restore({ As: 'shop_copy' })).status, api.change.Stack], [201, 'shop']);
  });

  it('starts no work with the role view, and sees no command', async () => {
    await api.label(backupLabelsOf({ command: 'mysqldump -phunter2' }));
    api.leadAtNextTime();
    const viewer = await api.tokenOf('viewer', 'view');
    assert.deepEqual(await statuses({}, viewer), [403, 403, 403]);
    const { body, text } = await api.call('GET', '/shoal/volume-backups', undefined, viewer);
    assert.equal(body.Backups[0].Run.State, 'running');
    assert.doesNotMatch(text, /hunter2/);
  });
});
