import assert from 'node:assert/strict';
import { passwordRotationController } from '../../../../src/features/volume-data/backups/passwords/controller.js';
import { workerKeyController } from '../../../../src/features/volume-data/backups/passwords/worker-keys.js';
import { VolumeWorkExchange } from '../../../../src/features/volume-data/work/orders.js';
import type { DispatcherContext } from '../../../../src/manager/dispatcher/dispatcher-feature.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { VolumeOrder, VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { workerKeyOf } from '../../../../src/model/volume/worker-key.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';

describe("a worker's access to backups", () => {
  let api: BackupCluster;
  const [password, random] = [Buffer.from('value of word'), seededRandom(3)];
  const key = workerKeyOf(String(password));
  beforeEach(async () => {
    api = await new BackupCluster().start();
    for (const name of ['word', 'keys']) await api.addSecret(name);
    const repository = `--backup-repository ${bucket} --backup-password word --backup-credentials keys`;
    assert.equal((await api.shoal(`swarm update --backup manual ${repository}`)).code, 0);
  });
  afterEach(() => api.stop());

  function ordersOf(node: string): VolumeOrder[] {
    const { view } = api.backend;
    for (const one of workerKeyController.plan(view, api.now, random).transactions) api.backend.commit(one);
    const exchange = new VolumeWorkExchange({ store: view } as DispatcherContext);
    return exchange.ordersOf(api.nodeID(node)).Orders as VolumeOrder[];
  }

  /** Starts a backup on the worker, and plays the manager. Returns what each is told. */
  async function backUp(ofManager: VolumeWorkStatusInit = { State: 'done' }) {
    await api.call('POST', '/shoal/volumes/shop_data/backup', {});
    api.lead();
    const [early, addition] = [ordersOf('node2'), ordersOf('node1').find(({ Work }) => Work!.Action !== 'backup')];
    if (addition) api.reportOf(addition.Work!, ofManager);
    return { early, addition, access: ordersOf('node2')[0]?.Access };
  }

  it('is a key that never changes for a password', () => {
    assert.equal(workerKeyOf('word').toString(), 'd75abfb80e77c1aaf92714d1a2541e5b311f960aef1fbf01c8f8d74fee7ac0a7');
  });

  it('is a derived key, once a manager has created the repository and added it', async () => {
    const { early, addition, access } = await backUp();
    assert.deepEqual([early, addition!.Work!.Backup!.ExpectsRepository], [[], false]);
    assert.deepEqual([addition!.Access!.Password, addition!.Access!.WorkerKey], [password, key]);
    assert.deepEqual([access!.Password, access!.Passphrase.length, access!.WorkerKey], [key, 0, undefined]);
  });

  it('is still tried if the manager cannot reach an existing repository', async () => {
    const failure = { State: 'failed', Err: 'no route' } as const;
    assert.equal((await backUp(failure)).access, undefined);
    api.lead();
    assert.equal(api.records.find(({ ServiceName }) => ServiceName)!.Last!.Error, 'no route');
    await backUp();
    api.reportBackup();
    assert.deepEqual((await backUp(failure)).access!.Password, key);
  });

  it('is a derived key with a passphrase too, because earlier states were encrypted with the password', async () => {
    await api.addSecret('phrase');
    await api.shoal('swarm update --backup-passphrase phrase');
    assert.deepEqual((await backUp()).access!.Password, key);
  });

  it("is a derived key for a service's own repository, if that has a copy of the cluster's password", async () => {
    await api.call('POST', '/secrets/create', { Name: 'copy', Data: btoa(`${password}\n`) });
    await api.label(backupLabelsOf({ repository: `${bucket}/own`, password: 'copy' }));
    assert.deepEqual((await backUp()).access!.Password, key);
  });

  it("is the password of a service's own repository otherwise", async () => {
    await api.label(backupLabelsOf({ repository: '/mnt/own' }));
    const { addition, access } = await backUp();
    assert.deepEqual([addition, String(access!.Password)], [undefined, 'value of shop_key']);
  });

  it('gets a new key from a manager when the password is rotated', async () => {
    await api.label(backupLabelsOf({ repository: `${bucket}/own`, password: 'word' }));
    await api.shoal('swarm update --backup-repository /mnt/all');
    await api.call('POST', '/shoal/backup-password-rotation', { Secret: 'word', Password: btoa('new') });
    for (const one of passwordRotationController.plan(api.backend.view, api.now, random).transactions)
      api.backend.commit(one);
    const { Access } = ordersOf('node1').find(({ Work }) => Work!.Action === 'add-password')!;
    assert.deepEqual([Access!.WorkerKey, ordersOf('node2')], [workerKeyOf('new'), []]);
  });
});
