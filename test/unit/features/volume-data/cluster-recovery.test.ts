import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Api } from '../../../../src/api/http/request-context.js';
import { accessTo } from '../../../../src/features/volume-data/backups/access.js';
import { backupController } from '../../../../src/features/volume-data/backups/controller.js';
import { clusterRepository } from '../../../../src/features/volume-data/backups/settings.js';
import { passphraseOf, stateName } from '../../../../src/features/volume-data/backups/state-snapshots.js';
import { createVolumeDataController } from '../../../../src/features/volume-data/controller.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { recoveryController } from '../../../../src/features/volume-data/recovery/controller.js';
import { describeRecovery } from '../../../../src/features/volume-data/recovery/describe-recovery.js';
import { findExistingVolumes, findMissingImages } from '../../../../src/features/volume-data/recovery/local-engine.js';
import { resumedRecovery } from '../../../../src/features/volume-data/recovery/plan-recovery.js';
import {
  prepareRecovery,
  type RecoveryRequest,
} from '../../../../src/features/volume-data/recovery/prepare-recovery.js';
import { recoveryID } from '../../../../src/features/volume-data/recovery/progress.js';
import { RepositoryReader } from '../../../../src/features/volume-data/recovery/repository-reader.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { BackupSnapshot, BackupSnapshotInit, MountInit, WorkState } from '../../../../src/model/types.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { Store } from '../../../../src/store/store.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

const changes = createVolumeDataController({ raftStatus: () => undefined, monotonic_ms: () => 0 })!;
const access = complete('BackupAccess', { Password: Buffer.from('word'), Image: 'restic' });

/** The test plays the repositories, and the nodes' work. */
class RecoveringCluster extends VolumeHarness {
  readonly repositories: Record<string, BackupSnapshot[]> = { '/backups': [] };
  readonly reader = new RepositoryReader(
    {
      list: async ({ location }) => this.repositories[location] ?? assert.fail('unreachable'),
      readDump: () => assert.fail(),
    },
    { workID: '', signal: new AbortController().signal },
  );

  constructor() {
    super();
    const cluster = this.store.cluster()!;
    const Labels = { 'shoal.backup': 'manual', 'shoal.backup.repository': '/backups', 'shoal.backup.password': 'key' };
    this.commit([
      { Action: 'create', Secret: { ID: 'key', Spec: { Name: 'key', Data: access.Password } } },
      { Action: 'update', Cluster: { ...cluster, Spec: { ...cluster.Spec, Labels } } },
    ]);
    this.addNodes(2);
  }

  deploy(
    name: string,
    { replicas = 1, Constraints = [] as string[], Labels = {}, mount = volumeMount(name) as MountInit } = {},
  ): void {
    this.create(name, replicas, mounting([mount], { Labels, TaskTemplate: { Placement: { Constraints } } }));
    this.settleNow();
  }

  save(replica: string, fields: BackupSnapshotInit = {}, location = '/backups'): void {
    const [name = ''] = replica.split('.');
    const Series = `${replica}:${name}@${this.store.cluster()!.ID.slice(0, 8)}`;
    this.advanceClock(1_000);
    const snapshot = { ID: replica, Series, Volumes: [name], Time: new Date(this.now).toISOString(), ...fields };
    this.repositories[location] = [...(this.repositories[location] ?? []), complete('BackupSnapshot', snapshot)];
  }

  /** Loses all nodes, and restores on new1. */
  async recover(fields: Partial<RecoveryRequest> = {}): Promise<void> {
    this.reader.openState = async () => ({
      snapshot: complete('BackupSnapshot', {}),
      store: Store.copyOf(this.store),
      notes: [],
    });
    const usual = {
      location: '/backups',
      access,
      isRehearsal: false,
      isStateOnly: false,
      snapshotID: '',
      replacements: [],
    };
    const state = await prepareRecovery(this.reader, { ...usual, hostname: 'new1', ...fields }, this.now, this.random);
    for (const { ID } of state.list('Node')) this.unresponsiveNodes.add(ID);
    while (this.store.index < state.index) this.commit([]);
    await this.store.restore(state.index, state.snapshot());
    this.join('new1');
  }

