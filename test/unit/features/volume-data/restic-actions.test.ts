import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { stateName } from '../../../../src/features/volume-data/backups/state-snapshots.js';
import { findSuspicion } from '../../../../src/features/volume-data/backups/suspect-snapshots.js';
import type { BackupMachine } from '../../../../src/features/volume-data/machine/backup-machine.js';
import { listedSnapshots_max } from '../../../../src/features/volume-data/restic/actions.js';
import { describeSnapshot, tagsOf } from '../../../../src/features/volume-data/restic/program/snapshot-tags.js';
import { workActions } from '../../../../src/features/volume-data/work/actions.js';
import type { WorkContext } from '../../../../src/features/volume-data/work/work-context.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { BackupSnapshot, VolumeWorkInit } from '../../../../src/model/types.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

async function statusAfter(init: VolumeWorkInit, backups: Partial<BackupMachine>, more = {}) {
  const order = complete('VolumeOrder', { Work: { Repository: { Location: '/backups' }, ...init }, Access: {} });
  const status = complete('VolumeWorkStatus', {});
  const report = (fields: object) => Object.assign(status, fields);
  const context = {
    machine: { backups },
    order,
    work: order.Work,
    clock: new ManualClock(),
    report,
    secretsOf: () => [],
    ...more,
  };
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

  it("removes only the manual dumps of stack tokens after such a dump, and none of an administrator's", async () => {
    const saved: BackupSnapshot[] = [];
    const removed: string[] = [];
    const backups: Partial<BackupMachine> = {
      prepare: async () => [...saved],
      async save(_, request) {
        const tags = tagsOf({ ...request, is: 'save', isDump: true, live: {} }, [], '');
        saved.push(describeSnapshot({ id: `${saved.length}`, time: snapshots[0]!.Time, paths: [], tags }));
        return saved.at(-1)!;
      },
      forget: async (_use, _series, ids) => void removed.push(...ids),
    };
    for (const IsByStackToken of [false, true, true])
      await statusAfter({ ...dump, Backup: { ...dump.Backup, IsByStackToken } }, backups);
    assert.deepEqual(removed, ['1']);
  });

  it('pauses no task again after a pause that was too long, until a pass is short enough', async () => {
    let [now_ms, pass_ms, pauses] = [0, 40_000, 0];
    const pass = async () => {
      now_ms += pass_ms;
      return { sent_bytes: 0 };
    };
    const transfer = { pass, async commit() {}, async close() {} };
    const machine = {
      backups: { prepare, save: async () => snapshots[4]! },
      async remove() {},
      send: async () => transfer,
      users: async () => [{ isRunning: true }],
      freeze: async () => ({ thaw: async () => pauses++ }),
    };
    const more = {
      machine,
      clock: { now: () => now_ms, monotonic: () => now_ms },
      signal: new AbortController().signal,
    };
    const work = { Action: 'backup', CopyID: 'copy', Volumes: [{ Name: 'db' }], Backup: { HasExceededPause: true } };
    await assert.rejects(statusAfter(work, {}, more), /not paused again.*40.0 s/);
    pass_ms = 1_000;
    await statusAfter(work, {}, more);
    assert.equal(pauses, 1);
  });

  it('removes what a restore has replaced after 30 days', async () => {
    const onDay = (day: number, Series: string) => ({
      ...snapshots[2]!,
      ID: `${Series} ${day}`,
      Series,
      Time: new Date(day * 86_400_000).toISOString(),
    });
    const earlier = [onDay(0, '_replaced.db'), onDay(0, '_replaced.web'), onDay(1, '_replaced.db')];
    const { Expired } = await statusAfter(dump, {
      prepare: async () => earlier,
      save: async () => onDay(31, 'db'),
      async forget() {},
    });
    assert.deepEqual(
      Expired.map(({ ID }) => ID),
      ['_replaced.db 0'],
    );
  });

  it('removes no older backup after one that the leader knows to be wrong', async () => {
    const save: BackupMachine['save'] = async (_, { baseline }) => ({
      ...snapshots[4]!,
      Suspicion: findSuspicion(snapshots[4]!, baseline!),
    });
    const { Snapshots, Expired } = await statusAfter(
      { ...dump, Backup: { ...dump.Backup, Suspicion: 'mixed' } },
      { prepare, save },
    );
    assert.deepEqual([Snapshots[0]!.Suspicion, Expired], ['mixed', []]);
  });

  it("tells a cluster's recovery from other restores in place", async () => {
    const found: unknown[] = [];
    const restoreInPlace: BackupMachine['restoreInPlace'] = async (_, { isRecovery }) => void found.push(isRecovery);
    const machine = { backups: { restoreInPlace }, create: async () => {} };
    for (const order of [{}, { RequiresEmptyDirectories: true }])
      await statusAfter({ Action: 'restore', Restore: { Repository: {}, InPlace: {}, ...order } }, {}, { machine });
    assert.deepEqual(found, [undefined, true]);
  });

  it('cancels a restore in place only while no file is known to have changed', async () => {
    const aborted: boolean[] = [];
    for (const findings of [[], [false], [false, true]]) {
      const restoreInPlace: BackupMachine['restoreInPlace'] = async (use) => {
        for (const IsUndecided of findings) use.onFinding!({ IsUndecided });
        for (let turn = 0; turn < 3; turn++) await setImmediate();
        aborted.push(use.signal.aborted);
      };
      const machine = { backups: { restoreInPlace }, users: async () => [] };
      const more = {
        machine,
        signal: new AbortController().signal,
        untilChange: () => setImmediate(),
      };
      await statusAfter({ Action: 'install', Restore: { Repository: {}, InPlace: { IsCancelled: true } } }, {}, more);
    }
    assert.deepEqual(aborted, [false, true, false]);
  });

  it('removes no older backup after one that has failed', async () => {
    let forgotten = 0;
    const backups = { prepare, save: () => Promise.reject(new Error('full')), forget: async () => void forgotten++ };
    await assert.rejects(statusAfter(dump, backups), /full/);
    assert.equal(forgotten, 0);
  });
});

