import assert from 'node:assert/strict';
import { backupController } from '../../../../src/features/volume-data/backups/controller.js';
import { backupsStatus } from '../../../../src/features/volume-data/backups/status.js';
import { VolumeWorkExchange } from '../../../../src/features/volume-data/work/orders.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { forgetMoves } from '../../../../src/manager/volumes/forget-moves.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { stackLabels } from '../../../helpers/reported-volumes.js';

describe('the leader, with backups of volumes,', () => {
  let api: BackupCluster;
  beforeEach(async () => {
    api = await new BackupCluster().start();
    api.now = Date.parse('2030-01-01T12:00:00Z');
  });
  afterEach(() => api.stop());

  const problems = () => backupsStatus.problems!(api.backend.view, api.now).map(({ Code, Details }) => [Code, Details]);
  const lastError = () => api.records[0]!.Last?.Error;
  const begin = async (settings = {}) => {
    await api.label(backupLabelsOf(settings));
    api.leadAtNextTime();
  };
  const addReplica = (node: string, slot: number) => {
    api.addVolume(node, 'shop_data', { Labels: stackLabels('shop') });
    api.addTask('shop_db', node, slot);
  };

  it('has nothing to do without their labels', () => {
    const { view } = api.backend;
    assert.deepEqual([api.lead(), api.records], [undefined, []]);
    for (const kind of ['Service', 'Task', 'Node', 'Volume'] as const) {
      const [after] = view.list(kind);
      assert.equal(backupController.concerns({ kind, id: after!.ID, after: after! }, view), false, kind);
    }
  });

  it('reports a secret that does not exist before any run is due', async () => {
    await api.label(backupLabelsOf({ password: 'misspelt' }));
    api.lead();
    const details = 'there is no secret misspelt in the stack shop, or outside of stacks';
    assert.deepEqual(problems(), [['volume-backup-failed', details]]);
  });

  it('starts one run at each planned time of the time zone, and one for all that were missed', async () => {
    await api.label(backupLabelsOf({ timezone: 'Europe/Berlin', keep: 'daily=7' }));
    assert.deepEqual([api.lead(), api.works], [Date.parse('2030-01-02T02:00:00Z'), []]);
    api.lead('2030-01-02T02:00:00Z');
    const [{ NodeID, Backup, CopyID, Repository, Stack } = assert.fail()] = api.works;
    assert.deepEqual([NodeID, Stack, Repository?.Location, api.staged], ['n2', 'shop', bucket, [CopyID]]);
    assert.deepEqual([Backup?.Series, { ...Backup?.Keep }], [`shop_db.1:shop_data${api.here}`, { daily: 7 }]);
    api.reportBackup();
    assert.deepEqual([api.works, api.staged, api.lead()], [[], [], Date.parse('2030-01-03T02:00:00Z')]);
    api.lead('2030-01-09T12:00:00Z');
    assert.deepEqual([Backup?.ExpectsRepository, api.works[0]!.Backup?.ExpectsRepository], [false, true]);
    api.reportBackup();
    assert.deepEqual([api.works, api.lead()], [[], Date.parse('2030-01-10T02:00:00Z')]);
  });

  it('forgets a planned time that a wrong clock has given', async () => {
    api.lead('2040-01-01T00:00:00Z');
    await api.label();
    assert.equal(api.lead('2030-01-01T12:00:00Z'), Date.parse('2030-01-02T03:00:00Z'));
  });

  it('gives the values of secrets to the node of the work alone, and stores none with it', async () => {
    await api.addSecret('s3');
    await begin({ credentials: 's3' });
    const [work] = api.works;
    api.commit(updateIfUnchanged('VolumeWork', { ...work, PeerNodeID: 'n3' }));
    const exchange = new VolumeWorkExchange({ store: api.backend.view } as never);
    const { Password, Credentials, Image } = exchange.ordersOf('n2').Orders![0]!.Access!;
    assert.deepEqual([String(Password), String(Credentials)], ['value of shop_key', 'value of s3']);
    assert.match(Image!, /^restic\/restic:/);
    assert.equal(exchange.ordersOf('n3').Orders![0]!.Access, null);
    const shown = JSON.stringify([work, api.records, (await api.call('GET', '/shoal/volume-backups')).body]);
    assert.doesNotMatch(shown, /value of|dmFsdWUgb2|"Buffer"/);
  });

  it('runs a command in the running task, in a series of its own and without a copy', async () => {
    await begin({ command: `sh -c 'pg_dump app | gzip'` });
    const { Command, TaskID, Series } = api.works[0]!.Backup!;
    assert.deepEqual([Command, TaskID, api.staged], [['sh', '-c', 'pg_dump app | gzip'], 'task1shop_db', []]);
    assert.equal(Series, `shop_db.1:shop_data:dump${api.here}`);
    api.reportBackup();
    api.observeTask('task1shop_db', { State: 'failed' });
    api.leadAtNextTime();
    assert.equal(lastError(), 'no task of shop_db is running, so the backup command cannot run');
  });

  it('cancels and skips the dumps of a stopped stack, without becoming overdue', async () => {
    await begin({ command: 'pg_dump app' });
    assert.equal((await api.call('POST', '/shoal/stacks/shop/stop')).status, 200);
    for (let day = 0; day < 4; day++) api.leadAtNextTime();
    const { Last, OverdueAt } = api.records[0]!;
    assert.deepEqual([api.works, Last?.IsCancelled, Date.parse(OverdueAt) > api.now], [[], true, true]);
  });

  it('gives each replica a series, and lets only one of them create the repository', async () => {
    addReplica('node3', 2);
    await begin();
    assert.deepEqual([api.works.length, api.records[1]!.Run?.Awaits], [1, 'another backup to open the repository']);
    api.reportBackup({ State: 'working', Step: 'staging' });
    const series = api.works.map(({ Backup }) => Backup?.Series);
    assert.deepEqual(series, [`shop_db.1:shop_data${api.here}`, `shop_db.2:shop_data${api.here}`]);
  });

  it('leaves out replicas that are scaled away, and volumes of other stacks', async () => {
    addReplica('node3', 2);
    const task = api.backend.view.get('Task', 'task2shop_db');
    api.commit(updateIfUnchanged('Task', { ...task, DesiredState: 'shutdown' }));
    const { Spec } = (await api.call('GET', '/services/shop_db')).body;
    Spec.TaskTemplate.ContainerSpec.Mounts.push({ Type: 'volume', Source: 'lent', Target: '/lent' });
    api.addVolume('node2', 'lent', { Labels: stackLabels('blog') });
    await api.deploy(Spec);
    api.addTask('shop_db', 'node2', 3);
    await api.label();
    assert.deepEqual(
      api.records.map(({ ID, Volumes }) => [ID, Volumes]),
      [['shop_db.1', ['shop_data']]],
    );
  });

  it('runs one at a time on a node, the one that has waited longest first', async () => {
    await api.addService('shop_files', 'shop', 'shop_uploads');
    await api.label(backupLabelsOf({ '': '@every 1s' }), 'shop_files');
    await begin({ '': '@every 1s' });
    const order = [0, 1, 2, 3].map(() => {
      const [work, ...others] = api.works;
      assert.deepEqual(others, []);
      api.now += 5_000;
      api.reportBackup();
      return work!.Volumes[0]!.Name;
    });
    assert.deepEqual(order, ['shop_data', 'shop_uploads', 'shop_data', 'shop_uploads']);
  });

  it('gives way to a move, and goes on in the same series on the new node', async () => {
    await begin();
    const [first] = api.works;
    await api.call('POST', '/shoal/volumes/shop_data/move', { Node: 'node3' });
    api.fill();
    api.lead();
    assert.deepEqual(api.works, [first]);
    api.commit(updateIfUnchanged('VolumeChange', { ...api.change, Phase: 'preparing' }));
    api.lead();
    assert.deepEqual([api.works, api.staged, api.records[0]!.Run?.Awaits], [[], [], 'the end of a move']);
    api.complete();
    api.lead();
    const [second] = api.works;
    assert.deepEqual([second?.NodeID, second?.Backup?.Series, api.records.length], ['n3', first!.Backup?.Series, 1]);
  });

  for (const [what, mishap, reason] of [
    ['restic fails', () => api.reportBackup({ State: 'failed', Err: 'wrong password' }), 'wrong password'],
    ['its node goes down', () => api.observeNode('node2', { Status: { State: 'down' } }), 'node2 is down'],
    ['the cluster is restored', () => api.commit(...forgetMoves(api.backend.view)), /restore of the cluster/],
  ] as const) {
    it(`ends a run and discards its copy if ${what}`, async () => {
      await begin();
      mishap();
      api.lead();
      assert.match(lastError()!, new RegExp(reason));
      assert.deepEqual([api.works, api.staged, problems()], [[], [], [['volume-backup-failed', lastError()]]]);
    });
  }

  for (const [mark, reason] of [
    ['IsMissing', 'node2 does not have the volume shop_data'],
    ['IsGivenUp', 'the data of the volume shop_data on node2 was given up, or has moved'],
  ] as const) {
    it(`does not back up a volume with the mark ${mark}`, async () => {
      api.commit(updateIfUnchanged('Volume', { ...api.backend.view.volumeOn('n2', 'shop_data'), [mark]: true }));
      await begin();
      assert.deepEqual([api.works, lastError()], [[], reason]);
    });
  }

  it('says so if no task has run with a volume', async () => {
    api.commit({ Action: 'remove', Kind: 'Task', ID: 'task1shop_db' });
    api.commit(updateIfUnchanged('Volume', { ...api.backend.view.volumeOn('n2', 'shop_data'), IsUnwritten: true }));
    await begin();
    assert.deepEqual([api.works, lastError()], [[], 'shop_db has no data in a named local volume of its own']);
    const { err } = await api.shoal(`volume backup --repository ${bucket} --password-secret shop_key shop_data`);
    assert.match(err, /no task has run with the volume shop_data on node2 yet/);
  });

  it('counts a snapshot as good although older ones were not removed', async () => {
    await begin();
    api.reportBackup({ State: 'working', Step: 'forgetting', Snapshots: [{ ID: 'b2' }] });
    api.observeNode('node2', { Status: { State: 'down' } });
    api.lead();
    assert.equal(api.records[0]!.LastGood?.SnapshotID, 'b2');
    assert.deepEqual(problems(), [['volume-retention-failed', 'older backups were not removed: node2 is down']]);
  });

  it('reports a backup that two planned times have passed without, until one succeeds', async () => {
    await api.shoal('swarm update --volume-backup-timeout 48h');
    await begin();
    api.lead('2030-01-03T03:00:00Z');
    assert.deepEqual(problems(), []);
    api.lead('2030-01-03T03:10:00Z');
    assert.deepEqual(problems(), [['volume-backup-old', 'A run has been in progress since 2030-01-02T03:00:00Z']]);
    api.reportBackup();
    assert.deepEqual(problems(), []);
  });

  it('stops when the labels are removed, and keeps the record of a good backup while its volume exists', async () => {
    await begin();
    api.reportBackup();
    await api.label({});
    assert.equal(api.lead('2031-01-01T00:00:00Z'), undefined);
    assert.deepEqual([api.records.map(({ NextAt }) => NextAt), api.works], [[''], []]);
  });

  it('stops when the labels are removed, and forgets the record after a month with --volume-on-loss start-empty', async () => {
    await api.shoal('swarm update --volume-on-loss start-empty');
    await begin();
    api.reportBackup();
    await api.label({});
    const end_ms = api.lead();
    assert.deepEqual([end_ms, api.records[0]!.NextAt], [Date.parse('2030-02-01T03:00:00Z'), '']);
    api.lead(end_ms);
    assert.deepEqual([api.records, api.works], [[], []]);
  });

  it('removes a listing that its manager has left', () => {
    api.listing = undefined;
    api.commit({ Action: 'create', VolumeWork: { ID: 'left', Action: 'snapshots', NodeID: 'n2' } });
    const end_ms = api.lead(Date.now());
    assert.equal(api.backend.view.count('VolumeWork'), 1);
    api.lead(end_ms);
    assert.equal(api.backend.view.count('VolumeWork'), 0);
  });
});
