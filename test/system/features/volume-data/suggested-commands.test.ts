import assert from 'node:assert/strict';
import { accessFor } from '../../../../src/features/volume-data/backups/access.js';
import { prepareRecovery } from '../../../../src/features/volume-data/recovery/prepare-recovery.js';
import { RepositoryReader } from '../../../../src/features/volume-data/recovery/repository-reader.js';
import { chmodAdvice } from '../../../../src/features/volume-data/restic/program/restic.js';
import { adviceByCode } from '../../../../src/manager/status/advice.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { Store } from '../../../../src/store/store.js';
import { bucket } from '../../../helpers/backup-cluster.js';
import { RecoveringCluster } from '../../../helpers/recovering-cluster.js';
import { commandIn } from '../../../helpers/suggested-commands.js';

const backups = `--volume-backup manual --volume-backup-repository ${bucket} --volume-backup-password key`;

describe('the command that a message about volumes suggests', () => {
  let cluster: RecoveringCluster;
  beforeEach(async () => {
    cluster = await new RecoveringCluster().start();
  });
  afterEach(() => cluster.stop());

  async function outputOf(line: string): Promise<string> {
    const { out, err } = await cluster.try(`shoal ${line}`);
    cluster.settle();
    return out + err;
  }
  /** Runs `line`, and then the command that it prints. */
  const follow = async (line: string, start: string) => cluster.run(commandIn(await outputOf(line), start));
  const places = () => cluster.nodes.nodesOf('db');
  const copies = () => [...cluster.nodes.store.list('VolumeCopy')].filter(({ IsDiscarded }) => !IsDiscarded);
  const change = () => [...cluster.nodes.store.list('VolumeChange')].at(-1)!;
  const taskErrors = 'service ps --no-trunc --filter desired-state=running --format "{{.Error}}" db';
  async function deployWithStandby(): Promise<void> {
    await cluster.deploy('--volume-copies 2');
    cluster.addStandby('node2');
  }
  async function deployWithBackup(): Promise<void> {
    await cluster.deploy(backups);
    await cluster.run('shoal volume backup data');
  }
  /** Begins a move to node2, which then goes down. */
  async function failMove(line: string): Promise<void> {
    await cluster.deploy('', ['node2']);
    await cluster.try(line);
    cluster.crash('node2');
    assert.equal(change().Phase, 'failed');
  }
  /** Two replicas, on node1 and node2, whose work on volumes never ends. */
  async function deployOnSlowNodes(flags = ''): Promise<void> {
    cluster.nodes.addNode('node2');
    await cluster.deploy(`--replicas 2 ${flags}`, ['node3', 'node4']);
    for (const id of places()) cluster.nodes.unresponsiveNodes.add(id);
  }
  /** With a root CA, without which the cluster's settings cannot change. */
  async function addManager(): Promise<void> {
    const { certificatePEM, keyPEM } = await createAuthority(Date.now());
    const RootCA = { CertificatePEM: certificatePEM, KeyPEM: keyPEM };
    const Node = { ...cluster.nodes.node('node2'), ID: 'manager', RaftID: 1 };
    cluster.nodes.commit([{ Action: 'create', Node }]);
    cluster.nodes.commit([{ Action: 'update', Cluster: { ...cluster.nodes.store.cluster(), RootCA } }]);
  }
  const addNamesake = (Hostname: string) => cluster.nodes.addNode('namesake', { Description: { Hostname } });

  for (const [line, start] of [
    ['node rm node1', 'volume promote'],
    ['status', 'node update --label-add'],
  ] as const) {
    it(`continues from the standby copy, after ${line}`, async () => {
      await deployWithStandby();
      cluster.crash();
      await follow(line, start);
      assert.deepEqual(cluster.served(), ['standby']);
    });
  }

  it('continues from the standby copy, after volume discard standby', async () => {
    await deployWithStandby();
    cluster.powerOff();
    await follow('volume discard standby', 'volume promote');
    assert.deepEqual(cluster.served(), ['standby']);
  });

  it('starts a single replica on shared storage elsewhere', async () => {
    const options = 'volume-opt=type=nfs,volume-opt=device=:/data';
    await cluster.run(
      `shoal service create -d --no-resolve-image --name db --mount source=data,target=/data,${options} db:1`,
    );
    cluster.nodes.addNode('node2');
    cluster.crash();
    assert.deepEqual(places(), []);
    await follow('status', 'node update --label-add');
    assert.deepEqual(places(), ['node2']);
  });

  for (const isRemovedFirst of [true, false]) {
    it(`offers the outdated volume of a machine that rejoins only as a copy, if it was removed ${isRemovedFirst ? 'before' : 'after'} the promotion`, async () => {
      await deployWithStandby();
      cluster.powerOff();
      const commands = ['shoal node rm --force node1', 'shoal volume promote data'];
      for (const command of isRemovedFirst ? commands : commands.reverse()) await cluster.run(command);
      cluster.nodes.rejoin('node1', 'again');
      cluster.settle();
      assert.deepEqual([cluster.served(), cluster.nodes.engine('again').has('data')], [['standby'], false]);
      assert.deepEqual(
        copies().map(({ Purpose, NodeID }) => [Purpose, NodeID]),
        [['outdated', 'again']],
      );
    });
  }

  it('moves a volume that needs no promotion', async () => {
    await deployWithStandby();
    await follow('volume promote data', 'volume move');
    assert.deepEqual([change().Kind, places()], ['move', ['node2']]);
  });

  it('removes the old copy after a move', async () => {
    await cluster.deploy('');
    await follow('volume move data node2', 'trash empty');
    assert.deepEqual([copies().filter(({ NodeID }) => NodeID === 'node1'), places()], [[], ['node2']]);
  });

  for (const [inStatus, inTrash, effect] of [
    ['volume promote', 'trash restore', 'goes back to'],
    ['trash empty', 'trash empty', 'removes'],
  ] as const) {
    async function followForOldCopy(message: string, start: string = inStatus): Promise<void> {
      const [{ ID }, before] = [copies().find((copy) => copy.Purpose !== 'standby')!, cluster.served()];
      await cluster.run(commandIn(message, start));
      assert.deepEqual(cluster.served(), effect === 'removes' ? before : [ID]);
      assert.ok(copies().every((copy) => copy.ID !== ID));
    }

    it(`${effect} the data from before a restore`, async () => {
      await deployWithBackup();
      await followForOldCopy(await outputOf('volume restore --force data'), inTrash);
    });

    it(`${effect} the outdated data of a node that is back`, async () => {
      await deployWithStandby();
      cluster.powerOff();
      await cluster.run('shoal volume promote data');
      cluster.nodes.setNodeState('node1', 'ready');
      cluster.settle();
      await followForOldCopy(await outputOf('status'));
    });
  }

  it('takes the volumes along from a drained node, although another has its name', async () => {
    await cluster.deploy('', []);
    addNamesake('node1');
    await follow('node update --availability drain node1', 'node drain');
    assert.deepEqual([change().Phase, places()], ['done', ['namesake']]);
  });

  it('finishes a drain whose move has failed', async () => {
    await failMove('shoal node drain -d node1');
    cluster.nodes.addNode('node3');
    await follow('status', 'node drain');
    assert.deepEqual(places(), ['node3']);
  });

  it('stops the tasks whose volumes cannot leave', async () => {
    await failMove('shoal node drain -d node1');
    await follow('node drain node1', 'node drain');
    assert.deepEqual([places(), cluster.nodes.engine('node1').has('data')], [[], true]);
  });

  it('repeats a move whose target was removed', async () => {
    await failMove('shoal volume move -d data node2');
    await cluster.run('shoal node rm node2');
    cluster.nodes.addNode('node3');
    await follow('status', 'volume move');
    assert.deepEqual(places(), ['node3']);
  });

  for (const refused of ['volume move --from node2 data node3', 'volume discard COPY']) {
    it(`cancels the move that is in the way of ${refused}, and not another replica's`, async () => {
      await deployOnSlowNodes();
      await cluster.run('shoal volume move -d --from node1 data node3 && shoal volume move -d --from node2 data node4');
      await follow(refused.replace('COPY', change().CopyID), 'volume move --cancel');
      const cancelled = [...cluster.nodes.store.list('VolumeChange')].filter(({ IsCancelled }) => IsCancelled);
      assert.deepEqual(
        cancelled.map(({ FromNodeID }) => FromNodeID),
        ['node2'],
      );
      assert.deepEqual(cluster.served(), ['current', 'current']);
    });
  }

  it('cancels the restore of a volume whose node was removed', async () => {
    await deployWithBackup();
    cluster.crash();
    await cluster.run('shoal node rm --force node1');
    await cluster.try('shoal volume restore -d --force --node node2 data');
    cluster.nodes.unresponsiveNodes.add('node2');
    cluster.settle();
    await follow(`volume discard ${change().CopyID}`, 'volume restore --cancel');
    assert.equal(change().IsCancelled, true);
  });

  it('repeats a promotion that has failed', async () => {
    await deployWithStandby();
    cluster.powerOff();
    await cluster.try('shoal volume promote -d data');
    cluster.crash('node2');
    cluster.nodes.setNodeState('node2', 'ready');
    await cluster.run((await cluster.problems('volume-promotion-failed'))[0]!.Command);
    assert.deepEqual(cluster.served(), ['standby']);
  });

  it("cancels the backup that is in the way of another, and not another replica's", async () => {
    await deployOnSlowNodes(backups);
    for (const id of places()) await cluster.run(`shoal volume backup -d --node ${id} data`);
    await follow('volume backup -d --node node2 --keep daily=1 data', 'volume backup --cancel');
    const cancelled = [...cluster.nodes.store.list('VolumeBackup')].filter(({ Last }) => Last?.IsCancelled);
    assert.deepEqual(
      cancelled.map(({ NodeID }) => NodeID),
      ['node2'],
    );
  });

  it('lists the volumes of the nodes for a task that lacks an external one', async () => {
    await cluster.deploy('');
    const advice = adviceByCode['volume-external']!;
    assert.match(await cluster.run(commandIn(advice)), /data.*node1/);
  });

  it('fills a new repository of the cluster', async () => {
    await cluster.deploy('');
    await addManager();
    await cluster.run(
      `shoal swarm update --backup manual --backup-repository ${bucket}/old --backup-password key --backup-credentials key`,
    );
    assert.match(await follow(`swarm update --backup-repository ${bucket}/new`, 'swarm backup'), /data.*snapshot/);
    for (const { Location, LastGood } of cluster.nodes.store.list('VolumeBackup'))
      assert.deepEqual([Location, LastGood !== null], [`${bucket}/new`, true]);
  });

  it('lists the snapshots after a wrong ID', async () => {
    await deployWithBackup();
    assert.match(await follow('volume restore --snapshot yesterday data', 'volume backups'), /11111111/);
  });

  it('explains the setting that a backup of the cluster lacks', async () => {
    assert.match(await follow('swarm backup', 'swarm update'), /--backup /);
  });

  for (const loss of ['crash', 'prune'] as const) {
    it(`starts a task empty that waits after a ${loss}`, async () => {
      await deployWithBackup();
      await cluster[loss]();
      await cluster.run(commandIn((await outputOf(taskErrors)).replaceAll('"', ''), 'service update'));
      assert.deepEqual(cluster.served(), ['empty']);
    });
  }

  it('starts another service elsewhere while the data is in use on a paused node', async () => {
    await cluster.deploy('', ['node2']);
    await cluster.run('shoal node update --availability pause node1');
    await cluster.run('shoal service create -d --no-resolve-image --name later --mount source=data,target=/data db:1');
    const said = (await outputOf(taskErrors.replace(/db$/, 'later'))).replaceAll('"', '');
    await cluster.run(commandIn(said, 'service update --volume-placement'));
    assert.deepEqual([cluster.nodes.nodesOf('later'), cluster.served()], [['node2'], ['current']]);
  });

  it('uses the directories of a reinstalled machine', async () => {
    const mount = '--mount type=bind,source=/srv/app,target=/data --volume-directories /srv/app';
    await cluster.run(`shoal service create -d --no-resolve-image --name db ${mount} db:1`);
    cluster.nodes.addNode('node2');
    cluster.reinstall();
    await follow('status', 'service update --constraint-add');
    assert.deepEqual(places(), ['new']);
  });

  it('gives backups a newer restic where the file system has no chmod', async () => {
    await cluster.deploy(backups);
    await addManager();
    await cluster.run(commandIn(chmodAdvice));
    cluster.nodes.unresponsiveNodes.add('node1');
    await cluster.run('shoal volume backup -d data');
    const work = [...cluster.nodes.store.list('VolumeWork')].find(({ Backup }) => Backup)!;
    assert.equal(accessFor(cluster.nodes.store, work)?.Image, 'restic/restic:0.19.0');
  });

  it('lists the replicas to which a found copy may belong', async () => {
    await deployOnSlowNodes();
    const VolumeCopy = {
      ID: 'found',
      Purpose: 'outdated' as const,
      NodeID: 'node3',
      MayBeNewer: true,
      Volumes: [{ Name: 'data' }],
    };
    cluster.nodes.commit([{ Action: 'create', VolumeCopy }]);
    const listed = await follow('status', 'volume ls');
    for (const replica of [/data.*node1.*db/, /data.*node2.*db/]) assert.match(listed, replica);
  });

  it('shows the unlock key of a cluster that is restored with autolock', async () => {
    const { store, now, random } = cluster.nodes;
    cluster.nodes.commit([{ Action: 'update', Cluster: { ...store.cluster(), UnlockKey: 'SWMKEY-1-saved' } }]);
    const reader = new RepositoryReader(
      { list: () => assert.fail(), readDump: () => assert.fail() },
      { workID: '', signal: new AbortController().signal },
    );
    reader.openState = async () => ({
      snapshot: complete('BackupSnapshot', {}),
      store: Store.copyOf(store),
      notes: [],
    });
    const source = { location: bucket, access: complete('BackupAccess', {}), isRehearsal: false, snapshotID: '' };
    const request = { ...source, isStateOnly: true, hostname: 'new', replacements: [] };
    const restored = await prepareRecovery(reader, request, now, random);
    while (store.index < restored.index) cluster.nodes.commit([]);
    await store.restore(restored.index, restored.snapshot());
    const { Warnings } = [...store.list('Recovery')][0]!;
    assert.match(await cluster.run(commandIn(Warnings[0]!)), /SWMKEY-1-saved/);
  });
});