describe('the backup of a cluster state with images', () => {
  let repository: BackupSnapshot[];
  let read: string[];
  beforeEach(() => {
    [repository, read] = [[], []];
  });

  let count = 0;
  const backups: Partial<BackupMachine> = {
    prepare: async () => [...repository],
    readDump: async () => Buffer.alloc(0),
    async save(_, { series: Series, volumes, images = [] }) {
      repository.push(
        complete('BackupSnapshot', {
          ID: `${count++}`,
          Time: new Date(0).toISOString(),
          Series,
          Volumes: [...volumes],
          Images: [...images],
        }),
      );
      return repository.at(-1)!;
    },
    async forget(_use, _series, ids) {
      repository = repository.filter(({ ID }) => !ids.includes(ID));
    },
  };
  let id = 'first';
  async function locate(reference: string) {
    if (reference.startsWith('gone')) return undefined;
    const readArchive = (_: unknown, save: () => Promise<unknown>) => save().then(() => read.push(reference));
    return { id, isLocal: !reference.includes('public'), readArchive };
  }
  const host = { async *backUpState() {}, isInRegistry: async (reference: string) => reference.includes('public') };
  const backUp = (Images: string[], cluster = 'here') =>
    statusAfter(
      {
        Action: 'backup',
        Volumes: [{ Name: stateName }],
        Backup: {
          Series: `volume:${stateName}@${cluster}`,
          Command: ['state'],
          Keep: { last: 2 },
          Images: Images.map((Reference) => ({ Reference })),
        },
      },
      backups,
      { signal: new AbortController().signal, images: { locate }, host },
    );
  const savedImages = () =>
    repository.flatMap(({ Volumes: [name] }) => /^_image.app-shoal-(.*)/.exec(name!)?.[1] ?? []);

  it('reads an image once, and removes it with the last state of its cluster that needs it', async () => {
    await backUp(['app@other'], 'elsewhere');
    for (const key of ['one', 'one', 'one', 'two']) await backUp([`app@${key}`]);
    assert.deepEqual(savedImages(), ['other', 'one', 'two']);
    await backUp(['app@two']);
    assert.deepEqual([savedImages(), read.length], [['other', 'two'], 3]);
  });

  it('leaves out the images of registries, whether or not a node has them', async () => {
    const { ImageError } = await backUp(['public@one', 'gone-public@one', 'public:1']);
    assert.deepEqual([read, ImageError], [[], '']);
  });

  it('saves a mounted tag again when it has moved, and keeps only its last image', async () => {
    for (id of ['first', 'first', 'second', 'second']) await backUp(['app:1']);
    const kept = repository.flatMap(({ Volumes, Images }) => (Volumes[0] === stateName ? [] : Images));
    assert.deepEqual([read.length, kept], [2, ['second']]);
  });

  it('saves the state and the other images if one is gone, and names that', async () => {
    const { Snapshots, ImageError } = await backUp(['gone@one', 'app@two']);
    assert.deepEqual(
      [Snapshots.length, savedImages(), ImageError],
      [1, ['two'], 'the image gone was not saved: no available node has it, and no registry provides it'],
    );
  });
});
