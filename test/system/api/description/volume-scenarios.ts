import { backupCheckController } from '../../../../src/features/volume-data/backups/verification/controller.js';
import { recoveryID } from '../../../../src/features/volume-data/recovery/progress.js';
import { seededRandom } from '../../../../src/model/random.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { BackupCluster, bucket } from '../../../helpers/backup-cluster.js';
import { MovingCluster } from '../../../helpers/moving-cluster.js';
import { PromotingCluster } from '../../../helpers/promoting-cluster.js';
import type { Scenarios } from './scenario.js';

export const volumeScenarios: Scenarios = {
  async 'volumes and moves'({ use }) {
    const cluster = await new MovingCluster().start();
    const call = use(cluster);
    await cluster.addService('pinned', '', 'files', ['node.hostname==node2']);
    await call('GET /shoal/volumes?usage=true');
    await call('GET /shoal/volumes/shop_data?usage=true');
    await call('POST /shoal/nodes/node2/drain?dryRun=true', { Rate: -1 });
    await call('POST /shoal/volumes/shop_data/move?dryRun=true');
    const { ID } = await call('POST /shoal/volumes/shop_data/move', { Node: 'node3' });
    cluster.fill();
    await call('GET /shoal/volume-moves');
    cluster.complete();
    await call(`GET /shoal/volume-moves/${ID}`);
    await call(`POST /shoal/volume-moves/${ID}/cancel`);
  },

  async 'copies and promotions'({ use }) {
    const cluster = await new PromotingCluster().start();
    const call = use(cluster);
    cluster.addCopy('old', 'node2', { Purpose: 'moved' });
    await call('GET /shoal/volumes/shop_data');
    cluster.setState('node2', 'down');
    await call('GET /shoal/status');
    await call('GET /shoal/volume-copies');
    await call('DELETE /shoal/volume-copies/old?force=true');
    await call('POST /shoal/volumes/shop_data/promote?dryRun=true');
    cluster.powerOff('node2');
    await call('POST /shoal/volumes/shop_data/promote', { Copy: 'standby3' });
  },

  async 'removals of volumes'({ use }) {
    const cluster = await new MovingCluster().start();
    const call = use(cluster);
    cluster.addVolume('node3', 'unused');
    cluster.commit({ Action: 'observe', Node: { ID: 'n3', Status: { State: 'down' } } });
    await call('DELETE /shoal/volumes/shop_data', undefined, { status: 409 });
    await call('DELETE /shoal/volumes/unused?node=node3');
    await call('DELETE /shoal/stacks/shop/volumes');
  },

  async 'backups, checks and restores of volumes'({ use }) {
    const cluster = await new BackupCluster().start();
    const call = use(cluster);
    await cluster.addSecret('word');
    await cluster.shoal(
      `swarm update --backup @daily --backup-repository ${bucket}/all --backup-password word --backup-credentials word`,
    );
    await cluster.label();
    await call('POST /shoal/volumes/shop_data/backup', {});
    const id = encodeURIComponent((await call('POST /shoal/volumes/shop_data/backup', {})).ID);
    cluster.lead();
    while (cluster.works.length > 0) cluster.reportBackup();
    await call('GET /shoal/volume-backups');
    await call(`GET /shoal/volume-backups/${id}`);
    await call('GET /shoal/status');
    for (const transaction of backupCheckController.plan(cluster.backend.view, cluster.now, seededRandom(2))
      .transactions)
      cluster.backend.commit(transaction);
    await call('POST /shoal/backup-checks', { ReadAll: true });
    const { Runs } = await call('POST /shoal/volumes/shop_data/verify', {});
    await call(`GET /shoal/backup-checks/${Runs[0].ID}`);
    await call('POST /shoal/backup-password-rotation', { Secret: 'word', Password: btoa('new') });
    await call('GET /shoal/backup-password-rotation');
    cluster.setSnapshots({});
    await call('POST /shoal/volume-snapshots', { Volume: 'shop_data' });
    cluster.listing = { ...cluster.listing, Files: [{ Path: '/a', Mode: '-rw-r--r--' }] };
    await call('POST /shoal/volumes/shop_data/snapshot-files', { Path: '/', Offset: 0 });
    await call('POST /shoal/volumes/shop_data/restore-in-place?dryRun=true');
    const { Move } = await call('POST /shoal/volumes/shop_data/restore-in-place', { Path: '/a', Replace: true });
    cluster.commit({ Action: 'remove', Kind: 'VolumeChange', ID: Move.ID });
    await call('POST /shoal/volumes/shop_data/restore?dryRun=true');
    await call('POST /shoal/volumes/shop_data/restore', {}, { status: 409 });
    await call('POST /shoal/volumes/shop_data/restore', { Replace: true });
    await call('POST /shoal/volume-backups');
    await call(`POST /shoal/volume-backups/${id}/cancel`);
  },

  async 'a restore of the cluster from a repository'({ use }) {
    const cluster = await new MovingCluster().start();
    const call = use(cluster);
    const lost = {
      Nodes: [{ ID: 'n2', Name: 'node2', Replacement: 'node3' }],
      Data: [{ NodeID: 'n2', Volumes: ['shop_data'] }],
    };
    cluster.commit({ Action: 'create', Recovery: { ID: recoveryID, Location: bucket, State: { ID: 'a1' }, ...lost } });
    await call('GET /shoal/recovery');
    await call('POST /shoal/recovery', {});
    // A new restore needs an engine, so only the reading of its request is checked.
    await use(await new ApiFixture().start())(
      'POST /shoal/recovery',
      { Repository: '/backups', Password: btoa('word'), Network: 'other' },
      { status: 400 },
    );
  },
};
