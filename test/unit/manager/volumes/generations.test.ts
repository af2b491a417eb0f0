import assert from 'node:assert/strict';
import { completeChange } from '../../../../src/features/volume-data/changes/endings.js';
import { tendCopy } from '../../../../src/features/volume-data/changes/old-copies.js';
import { MountController } from '../../../../src/features/volume-data/mounts/controller.js';
import { protectedVolumes } from '../../../../src/features/volume-data/protection/protected-volumes.js';
import { protectionStatus } from '../../../../src/features/volume-data/protection/status.js';
import { volumeDataStatus } from '../../../../src/features/volume-data/status.js';
import { forgetMoves } from '../../../../src/manager/volumes/forget-moves.js';
import { requestVolumeChecks } from '../../../../src/manager/volumes/volume-checks.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { directoryVolumeName } from '../../../../src/model/volume/aliases.js';
import { copyLabel, copyVolumeName, generationLabel } from '../../../../src/model/volume/copies.js';
import { historyOf, markerOf } from '../../../../src/model/volume/generations.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

const names = ['data', 'log'];
const directory = directoryVolumeName('/srv/app');
const HistoryStartedAt = '2020-01-01T00:00:00.000Z';

/** The store has the state of a backup, in which db runs on node1. The engines have what has happened since. */
class RestoredCluster extends VolumeHarness {
  constructor(replicas = 1, spec = mounting(names.map((name) => volumeMount(name)))) {
    super();
    this.setOnLoss('wait');
    this.addNodes(replicas);
    this.create('db', replicas, spec);
    this.settleNow();
    for (let number = replicas + 1; number <= 3; number++) this.addNode(`node${number}`);
  }

  override plan(): boolean {
    const { transactions } = new MountController().plan(this.store, this.now, this.random);
    for (const transaction of transactions) this.apply(transaction);
    return super.plan() || transactions.length > 0;
  }

  /** As after a move, promotion or restore that the backup lacks. */
  giveData(nodeID: string, Slot = 1, ClusterID = 'cluster', volumes = names): void {
    this.setNode(nodeID, {}); // any entry, for a later index
    for (const Volume of volumes) {
      const Uses = [{ ServiceName: 'db', Slot, Sources: [Volume] }];
      const marker = markerOf(
        complete('VolumeGeneration', { ClusterID, Volume, Index: this.store.index, Uses, HistoryStartedAt }),
        String(volumes.indexOf(Volume)),
      );
      if (Volume !== directory) this.createVolume(nodeID, Volume);
      this.createVolume(nodeID, marker.Name, marker);
    }
  }

  addCopy(nodeID: string, id: string): void {
    for (const name of [undefined, ...names])
      this.createVolume(nodeID, copyVolumeName(id, name), { Labels: { [copyLabel]: id } });
  }

  recordCopy(NodeID: string, fields = {}): void {
    const VolumeCopy = {
      ID: 'c',
      Purpose: 'outdated' as const,
      NodeID,
      Volumes: names.map((Name) => ({ Name })),
      ...fields,
    };
    this.commit([{ Action: 'create', VolumeCopy }]);
    this.addCopy(NodeID, 'c');
  }

  restore(task: 'runs' | 'has ended', absent = ['node1', 'node2', 'node3']): void {
    this.commit(requestVolumeChecks(this.store, []));
    if (task === 'has ended') {
      const { ID } = this.running('db').find(({ NodeID }) => NodeID === 'node1')!;
      this.commit([{ Action: 'observe', Task: { ID, Status: { State: 'failed' } } }]);
    }
    for (const id of absent) this.setNodeState(id, 'down');
    this.settle();
  }

  bringBack(...nodeIDs: string[]): void {
    for (const id of nodeIDs) {
      this.setNodeState(id, 'ready');
      this.settle();
    }
  }

  get copies(): string[] {
    const kept = [...this.store.list('VolumeCopy')].filter(({ IsDiscarded, ExpiresAt }) => !IsDiscarded && !ExpiresAt);
    return kept.map((one) => `${one.MayBeNewer ? 'maybe newer' : one.Purpose} on ${one.NodeID}`).sort();
  }

  get commands(): string[] {
    return [protectionStatus, volumeDataStatus]
      .flatMap((one) => one.problems!(this.store, this.now))
      .map(({ Command }) => Command);
  }
}

