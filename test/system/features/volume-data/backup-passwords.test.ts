import assert from 'node:assert/strict';
import { accessFor } from '../../../../src/features/volume-data/backups/access.js';
import { passwordRotationController } from '../../../../src/features/volume-data/backups/passwords/controller.js';
import { rotationID } from '../../../../src/features/volume-data/backups/passwords/rotation.js';
import { seededRandom } from '../../../../src/model/random.js';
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
        for (const one of passwordRotationController.plan(view, api.now, seededRandom(1)).transactions)
          api.backend.commit(one);
        const work = view.get('VolumeWork', rotationID);
        if (work) {
          keys
            .get(work.Repository!.Location)!
            [work.Action === 'add-password' ? 'add' : 'delete'](textOf(accessFor(view, work)!.OtherPassword));
          api.reportOf(work, step++ === failing ? { State: 'failed', Err: 'lost' } : { State: 'done' });
        }
        for (const secret of view.list('Secret'))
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
});
