import assert from 'node:assert/strict';
import { Migration } from '../../../src/migrations/migration.js';
import { planMigration } from '../../../src/migrations/plan-migration.js';
import { volumeSteps } from '../../../src/migrations/steps/volumes.js';
import type { ClusterInit, MountInit, ServiceSpecInit, VolumeDescription } from '../../../src/model/types.js';
import { MountHarness } from '../../helpers/manager/mount-harness.js';
import { mounting, volumeMount } from '../../helpers/manager/volume-harness.js';

const bind: MountInit = { Type: 'bind', Source: '/srv/db', Target: '/data' };
const anonymous = 'a'.repeat(64);
const nodeIDs = ['node1', 'node2', 'node3'];
const hour_ms = 3_600_000;

describe('the migration of volumes', () => {
  let cluster: MountHarness;
  beforeEach(() => {
    cluster = new MountHarness();
    cluster.addNodes(nodeIDs.length);
  });
  const timeAt = (offset_ms: number) => new Date(cluster.now + offset_ms).toISOString();

  /** Returns its node, which the scheduler then likes least. */
  function start(mounts: MountInit[], spec: ServiceSpecInit = {}): string {
    cluster.create('db', 1, mounting(mounts, spec));
    cluster.settle();
    const home = cluster.nodesOf('db')[0]!;
    cluster.create('busy', 5, { TaskTemplate: { Placement: { Constraints: [`node.id==${home}`] } } });
    cluster.settle();
    return home;
  }

  function addAnonymous(nodeID: string, more: Partial<VolumeDescription> = {}): VolumeDescription {
    const Anonymous = { TaskID: cluster.tasks('db')[0]!.ID, Target: '/data', ReadOnly: false };
    cluster.createVolume(nodeID, anonymous, { Anonymous, ...more });
    return cluster.engine(nodeID).get(anonymous)!;
  }

  /** Leaves only the tasks as a record of data, and lets no node report. */
  function makeOld(fields: ClusterInit = { FeatureLevel: 6, Defaults: { Version: '0.4' } }): void {
    for (const id of nodeIDs) cluster.unresponsiveNodes.add(id);
    for (const Kind of ['VolumeLocation', 'Volume', 'NodePaths'] as const)
      for (const { ID } of [...cluster.store.list(Kind)]) cluster.commit([{ Action: 'remove', Kind, ID }]);
    const { ID, Spec } = cluster.store.cluster()!;
    cluster.commit([{ Action: 'remove', Kind: 'Cluster', ID }]); // an update cannot lower the level
    cluster.commit([{ Action: 'create', Cluster: { ID, Spec, ...fields } }]);
  }

  /** Returns the notes. */
  function migrate(): string {
    const migration = planMigration(cluster.store, timeAt(0));
    const repeated = new Migration(cluster.store, timeAt(0));
    for (const step of volumeSteps) step(repeated);
    const { length } = repeated.operations;
    for (const step of volumeSteps) step(repeated);
    assert.equal(repeated.operations.length, length, 'the steps are idempotent');
    cluster.apply(migration.transaction());
    return migration.notes.join('\n');
  }

  const crash = () => cluster.report(cluster.running('db')[0]!, 'failed');
  function placed(): string[] {
    cluster.planAll();
    return cluster.desiredUp('db').map(({ NodeID }) => NodeID);
  }
  const keptVolumes = () => cluster.desiredUp('db')[0]!.KeptVolumes?.Mounts.map(({ Source }) => Source);

  it('restarts no running task, and names the services that now stay on their node', () => {
    start([bind]);
    const tasks = cluster.desiredUp();
    makeOld();
    assert.match(migrate(), /Tasks of db now stay on the node/);
    cluster.planAll();
    assert.deepEqual(cluster.desiredUp(), tasks);
  });

  for (const [name, mount] of Object.entries({ 'bind mount': bind, 'named volume': volumeMount('data') }))
    it(`keeps a task that has crashed meanwhile with its ${name}, before any node has reported`, () => {
      const home = start([mount]);
      crash();
      makeOld();
      migrate();
      assert.deepEqual(placed(), [home]);
    });

  it('lets a task wait for the node of its bind mount, if that is down', () => {
    const home = start([bind]);
    makeOld();
    cluster.setNodeState(home, 'down');
    migrate();
    cluster.unresponsiveNodes.clear();
    cluster.settle();
    assert.match(cluster.reasonsOf('db')[0]!, new RegExp(`waits for ${home}.*/srv/db`));
  });

  it('withdraws a task that the former rules have sent to another node, before it starts', () => {
    const home = start([bind]);
    crash();
    cluster.planAll();
    const NodeID = nodeIDs.find((id) => id !== home)!;
    cluster.commit([{ Action: 'update', Task: { ...cluster.desiredUp('db')[0]!, NodeID } }]);
    makeOld();
    migrate();
    assert.deepEqual(placed(), [home]);
    cluster.unresponsiveNodes.clear();
    cluster.settle();
    assert.deepEqual(cluster.nodesOf('db'), [home]);
  });

  for (const Contents of ['data', undefined] as const)
    for (const hasSuccessor of [false, true])
      it(`hands on an anonymous volume with ${Contents ?? 'unreported contents'} to a task that ${hasSuccessor ? 'is already' : 'is not yet'} placed`, () => {
        const home = start([]);
        crash();
        if (hasSuccessor) cluster.planAll();
        makeOld({ FeatureLevel: 5, InitialFeatureLevel: 5 });
        const Description = addAnonymous(home, Contents && { Contents });
        const Owner = { Stack: '', ServiceName: 'db', Slot: 1 };
        cluster.commit([{ Action: 'create', Volume: { ID: 'volume', NodeID: home, Description, Owner } }]);
        migrate();
        assert.deepEqual([placed(), keptVolumes()], [[home], [anonymous]]);
      });

  describe('of a state without reports of volumes', () => {
    it('replaces a task only once its node has reported its anonymous volumes', () => {
      const home = start([]);
      crash();
      makeOld({ FeatureLevel: 3 });
      migrate();
      assert.deepEqual(placed(), ['']);
      addAnonymous(home, { Contents: 'unknown' });
      const other = nodeIDs.find((id) => id !== home)!;
      cluster.unresponsiveNodes.delete(other);
      assert.deepEqual(placed(), ['']);
      cluster.reportVolumes(home);
      assert.deepEqual([placed(), keptVolumes()], [[home], [anonymous]]);
    });

    it('finds a named volume that no task in the history has used', () => {
      const home = start([volumeMount('data')]);
      cluster.commit([{ Action: 'remove', Kind: 'Task', ID: cluster.tasks('db')[0]!.ID }]);
      makeOld({ FeatureLevel: 2 });
      migrate();
      assert.deepEqual(placed(), ['']);
      cluster.unresponsiveNodes.clear();
      assert.deepEqual(placed(), [home]);
    });

    it('replaces the tasks without data of a node that is down', () => {
      const home = start([]);
      makeOld({ FeatureLevel: 3 });
      migrate();
      cluster.setNodeState(home, 'down');
      cluster.unresponsiveNodes.clear();
      cluster.unresponsiveNodes.add(home);
      cluster.settle();
      assert.equal(cluster.nodesOf('db').filter((id) => id !== home).length, 1);
    });
  });

  it('notes that a bind mount now blocks an automatic failover', () => {
    start([bind, volumeMount('rows')], { Labels: { 'shoal.volume.copies': '1', 'shoal.volume.failover': 'auto' } });
    makeOld();
    assert.match(migrate(), /automatic failover of db is now blocked, because no standby copy includes \/srv\/db/);
  });

  it("notes that copies now include a project's directory", () => {
    start([bind], { Labels: { 'shoal.volume.copies': '1', 'shoal.project.paths': '{"/data":"./db"}' } });
    makeOld();
    assert.match(migrate(), /copies of db now include \/srv\/db/);
  });

  describe('with a slow backup', () => {
    const label = 'shoal.volume.backup.default-timeout';
    const Kept = [{ Name: 'volume-backup-timeout', Service: 'db', Value: '0s' }];
    const lasting = (hours: number) => ({ LastGood: { StartedAt: timeAt(-hours * hour_ms), EndedAt: timeAt(0) } });

    /** Returns the timeouts of the cluster and of the service. */
    function migrateWith(runs: object, fields: ClusterInit): (string | undefined)[] {
      start([volumeMount('data')]);
      makeOld({ FeatureLevel: 6, ...fields });
      cluster.commit([{ Action: 'create', VolumeBackup: { ID: 'backup', ServiceName: 'db', Slot: 1, ...runs } }]);
      const notes = migrate();
      const own = cluster.service('db').Spec!.Labels['shoal.volume.backup.timeout'];
      const timeouts = [cluster.store.cluster()!.Spec!.Labels[label], own];
      assert.equal(/A backup of db has taken/.test(notes), timeouts.includes('0s'));
      return timeouts;
    }

    it('sets no time limit where there was none by default', () => {
      assert.deepEqual(migrateWith(lasting(13), { Defaults: { Version: '0.3' } }), ['0s', undefined]);
    });

    it('sets no time limit where the service had kept that', () => {
      assert.deepEqual(migrateWith(lasting(13), { Defaults: { Version: '0.5', Kept } }), ['0s', undefined]);
    });

    it("labels the service where the owner has chosen the cluster's limit", () => {
      const fields = { Defaults: { Version: '0.5', Kept }, Spec: { Name: 'default', Labels: { [label]: '1h' } } };
      assert.deepEqual(migrateWith(lasting(2), fields), ['1h', '0s']);
    });

    it('applies the default limit if the backup fits into it', () => {
      assert.deepEqual(migrateWith(lasting(11), { Defaults: { Version: '0.3' } }), [undefined, undefined]);
    });

    it('does not take the age of a restored state for the duration of its last run', () => {
      const runs = { Run: { StartedAt: timeAt(-100 * hour_ms) } };
      assert.deepEqual(migrateWith(runs, { Defaults: { Version: '0.3' } }), [undefined, undefined]);
    });
  });
});