const orders = ['123', '132', '213', '231', '312', '321'].map((order) => [...order].map((number) => `node${number}`));

describe('managers that are restored to an earlier time', () => {
  for (const path of [['node2'], ['node2', 'node3'], ['node2', 'node1']]) {
    it(`start the task only on the newest data after promotions to ${path.join(', then ')}, in any order of the nodes`, () => {
      for (const order of orders) {
        const cluster = new RestoredCluster();
        for (const id of path) cluster.giveData(id);
        cluster.restore('has ended');
        for (const id of order) {
          assert.deepEqual(cluster.nodesOf('db'), [], order.join());
          cluster.bringBack(id);
        }
        assert.deepEqual(cluster.nodesOf('db'), [path.at(-1)], order.join());
        const older = ['node1', ...path].filter((id) => id !== path.at(-1));
        assert.deepEqual(
          cluster.copies,
          older.map((id) => `outdated on ${id}`),
          order.join(),
        );
      }
    });
  }

  it('keep outdated data that its node had not set aside yet, unless a later change has given it the current data', () => {
    for (const isCurrentAgain of [false, true]) {
      const cluster = new RestoredCluster();
      for (const name of names) cluster.createVolume('node2', name);
      cluster.giveData('node1');
      cluster.settle();
      const Volumes = names.map((Name) => ({ Name }));
      const outdated = { ID: 'c', Purpose: 'outdated' as const, NodeID: 'node2', Volumes, IsInPlace: true };
      cluster.setNodeState('node2', 'down');
      cluster.commit([{ Action: 'create', VolumeCopy: { ...outdated, HeirNodeID: 'node1' } }]);
      cluster.commit(forgetMoves(cluster.store));
      if (isCurrentAgain) cluster.giveData('node2');
      cluster.restore('has ended');
      cluster.bringBack('node2', 'node1', 'node3');
      const expected = isCurrentAgain ? [['node2'], ['outdated on node1']] : [['node1'], ['outdated on node2']];
      assert.deepEqual([cluster.nodesOf('db'), cluster.copies], expected);
    }
  });

  it('follow a host directory to its last node, and stop a task that still runs on the first', () => {
    const Labels = { 'shoal.volume.directories': '/srv/app' };
    for (const order of orders) {
      for (const task of ['runs', 'has ended'] as const) {
        const cluster = new RestoredCluster(
          1,
          mounting([{ Type: 'bind', Source: '/srv/app', Target: '/data' }], { Labels }),
        );
        for (const id of ['node2', 'node3']) cluster.giveData(id, 1, 'cluster', [directory]);
        const absent = order.filter((id) => task !== 'runs' || id !== 'node1');
        cluster.restore(task, absent);
        cluster.bringBack(...absent);
        assert.deepEqual(
          [cluster.nodesOf('db'), cluster.copies[0]],
          [['node3'], 'outdated on node1'],
          `${order} ${task}`,
        );
      }
    }
  });

  it('keep the later generation that a machine brings when it joins as another node', () => {
    const cluster = new RestoredCluster();
    cluster.giveData('node1');
    cluster.restore('has ended', ['node1']);
    cluster.rejoin('node1', 'again');
    cluster.settle();
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['again'], []]);
  });

  it('protect what a machine brings before its former node counts as down', () => {
    const cluster = new RestoredCluster();
    cluster.recordCopy('node1');
    cluster.unresponsiveNodes.add('node1');
    cluster.restore('runs', []);
    cluster.rejoin('node1', 'again');
    cluster.settle();
    assert.deepEqual(protectedVolumes(cluster.store).get('again')?.Names, [...cluster.engine('again').keys()].sort());
  });

  it('start empty on a reinstalled machine when told to, although other nodes have not reported', () => {
    const cluster = new RestoredCluster();
    cluster.restore('has ended');
    cluster.engine('node1').clear();
    cluster.rejoin('node1', 'again');
    cluster.settle();
    const { index } = cluster.store;
    cluster.startEmpty('db');
    cluster.settle();
    assert.deepEqual(cluster.nodesOf('db'), ['again']);
    assert.ok(cluster.store.volumeOn('again', 'data')!.Generation! > index, 'a second restore would undo that');
  });

  it('list the copy of a machine that joins later, and do not start empty beside it', () => {
    const cluster = new RestoredCluster();
    cluster.restore('has ended', ['node1']);
    cluster.addNode('node4');
    cluster.addCopy('node4', 'c');
    cluster.settle();
    cluster.removeNode('node1');
    cluster.settle();
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [[], ['maybe newer on node4']]);
    assert.match(cluster.commands.join(), /promote/);
    cluster.setNodeState('node4', 'down');
    assert.doesNotMatch(cluster.commands.join(), /promote/);
  });

  it('look for a copy on a machine that has joined again only if it still has it', () => {
    for (const isReinstalled of [false, true]) {
      const cluster = new RestoredCluster();
      cluster.recordCopy('node2');
      cluster.restore('runs', ['node2']);
      if (isReinstalled) cluster.engine('node2').clear();
      cluster.rejoin('node2', 'again');
      cluster.settle();
      const steps = tendCopy(cluster.store, cluster.store.get('VolumeCopy', 'c')!, () => false);
      assert.deepEqual(
        steps.map(({ VolumeCopy }) => VolumeCopy?.NodeID),
        isReinstalled ? [] : ['again'],
      );
    }
  });

  it('do not offer a copy that its node has removed since', () => {
    const cluster = new RestoredCluster();
    cluster.recordCopy('node2', { MayBeNewer: true });
    cluster.restore('runs', []);
    assert.match(cluster.commands.join(), /promote/);
    cluster.engine('node2').clear();
    cluster.settle();
    assert.doesNotMatch(cluster.commands.join(), /promote/);
  });

  it('keep a standby through a restore, since it may be newer than they know', () => {
    const cluster = new RestoredCluster();
    cluster.recordCopy('node2', { Purpose: 'standby', SourceNodeID: 'node1', StateAt: HistoryStartedAt });
    cluster.restore('has ended', ['node1']);
    const fields = {
      ID: 'r',
      Kind: 'restore' as const,
      FromNodeID: 'node1',
      ToNodeID: 'node3',
      Volumes: [{ Name: 'data' }],
    };
    const change = complete('VolumeChange', { ...fields, StateAt: '2021-01-01T00:00:00.000Z' });
    const write = completeChange(cluster.store, change, cluster.now).find(({ VolumeCopy }) => VolumeCopy?.ID === 'c');
    assert.equal(write?.VolumeCopy?.Purpose, 'outdated');
  });

  it('continue the backup history of the data that they find', () => {
    const cluster = new RestoredCluster();
    const { CreatedAt } = cluster.store.volumeOn('node1', 'data')!;
    cluster.giveData('node2');
    cluster.restore('has ended', []);
    assert.equal(cluster.store.volumeOn('node2', 'data')!.HistoryStartedAt, HistoryStartedAt);
    assert.deepEqual(
      [...cluster.store.list('VolumeCopy')].map(({ Histories }) => Histories.data),
      [CreatedAt],
    );
  });

  it('do not continue the backup history of lost data with the empty volume that has replaced it', () => {
    const later = new RestoredCluster();
    later.now += 60_000;
    for (const name of names) later.engine('node1').delete(name);
    later.commit([{ Action: 'observe', Task: { ID: later.running('db')[0]!.ID, Status: { State: 'failed' } } }]);
    later.settle();
    later.startEmpty('db');
    later.settle();
    const { CreatedAt } = later.store.volumeOn('node1', 'data')!;

    const cluster = new RestoredCluster();
    assert.notEqual(historyOf(cluster.store.volumeOn('node1', 'data')!), CreatedAt);
    for (const generation of protectedVolumes(later.store).get('node1')!.Generations) {
      const marker = markerOf(generation, generation.Volume);
      cluster.createVolume('node1', marker.Name, marker);
    }
    cluster.restore('has ended', []);
    assert.equal(historyOf(cluster.store.volumeOn('node1', 'data')!), CreatedAt);
  });

  it('wait for no other node in an older cluster, and keep what it brings later', () => {
    const cluster = new RestoredCluster();
    cluster.setOnLoss('start-empty');
    cluster.giveData('node2');
    cluster.restore('has ended', ['node2']);
    assert.deepEqual([cluster.nodesOf('db'), cluster.commands], [['node1'], []]);
    cluster.bringBack('node2');
    assert.deepEqual(cluster.copies, ['maybe newer on node2']);
  });

  it('do not take a volume that has moved away for one that its owner has removed', () => {
    const cluster = new RestoredCluster();
    cluster.setNode('node2', { Role: 'manager' }); // which nobody waits for
    cluster.giveData('node2');
    for (const name of names) cluster.removeVolume('node1', name);
    cluster.addCopy('node1', 'move-old');
    cluster.restore('has ended', ['node2']);
    assert.match(cluster.reasonsOf('db').join(), /the volume data has disappeared from node1/);
    cluster.bringBack('node2');
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['node2'], ['replaced on node1']]);
  });

  it('replace a task that still runs on outdated data, and leave other replicas alone', () => {
    const cluster = new RestoredCluster(2);
    const [other, outdated] = ['node1', 'node2'].map(
      (id) => cluster.running('db').find(({ NodeID }) => NodeID === id)!,
    );
    cluster.giveData('node3', outdated!.Slot);
    cluster.restore('runs', ['node3']);
    assert.deepEqual(cluster.nodesOf('db').sort(), ['node1', 'node2']);
    cluster.bringBack('node3');
    assert.deepEqual([cluster.nodesOf('db').sort(), cluster.copies], [['node1', 'node3'], ['outdated on node2']]);
    assert.ok(cluster.running('db').some(({ ID }) => ID === other!.ID));
  });

  it('stop waiting for a node that is drained, and advise no removal of what it brings later', () => {
    const cluster = new RestoredCluster();
    cluster.giveData('node2');
    cluster.restore('has ended', ['node2']);
    assert.match(
      cluster.reasonsOf('db').join(),
      /restored from a backup, and node2 may have newer data of the volume data/,
    );
    assert.deepEqual(cluster.commands, ['shoal node update --availability drain node2']);
    cluster.setNode('node2', { Availability: 'drain' });
    cluster.settle();
    cluster.bringBack('node2');
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['node1'], ['maybe newer on node2']]);
    assert.doesNotMatch(cluster.commands.join(), /discard|volume rm/);
  });

  it('do not advise activating a drained node for its copy until it is up, as tasks would wait for it again', () => {
    const cluster = new RestoredCluster();
    cluster.recordCopy('node2', { MayBeNewer: true });
    cluster.restore('has ended', ['node2']);
    cluster.setNode('node2', { Availability: 'drain' });
    cluster.settle();
    assert.deepEqual([cluster.nodesOf('db'), cluster.commands], [['node1'], ['']]);
    cluster.bringBack('node2');
    assert.deepEqual(cluster.commands, ['shoal node update --availability active node2']);
  });

  it('keep the standby of data that a restore has replaced, and copies that they did not know', () => {
    const cluster = new RestoredCluster();
    const standby = {
      Purpose: 'standby' as const,
      SourceNodeID: 'node1',
      StateAt: '2029-01-01T00:00:00Z',
      Volumes: names.map((Name) => ({ Name })),
    };
    cluster.commit([
      { Action: 'create', VolumeCopy: { ...standby, ID: 'known', NodeID: 'node2' } },
      { Action: 'create', VolumeCopy: { ...standby, ID: 'gone', NodeID: 'node3' } },
    ]);
    cluster.addCopy('node2', 'known');
    cluster.addCopy('node3', 'later');
    cluster.giveData('node1');
    cluster.restore('has ended', []);
    assert.deepEqual(
      [cluster.nodesOf('db'), cluster.copies],
      [['node1'], ['maybe newer on node3', 'outdated on node2']],
    );
  });

  it('set nothing aside on a machine that joins again with a later generation', () => {
    const cluster = new RestoredCluster();
    cluster.giveData('node1');
    cluster.restore('has ended', ['node1']);
    cluster.rejoin('node1', 'again');
    cluster.settle();
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['again'], []]);
  });

  it('ignore the generations of other clusters, and damaged ones', () => {
    const cluster = new RestoredCluster();
    cluster.giveData('node2', 1, 'other');
    cluster.createVolume('node2', 'shoal-generation-99-x', { Labels: { [generationLabel]: '{"Uses":7' } });
    cluster.restore('has ended', []);
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies], [['node1'], []]);
  });
});
