import assert from 'node:assert/strict';
import { planPromotion, planRestore } from '../../../../src/features/volume-data/changes/plan-replacement.js';
import { createVolumeDataController } from '../../../../src/features/volume-data/controller.js';
import { createFailoverController } from '../../../../src/features/volume-data/failover/controller.js';
import { lostVolumesStatus } from '../../../../src/features/volume-data/lost/status.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { OperationInit, ServiceSpecInit, VolumeWorkStatusInit } from '../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

const Volumes = [complete('VolumeDescription', { Name: 'data', Driver: 'local' })];
const inputs = { raftStatus: () => undefined, monotonic_ms: () => 0 };
const automatic = { 'shoal.volume.copies': '1', 'shoal.volume.failover': 'auto' };

/** The test plays the nodes' work. */
class DataCluster extends VolumeHarness {
  /** With the service `db` on node1. */
  static with(Labels = {}): DataCluster {
    const cluster = new DataCluster();
    cluster.addNode('node1');
    cluster.deploy('db', Labels);
    for (const id of ['node2', 'node3']) cluster.addNode(id);
    return cluster;
  }

  deploy(name: string, Labels = {}, mount = volumeMount('data')): void {
    const spec: ServiceSpecInit = withStoredDefaults(
      complete('ServiceSpec', mounting([mount], { Name: name, Labels })),
    );
    this.create(name, 1, { Labels, TaskTemplate: spec.TaskTemplate });
    this.settleNow();
  }

  override plan(): boolean {
    const hasPlanned = super.plan();
    const plans = [createVolumeDataController, createFailoverController].flatMap((create) => {
      const { transactions } = create(inputs)!.plan(this.store, this.now, this.random);
      for (const transaction of transactions) this.apply(transaction);
      return transactions;
    });
    return hasPlanned || plans.length > 0;
  }

  addStandby(NodeID: string, age_s: number) {
    const StateAt = new Date(this.now - age_s * 1000).toISOString();
    const VolumeCopy = { ID: NodeID, Purpose: 'standby' as const, Volumes, NodeID, SourceNodeID: 'node1', StateAt };
    this.commit([{ Action: 'create', VolumeCopy }]);
    return this.store.get('VolumeCopy', NodeID)!;
  }

  restore(fromID: string, name = 'data'): void {
    const restore = complete('RestoreOrder', { Sources: ['data'] });
    const stateAt = new Date(this.now - 3_600_000).toISOString();
    const volumes = [{ ...Volumes[0]!, Name: name }];
    const request = { volumes, stack: '', from: this.store.get('Node', fromID), to: undefined, restore, stateAt };
    this.commit([{ Action: 'create', VolumeChange: planRestore(this.store, request, this.now, this.random) }]);
    this.settleNow();
  }

  setState(id: string, state: 'ready' | 'down'): void {
    this.setNodeState(id, state);
    this.settleNow();
  }

  work(action: string) {
    return [...this.store.list('VolumeWork')].find(({ Action }) => Action === action);
  }

  finish(action: string, Status: VolumeWorkStatusInit = { State: 'done' }): void {
    const work = this.work(action)!;
    if (action === 'install' && Status.State === 'done') this.createVolume(work.NodeID, work.Volumes[0]!.Name);
    this.commit([{ Action: 'update', VolumeWork: { ...work, Status } }]);
    this.settleNow();
  }

  get change() {
    return [...this.store.list('VolumeChange')].at(-1);
  }

  /** Those that are kept. */
  get copies(): string[] {
    return [...this.store.list('VolumeCopy')]
      .filter(({ IsDiscarded }) => !IsDiscarded)
      .map(({ Purpose, NodeID }) => `${Purpose} on ${NodeID}`);
  }

  get problem() {
    return lostVolumesStatus.problems!(this.store, this.now)[0]!;
  }
}