  join(name: string): void {
    this.addNode(name);
    this.settleNow();
  }

  override plan(): boolean {
    let hasPlanned = super.plan();
    for (const controller of [recoveryController, changes]) {
      const { transactions } = controller.plan(this.store, this.now, this.random);
      for (const transaction of transactions) this.apply(transaction);
      hasPlanned ||= transactions.length > 0;
    }
    return hasPlanned;
  }

  finishWork(State: WorkState = 'done'): void {
    for (;;) {
      const work = [...this.store.list('VolumeWork')].find(({ Status, NodeID }) => !Status && NodeID.startsWith('new'));
      if (work === undefined) return;
      if (work.Action === 'install') for (const { Name } of work.Volumes) this.createVolume(work.NodeID, Name);
      this.commit([{ Action: 'update', VolumeWork: { ...work, Status: { State, Err: 'no room' } } }]);
      this.settleNow();
    }
  }

  /** Tasks of lost nodes are never reported as ended. */
  placesOf(name: string): string[] {
    return this.desiredUp(name)
      .map(({ NodeID }) => NodeID)
      .sort();
  }

  get recovery() {
    return this.store.get('Recovery', recoveryID)!;
  }

  get info() {
    return describeRecovery(this.store, this.recovery, this.now, this.random);
  }
}

