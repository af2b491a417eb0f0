import assert from 'node:assert/strict';
import { splitWords } from '../../../../src/model/shell-words.js';
import { BackupCluster } from '../../../helpers/backup-cluster.js';
import { cli } from '../../../helpers/cli.js';

describe('an upgraded cluster that gets cluster backups', () => {
  const api = new BackupCluster();
  before(() => api.start());
  after(() => api.stop());

  it('prints a command that sets the safer defaults, except those that the owner has chosen', async () => {
    api.backend.useDefaults('0.3');
    await api.addSecret('word');
    const { err } = await api.shoal(
      'swarm update --backup @daily --backup-repository /mnt/b --backup-password word --volume-backup-timeout 1h',
    );
    const advised = await cli(
      { host: `unix://${api.socket}` },
      splitWords(/current defaults, run: shoal (.*)/.exec(err)![1]!),
    );
    assert.deepEqual([advised.code, advised.err], [0, '']);
    const { Labels } = api.backend.view.cluster()!.Spec!;
    const names = [
      'volume.on-loss',
      'volume.anonymous',
      'volume.backup.keep-within',
      'volume.backup.default-timeout',
      'backup.check',
    ];
    assert.deepEqual(
      names.map((name) => Labels[`shoal.${name}`]),
      ['wait', 'keep', '48h', '1h', '0 5 * * 0'],
    );
  });
});