describe('a promotion', () => {
  function promoted(): DataCluster {
    const cluster = DataCluster.with();
    const copy = cluster.addStandby('node2', 40);
    cluster.setState('node1', 'down');
    const VolumeChange = planPromotion(cluster.store, { copy }, cluster.now, cluster.random);
    cluster.commit([{ Action: 'create', VolumeChange }]);
    return cluster;
  }

  it('is offered by the waiting task, and not made without the label', () => {
    const cluster = DataCluster.with();
    cluster.addStandby('node3', 90);
    cluster.addStandby('node2', 40);
    cluster.setState('node1', 'down');
    assert.deepEqual(cluster.reasonsOf('db'), [
      'waits for node1, which has the volume data (down); node2 has a copy from 2029-12-31T23:59:20Z, 40 s before its task was lost; to continue from the copy once you have powered off node1: shoal node update --label-add shoal.powered-off=2030-01-01T00:00:00.000Z node1 && shoal volume promote data; to start with an empty volume elsewhere: shoal service update --start-empty db',
    ]);
    assert.equal(cluster.change, undefined);
    assert.equal(
      cluster.problem.Command,
      'shoal node update --label-add shoal.powered-off=2030-01-01T00:00:00.000Z node1 && shoal volume promote data',
    );
  });

  it('is not made without the label for a service that only reads', () => {
    const cluster = new DataCluster();
    cluster.addNode('node1');
    cluster.deploy('reader', {}, { ...volumeMount('data'), ReadOnly: true });
    cluster.addNode('node2');
    cluster.addStandby('node2', 40);
    cluster.setState('node1', 'down');
    assert.equal(cluster.change, undefined);
    assert.equal(
      cluster.problem.Command,
      'shoal node update --label-add shoal.powered-off=2030-01-01T00:00:00.000Z node1 && shoal volume promote data',
    );
  });

  it('is offered for a volume that has disappeared too', () => {
    const cluster = DataCluster.with();
    const copy = cluster.addStandby('node2', 40);
    cluster.scale('db', 0);
    cluster.settleNow();
    cluster.engine('node1').clear();
    cluster.createVolume('node2', 'shoal-copy-node2-data');
    cluster.commit([{ Action: 'update', VolumeCopy: { ...copy, Purpose: 'outdated' } }]);
    cluster.scale('db', 1);
    cluster.settleNow();
    assert.match(
      cluster.reasonsOf('db')[0]!,
      /has disappeared.*node2 has a copy from .* shoal volume promote data; .* --start-empty db$/,
    );
  });

  it('starts the task after the installation, and never again on the data of the node that returns', () => {
    const cluster = promoted();
    cluster.settleNow();
    assert.deepEqual(cluster.reasonsOf('db').length, 1);
    cluster.finish('install');
    assert.deepEqual([cluster.change!.Phase, cluster.change!.LossMilliseconds], ['done', 40_000]);
    cluster.setState('node1', 'ready');
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['node2'], ['outdated on node1']]);
    cluster.setState('node2', 'down');
    assert.match(cluster.reasonsOf('db')[0]!, /^waits for node2/);
  });

  it('counts the time until its end as lost, and leaves the loss open, if the old task has no lease', () => {
    const cluster = promoted();
    cluster.settleNow();
    cluster.now += 1_400;
    cluster.finish('install');
    assert.deepEqual([cluster.change!.LossMilliseconds, cluster.change!.IsLossOpen], [41_400, true]);
  });

  it('counts no time after the old task has stopped, or its lease has ended', () => {
    for (const isLeased of [false, true]) {
      const cluster = DataCluster.with(isLeased ? { 'shoal.at-most-one': 'true' } : {});
      const copy = cluster.addStandby('node2', 40);
      if (isLeased) cluster.setState('node1', 'down');
      const VolumeChange = planPromotion(cluster.store, { copy }, cluster.now, cluster.random);
      cluster.commit([{ Action: 'create', VolumeChange }]);
      cluster.settleNow();
      cluster.now += 1_400;
      cluster.finish('install');
      const { Phase, LossMilliseconds, IsLossOpen } = cluster.change!;
      assert.deepEqual([Phase, LossMilliseconds, IsLossOpen], ['done', 40_000, false]);
    }
  });

  it('is given up, with its copy kept, if the node is back first', () => {
    const cluster = promoted();
    cluster.setState('node1', 'ready');
    assert.deepEqual([cluster.change!.Error, cluster.copies], ['node1 is back, with newer data', ['standby on node2']]);
  });

  it('replaces the volume of another node than its source only if that is named', () => {
    const cluster = DataCluster.with();
    const copy = { ...cluster.addStandby('node2', 40), SourceNodeID: 'removed' };
    const plan = (from?: string) =>
      planPromotion(cluster.store, { copy, from: cluster.store.get('Node', from ?? '') }, cluster.now, cluster.random);
    assert.throws(() => plan(), /volumes of that name on node1; .* --copy node2 --from NODE/);
    assert.equal(plan('node1').FromNodeID, 'node1');
  });

  it('keeps all that its target may have if that is lost during the installation', () => {
    const cluster = promoted();
    cluster.settleNow();
    cluster.setState('node2', 'down');
    assert.deepEqual(cluster.copies, ['outdated on node2', 'replaced on node2', 'replaced on node2']);
  });
});