describe('the restore of a cluster from its repository', () => {
  let cluster: RecoveringCluster;
  beforeEach(() => {
    cluster = new RecoveringCluster();
  });

  it('starts tasks once their data is there, on one machine whatever their constraints, and removes the lost nodes', async () => {
    cluster.setNode('node1', { Labels: { zone: 'a' } });
    cluster.setNode('node2', { Labels: { zone: 'b' } });
    cluster.deploy('db', { Constraints: ['node.labels.zone == a', 'node.id==node1'] });
    cluster.deploy('wiki', { Constraints: ['node.labels.zone==b', 'node.hostname==node2'] });
    for (const replica of ['db.1', 'wiki.1']) cluster.save(replica);
    await cluster.recover();
    assert.deepEqual([cluster.placesOf('db'), cluster.placesOf('wiki')], [[''], ['']]);
    assert.doesNotMatch(cluster.reasonsOf('db').join(), /start-empty/);
    cluster.finishWork();
    assert.deepEqual([cluster.placesOf('db'), cluster.placesOf('wiki')], [['new1'], ['new1']]);
    assert.deepEqual([cluster.store.count('Node'), cluster.recovery.IsFinished, cluster.info.Remaining], [1, true, []]);
  });

  it('warns of direct backups and excluded paths', async () => {
    cluster.deploy('db');
    cluster.save('db.1', { Direct: ['db'], Excluded: ['db/cache'] });
    await cluster.recover();
    assert.match(cluster.recovery.Warnings.join(), /db was backed up directly.*db\/cache is excluded/);
  });

  for (const valid of ['word', 'rotated'])
    it(`opens a service's own repository with the password "${valid}" after that of the cluster has changed`, async () => {
      const Labels = {
        'shoal.volume.backup': 'manual',
        'shoal.volume.backup.repository': '/own',
        'shoal.volume.backup.password': 'key',
      };
      cluster.deploy('db', { Labels });
      cluster.commit([
        { Action: 'create', VolumeBackup: { ID: 'db.1', ServiceName: 'db', Slot: 1, Location: '/own' } },
      ]);
      cluster.save('db.1', {}, '/own');
      cluster.reader.list = async (location, { Password }) => {
        assert.equal(passphraseOf(Password), location === '/own' ? valid : 'rotated');
        return cluster.repositories[location]!;
      };
      await cluster.recover({ access: { ...access, Password: Buffer.from('rotated') } });
      assert.deepEqual(
        cluster.recovery.Data.map((data) => [data.Snapshot?.ID, data.Error]),
        [['db.1', '']],
      );
      assert.deepEqual([...cluster.store.list('Secret')].map(({ Spec }) => passphraseOf(Spec!.Data)).sort(), [
        'rotated',
        'word',
      ]);
    });

  it('passes on the role of a worker that a manager has taken in an earlier restore', async () => {
    cluster.setNode('node1', { Role: 'manager', Labels: { 'shoal.recovery.matches': 'node.role==worker' } });
    cluster.deploy('db', { Constraints: ['node.role==worker', 'node.id==node1'] });
    await cluster.recover();
    assert.deepEqual(cluster.recovery.Nodes[0]!.Constraints, ['node.role==worker', 'node.id==node1']);
  });

  it('waits for a machine that was named', async () => {
    cluster.deploy('db', { Constraints: ['node.hostname==node2'] });
    cluster.save('db.1');
    await assert.rejects(cluster.recover({ replacements: ['node9=new2'] }), /OLD is one of node1, node2/);
    await cluster.recover({ replacements: ['node2=new2'] });
    assert.deepEqual([cluster.info.Data[0]?.Message, cluster.info.IsActive], ['waiting for new2 to join', true]);
    cluster.join('new2');
    cluster.finishWork();
    assert.deepEqual(cluster.placesOf('db'), ['new2']);
  });

  it('gives replicas whose volumes have one name a machine each, as those join', async () => {
    cluster.deploy('db', { replicas: 2 });
    for (const replica of ['db.1', 'db.2']) cluster.save(replica);
    await cluster.recover();
    cluster.finishWork();
    assert.deepEqual(
      cluster.info.Data.map(({ State, To }) => `${State} ${To}`),
      ['done new1', 'blocked another machine'],
    );
    assert.deepEqual([cluster.placesOf('db'), cluster.info.IsActive], [['', 'new1'], false]);
    cluster.join('new2');
    cluster.finishWork();
    assert.deepEqual(cluster.placesOf('db'), ['new1', 'new2']);
  });

  it('repeats a failed restore when it is resumed, also on another machine', async () => {
    cluster.deploy('db', { Constraints: ['node.hostname==node1'] });
    cluster.save('db.1');
    await cluster.recover();
    cluster.finishWork('failed');
    assert.match(cluster.info.Remaining.join(), /failed: no room.*--resume/s);
    assert.deepEqual(cluster.placesOf('db'), ['']);
    cluster.commit([{ Action: 'update', Recovery: resumedRecovery(cluster.store, cluster.recovery, ['node1=new2']) }]);
    cluster.join('new2');
    cluster.finishWork();
    assert.deepEqual(cluster.placesOf('db'), ['new2']);
  });

  it("takes the last good snapshot of the replica, and none from another service's repository", async () => {
    const own = (repository: string) => ({
      'shoal.volume.backup': 'manual',
      'shoal.volume.backup.repository': repository,
      'shoal.volume.backup.password': 'key',
    });
    cluster.deploy('db');
    cluster.deploy('wiki', { Labels: own('/own') });
    cluster.deploy('mail', { Labels: own('/gone') });
    cluster.save('db.1');
    cluster.save('db.1', { ID: 'suspect', Suspicion: 'it is empty' });
    cluster.save('db.1', { ID: 'foreign', Series: 'db.1:db@other' });
    cluster.save('db.1', { ID: 'misplaced' }, '/own');
    cluster.save('wiki.1', {}, '/own');
    await cluster.recover();
    assert.deepEqual(cluster.info.Data.map(({ Snapshot }) => Snapshot?.ID).sort(), ['db.1', 'wiki.1', undefined]);
    assert.doesNotMatch(cluster.info.Remaining.join(), /start-empty/);
    assert.match(
      cluster.info.Warnings.sort().join(),
      /cannot read the backups of mail.*skipped the newer snapshot suspect/,
    );
  });

  it('starts nothing without its data until the owner says so', async () => {
    cluster.deploy('db');
    cluster.deploy('uploads', { mount: { Type: 'bind', Source: '/srv/uploads', Target: '/data' } });
    cluster.deploy('proxy', { mount: { Type: 'bind', Source: '/var/run/docker.sock', Target: '/sock' } });
    await cluster.recover();
    const places = () => ['db', 'uploads', 'proxy'].flatMap((name) => cluster.placesOf(name));
    assert.deepEqual(places(), ['', '', 'new1']);
    cluster.startEmpty('db');
    cluster.update('uploads', (spec) => (spec.Labels = { 'shoal.recovery.hold': 'off' }));
    cluster.settleNow();
    assert.deepEqual([places(), cluster.recovery.IsFinished], [['new1', 'new1', 'new1'], true]);
  });

  it('shows a host directory by its path, and announces data that this machine has there', async () => {
    const path = mkdtempSync(join(tmpdir(), 'shoal-notes-'));
    try {
      const mount = { Type: 'bind', Source: path, Target: '/data' };
      cluster.deploy('notes', { mount, Labels: { 'shoal.volume.directories': path } });
      cluster.apply(new MountController().plan(cluster.store, cluster.now, cluster.random).transactions[0]!);
      await cluster.recover();
      assert.deepEqual(cluster.info.Data[0]?.Volumes, [path]);
      const warnings = () => findExistingVolumes({ backend: { machine: { hostname: 'new1' } } } as Api, cluster.info);
      mkdirSync(join(path, 'lost+found'));
      assert.deepEqual(await warnings(), []);
      writeFileSync(join(path, 'notes.db'), '');
      assert.match((await warnings()).join(), /has data in \S+shoal-notes-\w+ already/);
    } finally {
      rmSync(path, { recursive: true });
    }
  });

  it('restores the volume of a service whose directory has no backup, and starts it there once it is released', async () => {
    cluster.create('db', 1, mounting([volumeMount('db'), { Type: 'bind', Source: '/srv/media', Target: '/media' }]));
    cluster.settleNow();
    cluster.apply(new MountController().plan(cluster.store, cluster.now, cluster.random).transactions[0]!);
    cluster.save('db.1');
    await cluster.recover();
    cluster.finishWork();
    assert.match(
      cluster.info.Remaining.join(),
      /^db is held: the host path .srv.media has no backup. It will run on new1/,
    );
    assert.deepEqual(cluster.placesOf('db'), ['']);
    cluster.update('db', (spec) => (spec.Labels = { 'shoal.recovery.hold': 'off' }));
    cluster.settleNow();
    assert.deepEqual(cluster.placesOf('db'), ['new1']);
  });

  describe('with a host directory that has its own snapshots', () => {
    const [media, name] = [{ Type: 'bind', Source: '/srv/media', Target: '/media' }, directoryVolumeName('/srv/media')];

    function deployAndSave(service: string, node: string, mounts: MountInit[], Labels = {}): void {
      cluster.create(
        service,
        1,
        mounting(mounts, { Labels, TaskTemplate: { Placement: { Constraints: [`node.id==${node}`] } } }),
      );
      cluster.settleNow();
      for (const controller of [new MountController(), backupController])
        for (const one of controller.plan(cluster.store, cluster.now, cluster.random).transactions) cluster.apply(one);
      cluster.commit([{ Action: 'remove', Kind: 'VolumeBackup', ID: stateName }]); // its run has no node here
      const Series = `${service}.1:${name}@${cluster.store.cluster()!.ID.slice(0, 8)}`;
      cluster.save(`${service}.1`, { ID: `${service} media`, Series, Volumes: [name] });
    }

    it('restores it beside the volume, and holds the service, as the two may not match', async () => {
      deployAndSave('db', 'node1', [volumeMount('db'), media]);
      cluster.save('db.1');
      await cluster.recover();
      cluster.finishWork();
      assert.deepEqual([cluster.placesOf('db'), cluster.info.Data.map(({ State }) => State)], [[''], ['done', 'done']]);
      assert.match(cluster.info.Remaining.join(), /different moments/);
    });

    it('holds nothing if the owner has said that it is independent of the volume', async () => {
      deployAndSave('db', 'node1', [volumeMount('db'), media], { 'shoal.volume.backup.covers': '/media' });
      cluster.save('db.1');
      await cluster.recover();
      assert.deepEqual(
        [cluster.info.Data.map(({ Volumes }) => Volumes), cluster.placesOf('db')],
        [[['db'], ['/srv/media']], ['']],
      );
      cluster.finishWork();
      assert.deepEqual(
        [cluster.placesOf('db'), cluster.recovery.IsFinished, cluster.info.Remaining],
        [['new1'], true, []],
      );
    });

    it('holds the service whose directory has the path of another on the same new machine', async () => {
      deployAndSave('wiki', 'node1', [media]);
      deployAndSave('blog', 'node2', [media]);
      await cluster.recover();
      cluster.finishWork();
      assert.deepEqual([cluster.placesOf('wiki'), cluster.placesOf('blog')], [['new1'], ['']]);
      assert.match(
        cluster.recovery.Warnings.join(),
        /.srv.media of blog on node2 is not restored.*stays in the snapshot/,
      );
    });
  });

  it('holds a service whose snapshot lacks one of its volumes', async () => {
    cluster.create('db', 1, mounting([volumeMount('db'), { ...volumeMount('logs'), Target: '/logs' }]));
    cluster.settleNow();
    cluster.save('db.1');
    await cluster.recover();
    cluster.finishWork();
    assert.match(cluster.info.Remaining.join(), /db is held: its snapshot lacks logs/);
    assert.deepEqual(cluster.placesOf('db'), ['']);
  });

  it('names an external volume until a new machine has it', async () => {
    const Labels = { 'com.docker.stack.namespace': 'shop', 'com.docker.stack.image': 'app' };
    cluster.deploy('app', { Labels, mount: { Type: 'volume', Source: 'nas', Target: '/nas', VolumeOptions: {} } });
    await cluster.recover();
    assert.match(cluster.info.Remaining.join(), /app needs the external volume nas.* on new1/);
    cluster.createVolume('new1', 'nas');
    cluster.settleNow();
    assert.deepEqual([cluster.info.Remaining, cluster.placesOf('app')], [[], ['new1']]);
  });

  it('names the volumes of global services, which have no backups', async () => {
    cluster.create('agent', 1, mounting([volumeMount('spool')], { Mode: { Global: {} } }));
    cluster.settleNow();
    await cluster.recover();
    assert.match(cluster.info.Warnings.join(), /leaves out .* of agent: the volume spool/);
    assert.equal(cluster.recovery.IsFinished, true);
  });

  it('holds a global service that has lost its data', async () => {
    const [Mode, Labels] = [{ Global: {} }, { 'shoal.volume.backup': 'off' }];
    cluster.deploy('db');
    cluster.save('db.1');
    cluster.create('agent', 1, mounting([volumeMount('spool')], { Mode }));
    cluster.create('proxy', 1, mounting([{ Type: 'bind', Source: '/srv/acme', Target: '/acme' }], { Mode }));
    cluster.create('reader', 1, mounting([{ ...volumeMount('db'), ReadOnly: true }], { Mode, Labels }));
    cluster.create('cache', 1, mounting([volumeMount('pages')], { Mode, Labels }));
    cluster.settleNow();
    await cluster.recover();
    const placeOf = (name: string) => cluster.desiredUp(name).find(({ Status }) => Status?.State === 'running')?.NodeID;
    assert.deepEqual(['agent', 'proxy', 'cache'].map(placeOf), [undefined, undefined, 'new1']);
    assert.match(cluster.info.Remaining.join(), /reader is held: the volume db must be restored first/);
    cluster.update('agent', (spec) => (spec.Labels = { 'shoal.recovery.hold': 'off' }));
    cluster.settleNow();
    assert.equal(placeOf('agent'), 'new1');
  });

  for (const Contents of ['data', 'empty', 'image'] as const)
    it(`${Contents === 'data' ? 'holds' : 'starts'} a global service whose anonymous volume had ${Contents} contents on one node`, async () => {
      cluster.create('agent', 1, mounting([], { Mode: { Global: {} } }));
      cluster.settleNow();
      const { ID: TaskID, NodeID } = cluster.desiredUp('agent')[0]!;
      const Description = { Name: 'a'.repeat(64), Driver: 'local', Contents, Anonymous: { TaskID, Target: '/spool' } };
      cluster.commit([{ Action: 'create', Volume: { ID: 'spool', NodeID, Description } }]);
      await cluster.recover();
      const isNamed = cluster.info.Remaining.join().includes(
        'agent is held: the anonymous volume at /spool has no backup',
      );
      const waits = cluster.desiredUp('agent').every(({ Status }) => Status?.State !== 'running');
      assert.deepEqual([isNamed, waits], [Contents === 'data', Contents === 'data']);
    });

  it('names a mounted image that the repository lacks', async () => {
    for (const Source of ['saved', 'lost'])
      cluster.deploy(Source, { mount: { Type: 'image', Source, Target: '/files' } });
    const api = {
      backend: { machine: { engine: { request: async () => undefined } } },
      registries: { lookUp: async () => ({}) },
    };
    const plan = complete('RecoveryInfo', { Images: [{ Reference: 'saved:latest' }] });
    const warnings = await findMissingImages(api as unknown as Api, cluster.store, plan);
    assert.deepEqual(warnings.join().match(/image (saved|lost):latest/g), ['image lost:latest']);
  });

  it('keeps a rehearsal off network storage, and gives it read-only access to repositories', async () => {
    const Options = { type: 'nfs', o: 'addr=nas.example', device: ':/files' };
    cluster.deploy('files', { mount: volumeMount('files', { DriverConfig: { Name: 'local', Options } }) });
    await cluster.recover({ isRehearsal: true });
    assert.deepEqual(cluster.placesOf('files'), ['']);
    assert.equal(accessTo(cluster.store, clusterRepository(cluster.store))?.IsReadOnly, true);
  });

  it('goes on with the address and the password by which it has found the repository', async () => {
    await cluster.recover({ location: '/moved', access: { ...access, Password: Buffer.from('new') } });
    const repository = clusterRepository(cluster.store);
    assert.deepEqual([repository.Location, String(accessTo(cluster.store, repository)?.Password)], ['/moved', 'new']);
  });

  it('takes a password for the same, however its file was saved', async () => {
    const wide = () => Buffer.from('\ufeffword\r\n', 'utf16le');
    for (const Password of [Buffer.from('word\n'), Buffer.from('\ufeffword \r\n'), wide(), wide().swap16()])
      assert.equal(passphraseOf(Password), 'word');
    await cluster.recover({ access: { ...access, Password: wide() } });
    assert.equal(cluster.store.count('Secret'), 1);
  });

  it('lists older states if the newest cannot be read', async () => {
    for (const ID of ['aa', 'bb']) cluster.save(stateName, { ID });
    await assert.rejects(cluster.reader.openState('/backups', access, ''), /older states for --snapshot: aa/);
  });

  it('says what to do with a repository that has only volumes', async () => {
    cluster.save('db.1');
    await assert.rejects(cluster.reader.openState('/backups', access, ''), /of a cluster state.*volume restore/);
  });

  it('does not choose between the states of several clusters', async () => {
    for (const ID of ['aa', 'bb']) cluster.save(stateName, { ID, Series: `state@${ID}` });
    await assert.rejects(
      cluster.reader.openState('/backups', access, ''),
      /choose one with --snapshot:\n {2}aa.*\n {2}bb/,
    );
    await assert.rejects(cluster.reader.openState('/backups', access, 'cc'), /no snapshot cc of a cluster state/);
  });
});
