import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createLogger } from 'winston';
import { createBackup } from '../../../../src/manager/backup/create-backup.js';
import { openBackup } from '../../../../src/manager/backup/open-backup.js';
import { ClusterUploads, usedUploads } from '../../../../src/manager/uploads/cluster-uploads.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { joinRequest } from '../../../helpers/daemons.js';
import { composeWith, ProjectCluster } from '../../../helpers/deployments/project-cluster.js';
import { eventually } from '../../../helpers/eventually.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { type ProjectDirectory, useProjects } from '../../../helpers/project-directory.js';

describe('uploaded files on managers', function () {
  this.timeout(60_000);
  const newProject = useProjects();
  const first = { '/site/a': 'first secret' };
  let cluster: ProjectCluster;
  let project: ProjectDirectory;
  beforeEach(async () => {
    cluster = await new ProjectCluster().start();
    project = newProject({ ...composeWith({ web: ['./site:/site:ro'] }), 'site/a': 'first secret' });
    await cluster.deploy(project, 'shop');
  });
  afterEach(() => cluster.stop());

  const newDaemon = async () => cluster.daemons.start(await cluster.daemons.options());
  const packs = () => {
    const directory = join(cluster.daemons.directoryOf(cluster.daemon), 'uploads/shop');
    return readdirSync(directory).map((name) => join(directory, name));
  };
  const addManager = async () => {
    const [{ daemon, daemons }, other] = [cluster, await newDaemon()];
    await other.join(
      joinRequest(daemon.manager()!.view.cluster()!.JoinTokens!.Manager, daemons.optionsOf(daemon).listenAddress),
    );
    return other;
  };

  it('reach a manager that joins later, and a quorum before the deployment returns', async () => {
    const second = await addManager();
    await eventually(async () => void assert.deepEqual(await cluster.files('shop', second), first));
    await cluster.deploy(project.write({ 'site/a': 'second' }), 'shop');
    await second.manager()!.read();
    assert.deepEqual(await cluster.files('shop', second), { '/site/a': 'second' });
  });

  it('are handed over before their only holder is demoted', async () => {
    const second = await addManager();
    await cluster.run(`node demote ${cluster.daemon.local().nodeID}`);
    assert.deepEqual(await cluster.files('shop', second), first);
  });

  it('are encrypted, survive a restart, and are uploaded again after damage', async () => {
    assert.ok(packs().every((pack) => !readFileSync(pack).includes('secret')));
    await cluster.daemon.stop();
    await cluster.use(await cluster.daemons.start(cluster.daemons.optionsOf(cluster.daemon)));
    await eventually(async () => void assert.deepEqual(await cluster.files('shop'), first));
    for (const pack of packs()) writeFileSync(pack, 'damaged');
    await cluster.deploy(project, 'shop');
    assert.deepEqual(await cluster.files('shop'), first);
  });

  it('come back from a backup with their history, also from one that was opened and written again', async () => {
    await cluster.deploy(project.write({ 'site/a': 'second' }), 'shop');
    const { view, uploads } = cluster.daemon.manager()!;
    const { store } = await openBackup(createBackup(view, 'phrase', systemClock, uploads), 'phrase');
    await cluster.daemon.stop();
    await cluster.use(await newDaemon());
    const addresses = { listenAddress: '', advertiseAddress: '', dataPathAddress: '' };
    await cluster.daemon.restore({
      ...addresses,
      passphrase: 'other',
      backup: createBackup(store, 'other', systemClock),
    });
    assert.deepEqual(await cluster.files('shop'), { '/site/a': 'second' });
    await cluster.run('stack rollback -d --to 1 shop');
    assert.deepEqual(await cluster.files('shop'), first);
  });

  it('expire only once no service, deployment or entry of the trash has them', async () => {
    await cluster.deploy(project, 'gone');
    await cluster.run('service rm gone_web');
    const trashed = () => cluster.daemon.manager()!.view.count('TrashedObject');
    await eventually(() => trashed() === 2, 'the history is in the trash too');
    assert.ok(usedUploads(cluster.daemon.manager()!.view, 'all').has('gone'));
    await cluster.run('trash empty');
    await cluster.deploy(project.write({ 'site/a': 'second' }), 'shop');
    const [manager, clock] = [cluster.daemon.manager()!, new ManualClock()];
    const { store } = manager.uploads!;
    new ClusterUploads(store, manager, {
      clock,
      log: createLogger({ silent: true }),
      nodeID: cluster.daemon.local().nodeID,
    });
    await eventually(async () => {
      await clock.advance(3_600_000);
      assert.deepEqual(await store.stacks(), ['shop']);
      return undefined;
    });
    const used = usedUploads(manager.view, 'all').get('shop')!;
    assert.deepEqual([used.size, await store.findMissing('shop', used)], [2, { Lists: [], Chunks: [] }]);
  });
});
