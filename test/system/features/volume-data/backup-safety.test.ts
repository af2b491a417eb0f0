import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { backupsBeforeChange } from '../../../../src/features/volume-data/backups/before-change.js';
import { verificationLabels } from '../../../../src/features/volume-data/backups/verification/labels.js';
import { trimCaches } from '../../../../src/features/volume-data/restic/program/cache.js';
import { BackupCluster, backupLabelsOf, bucket } from '../../../helpers/backup-cluster.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

describe('backup runs', () => {
  let api: BackupCluster;
  beforeEach(async () => {
    api = await new BackupCluster().start();
    api.now = Date.parse('2130-01-01T12:00:00Z');
  });
  afterEach(() => api.stop());

  const hour_ms = 3_600_000;
  const begin = async (settings = {}) => {
    await api.label(backupLabelsOf(settings));
    api.leadAtNextTime();
  };
  const runCommand = (line: string, status = {}) =>
    api.shoalWithSteps(line.replace(/^shoal |'/g, ''), [() => void api.lead(), () => api.reportBackup(status)]);
  const empty = { Snapshots: [{ ID: 'b2', Suspicion: 'it is empty' }] };
  const removals = () => [...api.backend.view.list('VolumeWork')].filter(({ Action }) => Action === 'forget');

  /** Two dumps on one node, into one repository, of which the first hangs. */
  async function beginTwo() {
    await api.addService('shop_files', 'shop', 'shop_uploads');
    await api.label(backupLabelsOf({ command: 'dump', timeout: '12h' }), 'shop_files');
    await begin({ command: 'dump', timeout: '12h' });
    api.reportBackup({ State: 'working', Step: 'saving' });
    assert.deepEqual([api.works.length, api.lead()! - api.now], [1, 20_000]);
    api.lead(api.lead());
    assert.deepEqual(
      api.works.map(({ Backup }) => Backup?.DefersRetention),
      [true, true],
    );
  }

  it('that look wrong are not good, and stay in the status until the printed command accepts one', async () => {
    await begin();
    api.reportBackup();
    const { code, out, err } = await runCommand('volume backup shop_data', empty);
    assert.equal(code, 1);
    assert.match(out, /^Found no data in shop_data: snapshot b2, 0B/m);
    assert.match(err, /looks wrong: it is empty\nRetention is stopped/);
    await runCommand('volume backup shop_data', { State: 'failed' });
    assert.match(api.records[0]!.LastGood!.SnapshotID, /^a1/);
    const { out: status } = await api.shoal('status');
    assert.match(status, /volume restore --force --from node2 shop_data\n.*\n.*--accept/);
    const accepted = await runCommand(/volume backup --accept.*/.exec(status)![0], {
      Expired: [{ ID: 'c3', Time: '2030-01-01T03:00:00Z', IsRemoved: true }],
    });
    assert.match(accepted.out, /^Removed snapshot c3 \(2030-01-01T03:00:00Z\)\.$/m);
    assert.deepEqual([api.records[0]!.LastGood!.IsAccepted, await api.problems()], [true, []]);
  });

  it('that hang past two planned times are cancelled, and then made, by the commands in the status', async () => {
    api.now = Date.parse('2020-01-01T12:00:00Z');
    await begin();
    await runCommand(commandIn((await api.shoal('status')).out, 'volume backup --cancel'));
    assert.deepEqual([api.works, api.records[0]!.Last?.IsCancelled], [[], true]);
    await runCommand(commandIn((await api.shoal('status')).out, 'volume backup'));
    assert.ok(api.records[0]!.LastGood);
  });

  for (const [what, settings, hasGoodOne, expected] of [
    ['restore the files', {}, true, /restore --force/],
    ['restore the dump beside the data', { command: 'dump' }, true, /restore --snapshot 11111111 --as/],
    ['list the snapshots, if no good one is known', {}, false, /volume backups/],
  ] as const) {
    it(`that look wrong make status advise first to ${what}`, async () => {
      await begin(settings);
      api.reportBackup(hasGoodOne ? { Snapshots: [{ ID: '1'.repeat(64) }] } : empty);
      api.leadAtNextTime();
      api.reportBackup(empty);
      api.setSnapshots({ IsDump: 'command' in settings });
      const command = (await api.problems())[0]!.Command!;
      assert.match(command, expected);
      const { code, err } = await api.shoal(command.replace('shoal ', '').replace('restore', 'restore -d'));
      assert.equal(code, 0, err);
    });
  }

  it('that look wrong leave the status after a restore, and the next is compared with what was restored', async () => {
    await begin();
    api.reportBackup(empty);
    api.setSnapshots({});
    await api.shoal('volume restore -d -f shop_data');
    api.complete();
    assert.equal(api.records[0]!.Suspect, null);
    api.leadAtNextTime();
    assert.equal(api.works[0]!.Backup!.RestoredSnapshotID, '1'.repeat(64));
  });

  it('without a time limit take turns, and leave their command running', async () => {
    await api.shoal('swarm update --volume-backup-timeout 0s');
    await api.addService('shop_files', 'shop', 'shop_uploads');
    await api.label(backupLabelsOf(), 'shop_files');
    await begin();
    api.reportBackup({ State: 'working', Step: 'saving' });
    api.lead(api.now + hour_ms);
    assert.deepEqual(
      api.works.map(({ Backup }) => Backup!.StopsCommand),
      [false],
    );
  });

  it('with a timeout of 0s are retried', async () => {
    await begin({ timeout: '0s' });
    api.reportBackup({ State: 'failed' });
    assert.ok(api.lead()! - api.now < hour_ms);
  });

  it('are not advised for data whose node is down', async () => {
    await begin();
    api.reportBackup(empty);
    api.commit({ Action: 'observe', Node: { ...api.backend.view.get('Node', 'n2'), Status: { State: 'down' } } });
    api.leadAtNextTime();
    const problems = (await api.problems()).filter(({ Code }) => Code!.startsWith('volume-backup'));
    assert.equal(problems.length, 2);
    assert.doesNotMatch(JSON.stringify(problems), /back up|shoal volume/i);
  });

  it('pass shell operators as arguments, with a warning unless they are quoted', async () => {
    const warningsOf = async (command: string) => (await api.label(backupLabelsOf({ command }))).text;
    assert.doesNotMatch(await warningsOf("psql -F '|' app"), /no shell/);
    assert.match(await warningsOf('psql -F | app'), /no shell runs the backup command/);
    api.leadAtNextTime();
    assert.deepEqual(api.works[0]!.Backup!.Command, ['psql', '-F', '|', 'app']);
  });

  it('into a given repository are accepted by the printed command too', async () => {
    const { err } = await runCommand(
      `volume backup --repository ${bucket} --password-secret shop_key shop_data`,
      empty,
    );
    await runCommand(/shoal .*/.exec(err)![0]);
    assert.equal(api.records[0]!.LastGood!.IsAccepted, true);
  });

  it('that look wrong are restored only by their ID, with a warning either way', async () => {
    await api.label();
    api.setSnapshots({ Histories: { shop_data: 'first' } }, { Suspicion: 'it is empty' });
    const named = await api.shoal('volume restore --dry-run --snapshot 2222 shop_data');
    assert.match(named.err, /snapshot 22222222 .* looks wrong: it is empty/);
    assert.match((await api.shoal('volume restore -d -f shop_data')).err, /skipped the newer snapshot 22222222/);
    assert.deepEqual([api.change.Restore!.SnapshotID[0], api.change.Restore!.Histories.shop_data], ['1', 'first']);
  });

  it('of another replica are restored only by their ID', async () => {
    await api.label();
    api.setSnapshots({ Series: `shop_db.2:shop_data${api.here}` });
    assert.match((await api.shoal('volume restore --dry-run shop_data')).err, /only another replica/);
  });

  it('continue their history after a move, which warns of a repository in a directory', async () => {
    await api.shoal('swarm update --volume-on-loss wait');
    await begin({ repository: '/srv/backups' });
    const history = api.works[0]!.Backup!.Histories.shop_data;
    api.reportBackup();
    const { text } = await api.call('POST', '/shoal/volumes/shop_data/move', { Node: 'node3' });
    assert.match(text, /the backups of shop_db are in \/srv\/backups on node2/);
    api.fill();
    api.complete();
    api.leadAtNextTime();
    const { ExpectsRepository, FormerNode } = api.works[0]!.Backup!;
    const { HistoryStartedAt } = api.backend.view.volumeOn('n3', 'shop_data')!;
    assert.deepEqual([HistoryStartedAt, ExpectsRepository, FormerNode], [history, false, 'node2']);
  });

  it('whose dump looks wrong hold up an image update', async () => {
    await begin({ command: 'dump' });
    api.reportBackup({ Snapshots: [{ ID: 'b2', Suspicion: 'it had errors' }] });
    const [{ view }, times] = [api.backend, { from_ms: api.now, now_ms: api.now, retry_ms: 1 }];
    const awaited = () => backupsBeforeChange(view, view.byName('Service', 'shop_db')!, times);

    assert.equal(awaited()?.failure, 'it had errors');
  });

  it('on a schedule have their removals named by the list of snapshots', async () => {
    await begin();
    api.reportBackup({ Expired: [{ ID: 'c3', Time: '2030-01-01T03:00:00Z', IsRemoved: true }, { ID: 'd4' }] });
    const { out, err } = await api.shoal('volume backups -q shop_data');
    assert.deepEqual(
      [out, err],
      ['', 'retention removed snapshot c3 (2030-01-01T03:00:00Z) after the last good backup of shop_db.1\n'],
    );
  });

  it('have a time limit and spare recent snapshots unless the owner turns that off', async () => {
    await api.shoal('swarm update --volume-backup-timeout 0s --volume-backup-keep-within 0s');
    await begin();
    assert.deepEqual([api.works[0]!.Backup!.KeepWithinMilliseconds, api.lead()], [0, undefined]);
    api.reportBackup();
    await api.shoal('swarm update --volume-backup-timeout= --volume-backup-keep-within=');
    api.leadAtNextTime();
    assert.deepEqual(
      [api.works[0]!.Backup!.KeepWithinMilliseconds, api.lead()! - api.now],
      [48 * hour_ms, 12 * hour_ms],
    );
  });

  it('end at their time limit, and are retried five times with backoff', async () => {
    await begin({ timeout: '10m' });
    const starts = Array.from({ length: 6 }, () => {
      api.lead(api.lead());
      assert.deepEqual([api.works, api.staged], [[], []]);
      api.lead(api.lead());
      return api.records[0]!.Run!.StartedAt.slice(11, 16);
    });
    assert.deepEqual(starts, ['03:11', '03:26', '03:51', '05:01', '09:11', '03:00']);
    assert.match(api.records[0]!.Last!.Error, /time limit of 10 min/);
  });

  it('that share a repository remove their expired snapshots together, once it is idle', async () => {
    await beginTwo();
    api.reportBackup({ Expired: [{ ID: 'c3' }] });
    assert.deepEqual(removals(), []);
    api.reportBackup({ Expired: [{ ID: 'd4' }] });
    assert.deepEqual(
      removals().map(({ Backup }) => Backup!.ExpiredIDs.toSorted()),
      [['c3', 'd4']],
    );
    api.reportOf(removals()[0]!, { State: 'done', Expired: ['c3', 'd4'].map((ID) => ({ ID, IsRemoved: true })) });
    api.lead();
    assert.deepEqual([removals(), api.records.map(({ Last }) => Last!.Expired[0]!.IsRemoved)], [[], [true, true]]);
  });

  it('that hang put that removal off for six hours, and its failure is reported', async () => {
    await beginTwo();
    api.reportBackup({ Expired: [{ ID: 'c3' }] });
    assert.equal(api.lead()! - api.now, 6 * hour_ms);
    api.lead(api.lead());
    api.reportOf(removals()[0]!, { State: 'failed', Err: 'append only' });
    api.lead();
    const details = (await api.problems()).map(({ Details }) => Details);
    assert.deepEqual([removals(), details], [[], ['older backups were not removed: append only']]);
  });
});

describe('the command of a test restore', () => {
  const { parse } = verificationLabels.command;

  it('is run by a shell if it has operators, and fails if a part of it does', () => {
    const outcomeOf = (line: string) => {
      const { status, stdout } = spawnSync('sh', parse(line).slice(1));
      return `${status} ${stdout}`.trim();
    };
    for (const line of [
      'echo a >/dev/null && echo b',
      'true&&echo b',
      'echo a | tr a b',
      'true; echo b',
      'echo b 2>&1',
      'A=b printenv A',
    ])
      assert.equal(outcomeOf(line), '0 b', line);
    assert.equal(outcomeOf('false; echo b'), '1');
  });

  it('needs no shell for such characters in quotes, a password or a URL', () => {
    for (const line of [`dump -c 'a; b && c' "x > \\" | y" \\; z`, 'dump -pa|b>$c;d', 'dump db://h/?a=1&b=2'])
      assert.equal(parse(line)[0], 'dump', line);
  });
});

describe("restic's cache", () => {
  it('loses unused repositories, and beyond its limit other files before indexes', () => {
    const root = mkdtempSync(join(tmpdir(), 'shoal-cache-'));
    try {
      const id = 'a'.repeat(64);
      const files = [`old/${id}/index`, `new/${id}/index`, `new/${id}/data`].map((part) => join(root, part, 'aa', id));
      for (const file of files) {
        mkdirSync(dirname(file), { recursive: true });
        writeFileSync(file, Buffer.alloc(100));
      }
      utimesSync(join(root, 'old', id), 0, 0);
      trimCaches(root);
      assert.deepEqual(files.map(existsSync), [false, true, true]);
      trimCaches(root, 150);
      assert.deepEqual(files.map(existsSync), [false, true, false]);
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});
