import assert from 'node:assert/strict';
import { accessFor } from '../../../../src/features/volume-data/backups/access.js';
import { passwordRotationController } from '../../../../src/features/volume-data/backups/passwords/controller.js';
import { rotationID } from '../../../../src/features/volume-data/backups/passwords/rotation.js';
import { forgetMoves } from '../../../../src/manager/volumes/forget-moves.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('the password of backup repositories', () => {
  const [path, old, other] = ['/shoal/backup-password-rotation', 'value of shop_key', `${bucket}/other`];
  let api: BackupCluster;
  beforeEach(async () => {
    api = await new BackupCluster().start();
    await api.call('POST', '/secrets/create', {
      Name: 'blog_key',
      Data: btoa(`${old}\n`),
      Labels: stackLabels('blog'),
    });
    await api.label();
    for (const [name, repository] of [
      ['blog_db', bucket],
      ['blog_web', other],
    ] as const) {
      await api.addService(name, 'blog', `${name}_data`);
      await api.label(backupLabelsOf({ repository }), name);
    }
    api.leadAtNextTime();
    while (api.works.length > 0) api.reportBackup();
  });
  afterEach(() => api.stop());

  const rotate = (password: string, Secret = 'shop_key') =>
    api.call('POST', path, { Secret, Password: btoa(password) });
  const textOf = (data: Uint8Array) => Buffer.from(data).toString().trim();
  const random = seededRandom(7);

  /** Returns the work of the rotation. */
  function plan() {
    const { view } = api.backend;
    for (const one of passwordRotationController.plan(view, api.now, random).transactions) api.backend.commit(one);
    return view.get('VolumeWork', rotationID);
  }

  /** Plays the nodes, on which the action `failing` fails. Returns what the command would print. */
  async function settle(failing = ''): Promise<string> {
    for (let plans = 0; plans < 20; plans++) {
      const work = plan();
      if (work) api.reportOf(work, work.Action === failing ? { State: 'failed', Err: 'refused' } : { State: 'done' });
    }
    return (await api.call('GET', path)).body.Message;
  }

  async function mount(SecretName: string, token = {}) {
    const { Spec } = (await api.call('GET', '/services/shop_db')).body;
    const SecretID = api.backend.view.byName('Secret', SecretName)!.ID;
    Spec.TaskTemplate.ContainerSpec.Secrets = [{ SecretID, SecretName, File: { Name: 'key', UID: '0', GID: '0' } }];
    return api.deploy(Spec, token);
  }

  for (const setting of ['password', 'credentials'])
    it(`is tested as soon as the label ${setting} of a service changes, and again after a failure`, async () => {
      await api.addSecret('shop_wrong', 'shop');
      api.listing = undefined;
      await api.label(backupLabelsOf({ [setting]: 'wrong' }));
      api.reportOf(api.listings[0]!, { State: 'failed', Err: 'refused' });
      api.lead(api.now + 1);
      const [problem, another] = await api.problems();
      assert.deepEqual([problem!.Details, another], ['refused', undefined]);
      api.lead(api.now + 15 * 60_000);
      if (setting === 'password') await api.shoal(argumentsIn(problem!.Command!).join(' '));
      else api.reportOf(api.listings[1]!, { State: 'done' });
      api.lead();
      assert.deepEqual(await api.problems(), []);
    });

  for (const failing of [0, 1, 2, 3])
    it(`opens all repositories of two stacks throughout a rotation whose step ${failing + 1} fails`, async () => {
      const { view } = api.backend;
      const keys = new Map([bucket, other].map((location) => [location, new Set([old])]));
      await rotate('new');
      for (let [plans, step] = [0, 0]; plans < 20; plans++) {
        const work = plan();
        if (work) {
          keys
            .get(work.Repository!.Location)!
            [work.Action === 'add-password' ? 'add' : 'delete'](textOf(accessFor(view, work)!.OtherPassword));
          api.reportOf(work, step++ === failing ? { State: 'failed', Err: 'lost' } : { State: 'done' });
        }
        for (const secret of ['shop_key', 'blog_key'].map((name) => view.byName('Secret', name)!))
          for (const valid of keys.values()) assert.ok(valid.has(textOf(secret.Spec!.Data)));
        if ((await api.call('GET', path)).body.State !== 'failed') continue;
        assert.match((await api.shoal('status')).out, /rotation of the backup password has stopped/);
        await (failing % 2 ? rotate('new') : api.call('POST', path, {}));
      }
      assert.deepEqual(
        [...keys.values()].flatMap((valid) => [...valid]),
        ['new', 'new'],
      );
      assert.match((await api.shoal('volume rotate-password')).out, /stored it in shop_key and blog_key/);
    });

  it('is not rotated to itself, to nothing, in an unused secret, or twice at once', async () => {
    await api.addSecret('unused');
    assert.match((await rotate(`${old}\n`)).text, /has this password already/);
    assert.match((await rotate('\n')).text, /not only white space/);
    assert.match((await rotate('new', 'unused')).text, /neither the cluster nor a service/);
    assert.deepEqual([(await rotate('new')).status, (await rotate('newer')).status], [200, 409]);
  });

  it('is not rotated while a service mounts it', async () => {
    await mount('shop_key');
    assert.match((await rotate('new')).text, /shop_db mounts the password/);
  });

  it('is kept after a rotation, in a secret that only admins can use', async () => {
    await rotate('new');
    const name = /kept in the secret (\S+),/.exec(await settle())![1]!;
    assert.equal(textOf(api.backend.view.byName('Secret', name)!.Spec!.Data), old);
    const operator = await api.tokenOf('all', 'operate');
    const list = (token = {}) =>
      api.call('POST', '/shoal/volume-snapshots', { Repository: other, PasswordSecret: name }, token);
    const responses = [
      await list(),
      await list(operator),
      await mount(name, operator),
      await api.label(backupLabelsOf({ password: name }), 'shop_db', operator),
    ];
    assert.deepEqual(
      responses.map(({ status }) => status),
      [200, 403, 403, 403],
    );
  });

  it('is not removed from a repository for which a label has begun to name it', async () => {
    await rotate('new');
    await settle('remove-password');
    await api.call('POST', '/secrets/create', { Name: 'late', Data: btoa(old) });
    await api.label(backupLabelsOf({ password: 'late' }), 'blog_db');
    await api.call('POST', path, {});
    assert.match(await settle(), /still use the old password, in the secret late/);
  });

  it('is rotated no further by a restored cluster', async () => {
    await rotate('new');
    api.commit(...forgetMoves(api.backend.view));
    assert.deepEqual([plan(), (await api.call('GET', path)).status], [undefined, 404]);
  });

  for (const action of ['add-password', 'remove-password'])
    it(`is rotated anew after a rotation has stopped at ${action}, with a warning about its key`, async () => {
      await rotate('new');
      assert.match(await settle(action), /has stopped/);
      await rotate('newer');
      assert.match(await settle(), /^Changed the password.*may still open s3:/s);
    });

  it('is rotated by a manager if the node of a remote backup is down', async () => {
    api.observeNode('node2', { Status: { State: 'down' } });
    await rotate('new');
    assert.equal(api.backend.view.get('Node', plan()!.NodeID)!.Spec!.Role, 'manager');
  });

  it('stays valid until the cluster state is backed up with the new one', async () => {
    for (const name of ['word', 'keys']) await api.addSecret(name);
    api.commit({ Action: 'update', Node: { ...api.backend.view.get('Node', api.nodeID('node1')), RaftID: 1 } });
    await api.shoal(
      `swarm update --backup manual --backup-repository ${bucket}/all --backup-password word --backup-credentials keys`,
    );
    api.lead();
    api.reportBackup();
    const afterStateBackup = async (status: VolumeWorkStatusInit) => {
      assert.equal(await settle('remove-password'), 'waiting for backups');
      api.lead(api.now + 1_000);
      api.reportBackup(status);
      return settle();
    };
    await rotate('new', 'word');
    assert.match(await afterStateBackup({ State: 'failed', Err: 'full' }), /cluster state has failed: full/);
    await api.call('POST', path, {});
    assert.match(await afterStateBackup({}), /^Changed the password/);
  });

  it('is rotated after the advised command has undone a mere change of the secret', async () => {
    await api.addSecret('shop_new', 'shop');
    api.listing = undefined;
    await api.label(backupLabelsOf({ password: 'new' }));
    api.reportOf(api.listings[0]!, { State: 'failed', Err: 'refused' });
    api.lead(api.now + 1);
    const advice = async (secret: string) =>
      argumentsIn((await rotate('value of shop_new', secret)).body.message).join(' ');
    assert.equal(await advice('shop_new'), await advice('shop_key'));
    await api.shoal(await advice('shop_new'));
    assert.equal((await rotate('value of shop_new')).status, 200);
  });
});
