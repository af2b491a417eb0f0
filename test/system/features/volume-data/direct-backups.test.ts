import assert from 'node:assert/strict';
import { workOf } from '../../../../src/features/volume-data/changes/progress.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { holdingChangeOf } from '../../../../src/manager/volumes/changes.js';
import type { VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { BackupCluster, backupLabelsOf } from '../../../helpers/backup-cluster.js';
import { mounting } from '../../../helpers/reported-volumes.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

describe('backups of large volumes', () => {
  let api: BackupCluster;
  beforeEach(async () => {
    api = await new BackupCluster().start();
    await api.label();
    api.setSnapshots({});
  });
  afterEach(() => api.stop());

  const post = (action: string, body: object, token = {}) =>
    api.call('POST', `/shoal/volumes/shop_data/${action}`, body, token);

  function report(action: 'restore' | 'install', Status: VolumeWorkStatusInit): void {
    api.reportOf(workOf(api.backend.view, api.change, action)!, Status);
    api.advance();
  }

  async function stopForRestore(Path = ''): Promise<void> {
    await post('restore-in-place', { Replace: true, Path });
    api.advance();
    report('restore', { State: 'done' });
    api.observeTask('task1shop_db', { State: 'shutdown' });
    api.advance();
  }

  /** Also forgets the change, as the leader does after a day. */
  async function restoreHalf(path: string): Promise<void> {
    await stopForRestore(path);
    report('install', { State: 'failed', IsUndecided: true });
    api.fail('it was cancelled');
    api.commit({ Action: 'remove', Kind: 'VolumeChange', ID: api.change.ID });
  }
  const partialRestore = async () => (await api.problems()).find(({ Message }) => Message!.includes('partly restored'));

  it('become direct only by the offered command, and remember a pause that was too long', async () => {
    api.leadAtNextTime();
    api.reportBackup({ State: 'failed', Err: 'too long', OversizedVolume: 'shop_data', HasExceededPause: true });
    const { Details } = (await api.problems())[0]!;
    assert.match(Details!, /not a database.*in the stack file/);
    api.lead(api.now + 61_000);
    assert.deepEqual([api.works[0]!.Backup!.HasExceededPause, api.works[0]!.Backup!.Direct], [true, []]);
    api.reportBackup();
    await api.shoal(argumentsIn(Details!).join(' '));
    api.leadAtNextTime();
    const { HasExceededPause, Direct } = api.works[0]!.Backup!;
    assert.deepEqual([HasExceededPause, Direct, api.staged], [false, ['shop_data'], []]);
  });

  it('warn of paths that lie in no volume, and refuse wildcards', async () => {
    assert.equal((await api.label(backupLabelsOf({ exclude: '/data/*.log' }))).status, 400);
    await api.label(backupLabelsOf({ exclude: '/data/cache/,/database', direct: '/data/photos' }));
    assert.match(
      (await post('backup', {})).body.Warnings.join(),
      /\/data\/photos in .* no effect.*\/database in .* no effect/,
    );
    api.lead();
    assert.deepEqual([api.works[0]!.Backup!.Excluded, api.works[0]!.Backup!.Direct], [['shop_data/cache'], []]);
  });

  it("are made direct and used by their stack's operators alone", async () => {
    const [shop, blog, viewer] = [
      await api.tokenOf('shop', 'operate', 'shop'),
      await api.tokenOf('blog', 'operate', 'blog'),
      await api.tokenOf('viewer', 'view'),
    ];
    assert.equal((await api.label(backupLabelsOf({ direct: '/data', exclude: '/b' }), 'shop_db', shop)).status, 200);
    for (const action of ['snapshot-files', 'restore-in-place?dryRun=true']) {
      const status = async (token: object, Path = '/a') => (await post(action, { Path }, token)).status;
      assert.deepEqual(
        [await status(shop), await status(blog), await status(viewer), await status(shop, '../b')],
        [200, 400, 403, 400],
      );
    }
  });

  it('never put what a restore has replaced in the place of a whole volume', async () => {
    api.setSnapshots({}, { Series: `_replaced.shop_db.1:shop_data${api.here}`, Path: '/a' });
    assert.match((await post('restore?dryRun=true', {})).body.Snapshot.ID, /^1111/);
    for (const action of ['restore', 'restore-in-place'])
      assert.match((await post(action, { Snapshot: '22', Replace: true })).text, /--path \/a --snapshot 22222222/);
  });

  it('hold the tasks of a half restored volume until its owner cancels, and keep the volume then', async () => {
    await stopForRestore();
    report('install', { State: 'failed', Err: 'no network', IsUndecided: true, Snapshots: [{ ID: 'ab' }] });
    api.advance();
    assert.equal(api.change.Awaits, 'a retry: no network');
    await api.call('POST', `/shoal/volume-moves/${api.change.ID}/cancel`);
    api.advance();
    assert.deepEqual([api.change.Phase, api.change.Restore!.InPlace!.FormerSnapshotID], ['failed', 'ab']);
    assert.equal((await api.problems())[0]!.Command, 'shoal volume restore shop_data --in-place --snapshot 11111111');
    assert.deepEqual(
      [api.backend.view.volumeOn('n2', 'shop_data')!.IsGivenUp, api.backend.view.count('VolumeCopy')],
      [false, 0],
    );
  });

  it('of a global service have a series for each node, whose restore holds only the task there', async () => {
    const { view } = api.backend;
    await api.label({});
    await api.deploy(mounting('agent', '', { Source: 'metrics' }, [], { Mode: { Global: {} } }));
    const { ID: ServiceID, Spec } = view.byName('Service', 'agent')!;
    for (const number of [2, 3]) {
      const NodeID = `n${number}`;
      const own = {
        ID: NodeID,
        ServiceID,
        ServiceName: 'agent',
        Slot: 0,
        NodeID,
        TargetNodeID: NodeID,
        Spec: Spec!.TaskTemplate,
      };
      api.commit({ Action: 'create', Task: { ...view.get('Task', 'task1shop_db'), ...own } });
      api.addVolume(`node${number}`, 'metrics');
    }
    await api.label(backupLabelsOf({ password: 'shop_key' }), 'agent');
    api.lead(api.now + 86_400_000);
    const first = api.works[0]!.Backup!.Series;
    api.reportBackup();
    assert.deepEqual(
      [first, api.works[0]!.Backup!.Series],
      ['n2', 'n3'].map((id) => `agent.node-${id}:metrics${api.here}`),
    );
    api.setSnapshots({ Series: first, Volumes: ['metrics'], Stack: '' });
    assert.match((await api.shoal('volume restore -df --from node3 metrics')).err, /only another replica/);
    await api.shoal('volume restore -df --from node2 metrics');
    api.commit(updateIfUnchanged('VolumeChange', { ...api.change, Phase: 'stopping' }));
    assert.deepEqual(
      ['n2', 'n3'].filter((id) => holdingChangeOf(view, { serviceName: 'agent', slot: 0 }, id)),
      ['n2'],
    );
  });

  for (const covering of ['/a', ''])
    it(`report a half restored path until a restore of ${covering || 'the volume'} covers it`, async () => {
      await restoreHalf('/a/b');
      for (const path of ['/a/b/c', covering]) {
        assert.ok(await partialRestore());
        await stopForRestore(path);
        report('install', { State: 'done' });
      }
      assert.equal(await partialRestore(), undefined);
    });

  it('are suspect after half a restore, until the owner accepts the files', async () => {
    await restoreHalf('');
    api.leadAtNextTime();
    assert.match(api.works[0]!.Backup!.Suspicion, /partly restored/);
    api.reportBackup();
    await api.shoal(`${argumentsIn((await partialRestore())!.Details!).join(' ')} --detach`);
    api.lead();
    assert.deepEqual([await partialRestore(), api.works[0]!.Backup!.Suspicion], [undefined, '']);
  });

  it('hold the tasks of a cancelled restore until its node says that no file has changed', async () => {
    await stopForRestore();
    await api.call('POST', `/shoal/volume-moves/${api.change.ID}/cancel`);
    api.advance();
    assert.equal(workOf(api.backend.view, api.change, 'install')!.Restore!.InPlace!.IsCancelled, true);
    report('install', { State: 'failed', Err: 'cancelled' });
    assert.deepEqual([api.change.Phase, await partialRestore()], ['failed', undefined]);
  });

  it('are restored only as a copy from a damaged repository', async () => {
    api.leadAtNextTime();
    api.reportBackup({ Damage: 'a pack is missing' });
    assert.match((await post('restore-in-place', { Replace: true })).text, /is damaged: repair it/);
    assert.equal((await post('restore', { Replace: true })).status, 201);
  });

  it('are restored in place without what is excluded today, unless the path names it', async () => {
    await api.label(backupLabelsOf({ exclude: '/data/a/b' }));
    const excluded = async (Path: string) =>
      (await post('restore-in-place?dryRun=true', { Path })).body.Move.InPlace.Excluded ?? [];
    assert.deepEqual(
      [await excluded(''), await excluded('/a'), await excluded('/a/b/c')],
      [['shop_data/a/b'], ['shop_data/a/b'], []],
    );
  });

  it('refuse a backup command, which would replace their files', async () => {
    for (const setting of ['direct', 'exclude'])
      assert.match(
        (await api.label(backupLabelsOf({ [setting]: '/data', command: 'dump' }))).text,
        /cannot be combined/,
      );
  });

  it('offer the restore of a path first when data has shrunk', async () => {
    for (const Suspicion of ['', 'it shrank']) {
      api.leadAtNextTime();
      api.reportBackup({ Snapshots: [{ ID: 'ab', Suspicion }] });
    }
    assert.match((await api.problems())[0]!.Remedy!, /add --path; otherwise a restore rolls back all of shop_data/);
  });

  it('begin no restore of a path that the snapshot lacks or excludes', async () => {
    api.setSnapshots({ Excluded: ['shop_data/cache'] });
    const { listing } = api;
    Object.defineProperty(api, 'listing', {
      get: () => (api.listings.at(-1)!.SnapshotFilter!.Path ? { State: 'failed', Err: 'it has no /x' } : listing),
    });
    assert.match((await api.shoal('volume restore -df --path /x shop_data')).err, /has no \/x/);
    assert.match((await api.shoal('volume restore -df --path /cache/x shop_data')).err, /is excluded/);
    assert.deepEqual(api.changes, []);
  });
});