describe('automatic failover', () => {
  function lost(age_s: number, prepare = (_: DataCluster) => {}): DataCluster {
    const cluster = DataCluster.with(automatic);
    cluster.addStandby('node2', age_s);
    prepare(cluster);
    cluster.setState('node1', 'down');
    return cluster;
  }

  function addLease(cluster: DataCluster): void {
    cluster.commit([{ Action: 'create', Lease: { ID: 'db.1', ServiceName: 'db', Slot: 1, NodeID: 'node1' } }]);
  }

  it('waits for the end of the lease, and counts that time as lost', () => {
    const cluster = lost(60, addLease);
    assert.equal(cluster.store.count('VolumeChange'), 0);
    cluster.now += 19_000;
    cluster.commit([{ Action: 'remove', Kind: 'Lease', ID: 'db.1' }]);
    cluster.settleNow();
    cluster.finish('install');
    assert.deepEqual([cluster.nodesOf('db'), cluster.change!.LossMilliseconds], [['node2'], 79_000]);
  });

  it('does not begin if the node is reported back before the plan is committed', () => {
    const cluster = lost(60, addLease);
    cluster.commit([{ Action: 'remove', Kind: 'Lease', ID: 'db.1' }]);
    const { transactions } = createFailoverController(inputs)!.plan(cluster.store, cluster.now, cluster.random);
    cluster.commit([{ Action: 'observe', Node: { ID: 'node1', Status: { State: 'ready' } } }]);
    assert.throws(() => cluster.commit(transactions[0]!.Operations as OperationInit[]), /state of node node1 changed/);
  });

  it('goes on with another copy if one is refused', () => {
    const cluster = lost(60, (one) => one.addStandby('node3', 120));
    cluster.finish('install', { State: 'failed', Err: 'the copy is missing' });
    cluster.finish('install');
    assert.deepEqual(cluster.nodesOf('db'), ['node3']);
  });

  it('says why it promotes nothing', () => {
    const cases = [
      [lost(901), /older than shoal.volume.max-loss allows \(15m0s\)/],
      [lost(-5), /clocks differ/],
      [lost(60, (one) => one.deploy('cron')), /cron writes to it too, and lacks the label/],
      [lost(60, (one) => one.deploy('cron', { 'shoal.at-most-one': 'true' })), /cron writes to it too/],
      [lost(60, (one) => one.setNode('node1', { Availability: 'drain' })), /node1 was drained with its data/],
      [lost(60, (one) => one.setNodeState('node2', 'down')), /node2 is down/],
    ] as const;
    for (const [cluster, reason] of cases) {
      assert.equal(cluster.change, undefined);
      assert.match(cluster.problem.Details, reason);
    }
  });

  it('needs no lease of a task that only reads', () => {
    const cluster = lost(60, (one) => one.deploy('reader', {}, { ...volumeMount('data'), ReadOnly: true }));
    cluster.finish('install');
    assert.deepEqual([cluster.nodesOf('db'), cluster.nodesOf('reader')], [['node2'], ['node2']]);
  });
});

describe('a restore', () => {
  it('in place stops the task only for the swap, and keeps what was there', () => {
    const cluster = DataCluster.with();
    cluster.restore('node1');
    assert.deepEqual(cluster.nodesOf('db'), ['node1']);
    cluster.finish('restore');
    assert.deepEqual(cluster.reasonsOf('db').length, 1);
    cluster.finish('install', { State: 'done', HadData: true });
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['node1'], ['replaced on node1']]);
  });

  it('in place starts nothing until the node has said how an interrupted swap has ended', () => {
    const cluster = DataCluster.with();
    cluster.restore('node1');
    cluster.finish('restore');
    cluster.finish('install', { State: 'failed', Err: 'the engine hangs', IsUndecided: true });
    cluster.commit([{ Action: 'update', VolumeChange: { ...cluster.change, IsCancelled: true } }]);
    cluster.setState('node1', 'down');
    cluster.now += 60_000;
    cluster.setState('node1', 'ready');
    assert.deepEqual(cluster.nodesOf('db'), []);
    cluster.finish('install');
    assert.deepEqual([cluster.change!.Phase, cluster.nodesOf('db')], ['done', ['node1']]);
  });

  it('that fails leaves the task with its data', () => {
    for (const failing of ['restore', 'install']) {
      const cluster = DataCluster.with();
      cluster.restore('node1');
      if (failing === 'install') cluster.finish('restore');
      cluster.finish(failing, { State: 'failed', Err: 'no' });
      assert.deepEqual([cluster.change!.Error, cluster.nodesOf('db'), cluster.copies], ['no', ['node1'], []]);
    }
  });

  it('takes the volume of a lost node to another', () => {
    const cluster = DataCluster.with();
    cluster.setState('node1', 'down');
    cluster.restore('node1');
    cluster.finish('restore');
    cluster.finish('install');
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['node2'], ['outdated on node1']]);
  });

  it('keeps a standby that is newer than the backup, but no longer as one that could undo it', () => {
    for (const state of ['ready', 'down'] as const) {
      const cluster = DataCluster.with();
      cluster.addStandby('node3', 60);
      cluster.setState('node1', state);
      cluster.restore('node1');
      cluster.finish('restore');
      cluster.finish('install');
      assert.equal(cluster.copies[0], 'outdated on node3');
    }
  });

  it('is given up if the lost machine joins again', () => {
    const cluster = DataCluster.with();
    cluster.setState('node1', 'down');
    cluster.restore('node1');
    cluster.rejoin('node1', 'again');
    cluster.settleNow();
    assert.deepEqual([cluster.change!.Error, cluster.nodesOf('db')], ['node1 is back, with newer data', ['again']]);
  });

  it('of a new volume lets no service start with an empty one meanwhile', () => {
    const cluster = DataCluster.with();
    cluster.restore('', 'new');
    cluster.deploy('second', {}, volumeMount('new'));
    assert.match(cluster.reasonsOf('second')[0]!, /the volume new is part of a restore/);
    cluster.finish('restore');
    cluster.finish('install');
    assert.deepEqual(cluster.nodesOf('second'), [cluster.change!.ToNodeID]);
  });
});
