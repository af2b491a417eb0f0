import assert from 'node:assert/strict';
import {
  findSuspicion,
  preferredSnapshots,
  snapshotWarnings,
} from '../../../../src/features/volume-data/backups/suspect-snapshots.js';
import type { BackupMachine } from '../../../../src/features/volume-data/machine/backup-machine.js';
import { backUp } from '../../../../src/features/volume-data/restic/actions.js';
import type { WorkContext } from '../../../../src/features/volume-data/work/work-context.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { BackupOrderInit, BackupSnapshot, BackupSnapshotInit } from '../../../../src/model/types.js';

const hour_ms = 3_600_000;
const timeOf = (hour: number) => new Date(Date.UTC(2030, 0, 1) + hour * hour_ms).toISOString();
const Series = 'db.1:data:dump@here';
const snapshotAt = (hour: number, fields: BackupSnapshotInit = {}) =>
  complete('BackupSnapshot', {
    ID: String(hour),
    Time: timeOf(hour),
    Series,
    Volumes: ['data'],
    IsDump: true,
    Size: 1000,
    ...fields,
  });

describe('retention of backups', () => {
  let stored: BackupSnapshot[];
  beforeEach(() => {
    stored = [];
  });
  const hours = () => stored.map(({ ID }) => Number(ID));
  const recent = { KeepWithinMilliseconds: 48 * hour_ms };

  /** Runs a node's work, by default with last=1. Returns the suspicion or the warning. */
  async function backUpAt(hour: number, settings: BackupOrderInit = {}, found: BackupSnapshotInit = {}) {
    const Backup = { Series, Command: ['dump'], Keep: { last: 1 }, Histories: { data: timeOf(0) }, ...settings };
    const order = complete('VolumeOrder', {
      Work: { Repository: {}, Volumes: [{ Name: 'data' }], Backup },
      Access: {},
    });
    const backups: Partial<BackupMachine> = {
      prepare: async () => [...stored],
      async save(_, { histories, baseline }) {
        const snapshot = snapshotAt(hour, { Histories: { ...histories }, ...found });
        stored.push({ ...snapshot, Suspicion: baseline ? findSuspicion(snapshot, baseline) : '' });
        return stored.at(-1)!;
      },
      async forget(_, __, ids) {
        stored = stored.filter(({ ID }) => !ids.includes(ID));
      },
    };
    const status = complete('VolumeWorkStatus', {});
    const [clock, report] = [
      { now: () => Date.parse(timeOf(hour)) },
      (fields: object) => Object.assign(status, fields),
    ];
    await backUp({
      machine: { backups },
      order,
      work: order.Work,
      clock,
      secretsOf: () => [],
      report,
    } as unknown as WorkContext);
    return status.Snapshots[0]!.Suspicion || status.Warning;
  }

  it("keeps last night's snapshot after a manual backup on the same day", async () => {
    for (const hour of [3, 27, 35, 51]) await backUpAt(hour, { ...recent, Keep: { daily: 7, weekly: 4 } });
    assert.deepEqual(hours(), [3, 27, 35, 51]);
  });

  it('keeps the weekly snapshot with last=1, however many manual backups follow a mistake', async () => {
    for (const hour of [0, 168, 300, 301, 302]) await backUpAt(hour, recent);
    assert.deepEqual(hours(), [168, 300, 301, 302]);
  });

  it('stops at a much smaller backup, until one is accepted', async () => {
    await backUpAt(0);
    for (const hour of [100, 200])
      assert.equal(await backUpAt(hour, {}, { Size: 400 }), 'it shrank from 1000B to 400B');
    assert.deepEqual([hours(), preferredSnapshots(stored)], [[0, 100, 200], [stored[0]]]);
    await backUpAt(300, { ...recent, IsAccepted: true }, { Size: 400 });
    assert.deepEqual(hours(), [0, 200, 300]);
    assert.deepEqual([await backUpAt(400, recent, { Size: 400 }), hours()], ['', [300, 400]]);
  });

  it('stops if one volume shrinks beside a large one', async () => {
    await backUpAt(0, {}, { Sizes: { data: 100 } });
    assert.equal(await backUpAt(1, {}, { Sizes: { data: 0 } }), 'data shrank from 100B to 0B');
  });

  it('stops at an empty backup and at errors of a dump, unless the same were accepted', async () => {
    for (const [hour, found] of [{ Size: 0 }, { DumpErrors: '03:00 error: no privilege' }].entries()) {
      assert.match(await backUpAt(hour * 10, {}, found), /is empty|had errors/);
      await backUpAt(hour * 10 + 1, { IsAccepted: true }, found);
      assert.equal(await backUpAt(hour * 10 + 2, {}, found), '');
    }
    assert.equal(await backUpAt(20, {}, { DumpErrors: '04:15 error: no privilege' }), '');
    assert.match(await backUpAt(21, {}, { DumpErrors: 'error: no table' }), /no table/);
  });

  it('goes on after the errors of a dump that were accepted before they were masked', async () => {
    const Command = ['dump', '--password=postgres'];
    await backUpAt(0, { Command, IsAccepted: true }, { DumpErrors: 'error: postgres has no privilege' });
    assert.equal(await backUpAt(1, { Command }, { DumpErrors: 'error: ******** has no privilege' }), '');
  });

  it('goes on for a volume that may be empty, unless it has had data', async () => {
    const emptyAt = (hour: number, createdAt: number) =>
      backUpAt(hour, { MayBeEmpty: true, Histories: { data: timeOf(createdAt) } }, { Size: 0 });
    assert.deepEqual([await emptyAt(1, -1), await emptyAt(2, 0), await backUpAt(3)], ['', '', '']);
    assert.match(await emptyAt(4, 0), /shrank/);
    assert.match(await emptyAt(6, 5), /recreated/);
  });

  it('removes nothing from a damaged repository', async () => {
    for (const hour of [1, 2]) await backUpAt(hour, { IsRepositoryDamaged: true });
    assert.deepEqual(hours(), [1, 2]);
  });

  it('spares the snapshots of another stack, and those with a volume that the service no longer has', async () => {
    stored = [snapshotAt(1, { Stack: 'blog', Size: 9000 }), snapshotAt(2, { Volumes: ['data', 'former'] })];
    assert.deepEqual([await backUpAt(3), hours()], ['', [1, 2, 3]]);
  });

  it('goes on if a volume shrinks that each new task empties', async () => {
    for (const [hour, cache] of [9000, 0].entries())
      assert.equal(
        await backUpAt(hour, {}, { Volumes: ['data', 'cache'], Size: 9 + cache, Sizes: { data: 9, cache } }),
        '',
      );
  });

  it('goes on after the restore of a much smaller snapshot', async () => {
    stored = [snapshotAt(1), snapshotAt(2, { Size: 9000 })];
    assert.equal(await backUpAt(3, { RestoredSnapshotID: '1' }), '');
  });

  it('judges a volume that 0.3.0 may have moved by its size alone', async () => {
    stored = [snapshotAt(-1)];
    assert.match(await backUpAt(1, {}, { Size: 10 }), /shrank/);
    assert.deepEqual([await backUpAt(2), hours()], ['', [-1, 2]]);
  });

  it('never removes the snapshots of a former history, even if the new volume is as large and is accepted', async () => {
    await backUpAt(1);
    const anew = { Histories: { data: timeOf(2) } };
    assert.match(await backUpAt(3, anew), /data was recreated, without the data of snapshot 1 /);
    await backUpAt(4, { ...anew, IsAccepted: true });
    assert.deepEqual([await backUpAt(5, anew), hours()], ['', [1, 5]]);
    assert.deepEqual([await backUpAt(6), hours()], ['', [5, 6]]);
  });

  it('counts the snapshots of 0.3.0 since the volume was created, and none of other replicas or clusters', async () => {
    const others = ['db.2:data:dump@here', 'db.1:data:dump@there'].map((Series, at) =>
      snapshotAt(2 + at, { Series, Size: 9000 }),
    );
    stored = [snapshotAt(-1), snapshotAt(1), ...others];
    assert.deepEqual([await backUpAt(4), hours()], ['', [-1, 2, 3, 4]]);
  });

  it('removes nothing while a snapshot from a wrong clock would be kept in the place of the newest', async () => {
    await backUpAt(24);
    assert.match(await backUpAt(1), /is in the future/);
    assert.equal(stored.length, 2);
  });

  it('stops if a directory lacks the backups that were made before a move', async () => {
    assert.match(await backUpAt(1, { FormerNode: 'node2' }), /lacks the backups made on node2/);
    stored = [snapshotAt(1)];
    assert.equal(await backUpAt(2, { FormerNode: 'node2' }), '');
  });
});

describe('a restore of a snapshot of 0.3.0', () => {
  it('warns if another one is much larger', () => {
    const snapshots = [snapshotAt(1), snapshotAt(2, { Size: 10 }), snapshotAt(3, { Size: 10 })];
    assert.match(snapshotWarnings(snapshots, snapshots[2]!).join(), /less than half the size of 1 /);
    assert.deepEqual(snapshotWarnings(snapshots, snapshots[0]!), []);
  });
});
