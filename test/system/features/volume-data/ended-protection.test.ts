import assert from 'node:assert/strict';
import { dryRunQuery } from '../../../../src/cli/base/output/dry-run.js';
import { endedBackupsStatus } from '../../../../src/features/volume-data/backups/ended-backups.js';
import { backupsStatus } from '../../../../src/features/volume-data/backups/status.js';
import { BackupCluster, backupLabelsOf } from '../../../helpers/backup-cluster.js';
import { mounting } from '../../../helpers/reported-volumes.js';

describe('a change that ends backups or copies', () => {
  let api: BackupCluster;
  const labels = backupLabelsOf({ credentials: 'key' });
  beforeEach(async () => {
    api = await new BackupCluster().start();
    assert.equal((await api.label(labels)).status, 200);
  });
  afterEach(() => api.stop());

  async function warningsOf(command: string) {
    const { code, out, err } = await api.shoal(`service ${command} --accept-data-loss --detach shop_db`);
    assert.equal(code, 0, err);
    api.lead();
    return `${out}${err}`
      .split('\n')
      .filter((line) => / disables |no effect/.test(line))
      .join('\n');
  }

  it('is not what a viewer is told of, for whom the name of the password is masked', async () => {
    const viewer = await api.tokenOf('viewer', 'view');
    await warningsOf('update --volume-backup manual');
    assert.ok(api.backend.view.count('VolumeBackup') > 0);
    assert.doesNotMatch((await api.call('GET', '/shoal/status', undefined, viewer)).text, /cannot be backed up/);
  });

  it('says so in updates and dry runs, while other changes say nothing', async () => {
    assert.equal(await warningsOf('update --volume-copies 1 --volume-backup-command dump'), '');
    assert.match(
      await warningsOf('update --volume-copies off --volume-backup-command off'),
      /disables the dumps of shop_db.*\n.*disables the standby copies of shop_db/,
    );
    assert.match(await warningsOf('update --dry-run --volume-backup manual'), /disables the scheduled backups/);
    assert.match(
      await warningsOf('update --volume-backup-repository /mnt/b'),
      /disables the backups of shop_db to s3:.*go to \/mnt\/b instead/,
    );
    await warningsOf('update --mount-add type=bind,src=/srv/a,dst=/a --label-add shoal.volume.directories=/srv/a');
    assert.match(
      await warningsOf('update --label-rm shoal.volume.directories'),
      /disables all backups and copies of \/srv\/a/,
    );
    await warningsOf('update --mount-add src=more,dst=/more');
    assert.match(await warningsOf('update --mount-rm /more'), /disables all backups and copies of more/);
    assert.match((await api.label({})).body.Warnings.join(), /disables the backups of shop_db/);
  });

  for (const [line, expected] of [
    ['service rm shop_db', 'shop_db\n'],
    ['stack rm shop', 'Removing service shop_db\nRemoving secret shop_key\n'],
  ] as const)
    it(`says so on standard error in ${line}`, async () => {
      await warningsOf('update --volume-copies 1');
      const { code, out, err } = await api.shoal(line);
      assert.deepEqual([code, out], [0, expected], err);
      assert.match(err, /disables the backups of shop_db.*\n.*disables the standby copies of shop_db/);
    });

  it('says so in a deployment that prunes the service, and in dry runs of removals', async () => {
    const { out, err } = await api.shoal('service rm --dry-run shop_db');
    assert.match(out + err, /disables the backups of shop_db/);
    const request = { Prune: true, Services: [{ Spec: mounting('shop_web', 'shop', { Source: 'shop_pages' }) }] };
    for (const query of [`?${new URLSearchParams(dryRunQuery as never)}`, ''])
      assert.match(
        (await api.call('POST', `/shoal/stacks/shop/deploy${query}`, request)).text,
        /disables the backups of shop_db/,
      );
  });

  it('stays in the status and the metrics for a week, or until the owner opts out', async () => {
    const messages = (days = 0) =>
      endedBackupsStatus.problems!(api.backend.view, api.now + days * 86_400_000).map(({ Message }) => Message);
    const { read } = backupsStatus.gauges!.shoal_volume_backup_age_seconds!;
    const hasMetric = ({ view } = api.backend) =>
      read(view.byName('Service', 'shop_db')!, {} as never, { view, now_ms: api.now } as never) !== undefined;
    api.leadAtNextTime();
    api.reportBackup();
    assert.deepEqual(messages(), []);
    await api.label({});
    assert.equal(messages().length, 1);
    assert.deepEqual(
      [messages(6), messages(7), hasMetric()],
      [['A change has disabled the backups of shop_db'], [], true],
    );
    await warningsOf('update --volume-backup off');
    assert.deepEqual([messages(), hasMetric()], [[], false]);
  });

  it('is pointed out if the labels were put on the volume', async () => {
    assert.match(
      await warningsOf('update --mount-add src=more,dst=/more,volume-label=shoal.volume.backup=@daily'),
      /volume label .* has no effect: it belongs on the service/,
    );
  });
});
