import assert from 'node:assert/strict';
import type { BackupMachine } from '../../../../src/features/volume-data/machine/backup-machine.js';
import { listedSnapshots_max } from '../../../../src/features/volume-data/restic/actions.js';
import { workActions } from '../../../../src/features/volume-data/work/actions.js';
import type { WorkContext } from '../../../../src/features/volume-data/work/work-context.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { VolumeWorkInit } from '../../../../src/model/types.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

async function statusAfter(init: VolumeWorkInit, backups: Partial<BackupMachine>) {
  const order = complete('VolumeOrder', { Work: { Repository: { Location: '/backups' }, ...init }, Access: {} });
  const status = complete('VolumeWorkStatus', {});
  const report = (fields: object) => Object.assign(status, fields);
  const context = { machine: { backups }, order, work: order.Work, clock: new ManualClock(), report };
  await workActions[init.Action!]!(context as unknown as WorkContext);
  return status;
}

const snapshots = Array.from({ length: 1000 }, (_, at) =>
  complete('BackupSnapshot', {
    ID: `${at}f`,
    Time: new Date(0).toISOString(),
    Volumes: [at === 0 ? 'rare' : 'db'],
    Stack: at === 1 ? 'blog' : 'shop',
  }),
);

describe('work with backups on a node', () => {
  const listed = (init: VolumeWorkInit) =>
    statusAfter({ Action: 'snapshots', ...init }, { list: async () => snapshots });
  const dump = { Action: 'backup', Backup: { Series: 'db', Command: ['dump'], Keep: { last: 1 } } };
  const prepare = async () => snapshots.slice(2, 4);

  it('lists the newest snapshots, and counts the others', async () => {
    const { Snapshots, OlderSnapshots } = await listed({});
    assert.deepEqual([Snapshots, OlderSnapshots], [snapshots.slice(-listedSnapshots_max), 1000 - listedSnapshots_max]);
  });

  it('lists the last good snapshot, however many suspect ones follow it', async () => {
    const list = async () => snapshots.map((one, at) => ({ ...one, Suspicion: at > 5 ? 'it is empty' : '' }));
    assert.equal((await statusAfter({ Action: 'snapshots' }, { list })).Snapshots[0]!.ID, '5f');
  });

  it('finds older ones by volume, stack or id', async () => {
    const inits = [
      { Volumes: [{ Name: 'rare' }] },
      { SnapshotFilter: { Stacks: ['blog'] } },
      { SnapshotFilter: { IDPrefix: '2f' } },
    ];
    for (const [at, init] of inits.entries()) assert.deepEqual((await listed(init)).Snapshots, [snapshots[at]]);
  });

  it('leaves a backup good, with a warning, if older ones cannot be removed', async () => {
    const forget = () => Promise.reject(new Error('append only'));
    const [save, list] = [async () => snapshots[4]!, async () => [snapshots[3]!]];
    const { Snapshots, Warning, Expired } = await statusAfter(dump, { prepare, save, forget, list });
    assert.deepEqual(
      Expired.map(({ ID, IsRemoved }) => `${ID} ${IsRemoved}`),
      ['2f true', '3f false'],
    );
    assert.deepEqual([Snapshots, Warning], [[snapshots[4]], 'older backups were not removed: append only']);
  });

  it('removes no older backup after one that has failed', async () => {
    let forgotten = 0;
    const backups = { prepare, save: () => Promise.reject(new Error('full')), forget: async () => void forgotten++ };
    await assert.rejects(statusAfter(dump, backups), /full/);
    assert.equal(forgotten, 0);
  });
});
