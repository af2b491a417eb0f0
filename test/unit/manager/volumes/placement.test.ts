import assert from 'node:assert/strict';
import { chooseMoves } from '../../../../src/features/rebalancing/choose-moves.js';
import { createReconcileContext } from '../../../../src/manager/reconcile/create-context.js';
import { dataOnlyOn } from '../../../../src/manager/volumes/rejoined-nodes.js';
import { takeoverLabel } from '../../../../src/model/service/import-hold.js';
import { imageLabel, stackLabel } from '../../../../src/model/service/stack-label.js';
import type { ServiceSpecInit } from '../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

const nodes = ['node1', 'node2', 'node3'];
const nfs = { Options: { type: 'nfs', o: 'addr=10.0.0.9', device: ':/data' } };
const asksForNFS = { DriverConfig: { Name: 'local', ...nfs } };
const ofStack = { Labels: { [stackLabel]: 'shop', [imageLabel]: 'db:1' } };
const on = (node: string) => ({ TaskTemplate: { Placement: { Constraints: [`node.id==${node}`] } } });

describe('placement by the volumes that nodes report', () => {
  let cluster: VolumeHarness;
  beforeEach(() => {
    cluster = new VolumeHarness();
    cluster.addNodes(3);
  });
  const start = (spec: ServiceSpecInit = mounting([volumeMount('data')]), replicas = 1, name = 'db') => {
    cluster.create(name, replicas, spec);
    cluster.settle();
    return cluster.nodesOf(name)[0]!;
  };
  const nodesAfter = (change: () => void) => {
    change();
    cluster.settle();
    return cluster.nodesOf('db');
  };
  const lose = (node: string) =>
    nodesAfter(() => {
      cluster.setNodeState(node, 'down');
      cluster.confirmOff(node);
    });
  const scale = (replicas: number) => nodesAfter(() => cluster.scale('db', replicas));

  describe('shared storage', () => {
    it('fails over when the volume was created by hand', () => {
      for (const node of nodes) cluster.createVolume(node, 'data', nfs);
      const home = start();
      assert.deepEqual([...dataOnlyOn(cluster.store, home)], []);
      assert.equal(lose(home).length, 1);
    });

    it('fails over also where an earlier version recorded a place for it', () => {
      const VolumeLocation = { ID: 'data/db.1', Volume: 'data', ServiceName: 'db', Slot: 1, NodeID: 'node1' };
      cluster.commit([{ Action: 'create', VolumeLocation }]);
      for (const node of nodes) cluster.createVolume(node, 'data', nfs);
      cluster.settle();
      cluster.setNodeState('node1', 'down');
      assert.notEqual(start(), undefined);
    });

    it('fails over only to nodes on which it was created', () => {
      cluster.createVolume('node2', 'data', nfs);
      cluster.createVolume('node3', 'data');
      assert.equal(start(), 'node2');
      assert.deepEqual(lose('node2'), []);
      assert.match(
        cluster.reasonsOf('db')[0]!,
        /the volume data mounts external storage on some nodes, but not on node1, node3/,
      );
      assert.deepEqual(
        nodesAfter(() => cluster.createVolume('node1', 'data', nfs)),
        ['node1'],
      );
    });

    it('is checked by the node, unless the mount would create it alike', () => {
      for (const name of ['data', 'files']) cluster.createVolume('node2', name, nfs);
      start(mounting([volumeMount('data'), volumeMount('files', asksForNFS)]));
      assert.deepEqual(cluster.running('db')[0]!.ExpectedVolumes, ['data']);
    });

    it('is not a tmpfs that one node has under the name', () => {
      cluster.createVolume('node1', 'data', { Options: { type: 'tmpfs', device: 'tmpfs' } });
      start(mounting([volumeMount('data')], { Mode: { Global: {} } }));
      assert.deepEqual(cluster.nodesOf('db').sort(), nodes);
    });

    it('leaves a global service with the local data that it has', () => {
      start(mounting([volumeMount('data')], { Mode: { Global: {} } }));
      cluster.createVolume('node4', 'data', nfs);
      cluster.addNode('node4');
      lose('node1');
      assert.deepEqual(nodesAfter(() => cluster.setNodeState('node1', 'ready')).sort(), [...nodes, 'node4']);
    });

    it('leaves a replica with the local data that it has', () => {
      const home = start();
      scale(0);
      for (const node of nodes) cluster.createVolume(node, 'data', nfs);
      assert.deepEqual(scale(1), [home]);
    });
  });

  describe('a volume with other options than the service asks for', () => {
    it('keeps tasks off its node', () => {
      cluster.createVolume('node1', 'data');
      cluster.createVolume('node2', 'data', { Options: { ...nfs.Options, device: ':/old' } });
      assert.equal(start(mounting([volumeMount('data', asksForNFS)])), 'node3');
      assert.deepEqual(lose('node3'), []);
      assert.match(
        cluster.reasonsOf('db')[0]!,
        /the volume data on node1, node2 has different options than the service/,
      );
    });

    it('goes on being used by a service that runs with it, which stays with the data if that is local', () => {
      const home = start();
      const asksForMore = () =>
        cluster.update('db', (spec) => {
          spec.TaskTemplate!.ContainerSpec!.Mounts = [volumeMount('data', asksForNFS)];
        });
      assert.deepEqual(nodesAfter(asksForMore), [home]);
      assert.deepEqual(lose(home), []);
    });

    it('goes on being used by a service that is taken over from a Docker Swarm', () => {
      for (const node of nodes) cluster.createVolume(node, 'data', { Options: { ...nfs.Options, device: ':/old' } });
      start(mounting([volumeMount('data', asksForNFS)], { Labels: { [takeoverLabel]: '{}' } }));
      assert.deepEqual([cluster.nodesOf('db').length, cluster.reasonsOf('db')], [1, []]);
    });

    it('is not one of a stack that somebody created by hand', () => {
      for (const node of nodes) cluster.createVolume(node, 'data', nfs);
      const home = start(mounting([volumeMount('data', { Labels: { [stackLabel]: 'shop' } })], ofStack));
      assert.equal(lose(home).length, 1);
    });
  });

  describe('an external volume', () => {
    const external = (spec: ServiceSpecInit = {}, name = 'data') =>
      mounting([volumeMount(name, {})], { ...ofStack, ...spec });

    it('is waited for, and never created', () => {
      start(external(), 2);
      const reason = 'the external volume data does not exist on node1, node2, node3';
      assert.deepEqual(
        cluster.reasonsOf('db').map((text) => text.includes(reason)),
        [true, true],
      );
      assert.deepEqual(
        nodesAfter(() => cluster.createVolume('node2', 'data')),
        ['node2', 'node2'],
      );
    });

    it('is not given up, and the refusal says what tasks wait for', () => {
      start(external());
      assert.throws(() => cluster.startEmpty('db'), /db has no data to give up, .*the external volume data does not/);
    });

    it('lets a global service run on the nodes that have it', () => {
      cluster.createVolume('node3', 'data');
      start(external({ Mode: { Global: {} } }));
      assert.deepEqual(cluster.nodesOf('db'), ['node3']);
      assert.equal(cluster.reasonsOf('db').length, 2);
    });

    it('is found by the name that a template gives it', () => {
      cluster.createVolume('node3', 'data-1');
      cluster.createVolume('node1', 'data-2');
      start(external({}, 'data-{{.Task.Slot}}'), 3);
      assert.deepEqual(cluster.nodesOf('db'), ['node3', 'node1']);
      assert.match(cluster.reasonsOf('db')[0]!, /the external volume data-3 does not exist/);
    });

    it('is found by a name with the slot and the node', () => {
      cluster.addNode('node4', { Description: { Hostname: 'four' } });
      cluster.createVolume('node4', 'four-2-node4');
      cluster.createVolume('node1', 'four-1-node4');
      start(external({}, '{{ .Node.Hostname }}-{{.Task.Slot}}-{{.Node.ID}}'), 2);
      assert.deepEqual(
        cluster.running('db').map(({ Slot, NodeID }) => [Slot, NodeID]),
        [[2, 'node4']],
      );
    });

    it('is created as by Docker where the service ignores its volumes', () => {
      const Labels = { ...ofStack.Labels, 'shoal.volume.placement': 'ignore' };
      assert.notEqual(start(external({ Labels }, 'cache'), 1, 'other'), undefined);
    });
  });

  describe('a volume that no task has used', () => {
    for (const node of nodes) {
      it(`draws one replica to its node, ${node}`, () => {
        cluster.createVolume(node, 'data');
        assert.equal(start(undefined, 3), node);
        assert.deepEqual(cluster.nodesOf('db').sort(), nodes);
      });
    }

    it('is waited for until it is given up', () => {
      cluster.createVolume('node2', 'data');
      cluster.settle();
      cluster.setNodeState('node2', 'down');
      start();
      assert.match(cluster.reasonsOf('db')[0]!, /^waits for node2, which has the volume data \(down\)/);
      assert.equal(nodesAfter(() => cluster.startEmpty('db')).length, 1);
    });

    it('holds back one replica for its node, or all if they share it', () => {
      cluster.createVolume('node2', 'data');
      cluster.createVolume('node2', 'files');
      cluster.setNode('node2', { Availability: 'drain' });
      start(undefined, 5);
      assert.deepEqual([cluster.nodesOf('db').length, cluster.reasonsOf('db').length], [4, 1]);
      assert.ok(nodesAfter(() => cluster.setNode('node2', { Availability: 'active' })).includes('node2'));
      cluster.setNode('node2', { Availability: 'pause' });
      start(mounting([volumeMount('files')], { Labels: { 'shoal.volume.placement': 'shared' } }), 3, 'web');
      assert.equal(cluster.reasonsOf('web').length, 3);
    });

    it('does not stop a replica that has its other data elsewhere', () => {
      const home = start();
      cluster.createVolume(nodes.find((node) => node !== home)!, 'logs');
      const addMount = () =>
        cluster.update('db', (spec) => {
          spec.TaskTemplate!.ContainerSpec!.Mounts = [volumeMount('data'), volumeMount('logs')];
        });
      assert.deepEqual(nodesAfter(addMount), [home]);
      assert.ok(cluster.engine(home).has('logs'));
    });

    it('does not overrule a constraint', () => {
      cluster.createVolume('node2', 'data');
      assert.equal(start(mounting([volumeMount('data')], on('node3'))), 'node3');
    });

    it('holds nothing back if it was made for a task that never ran', () => {
      cluster.taskOutcome = () => 'failed';
      cluster.create('db', 1, mounting([volumeMount('data')]));
      cluster.settleNow();
      const first = cluster.tasks('db')[0]!.NodeID;
      assert.ok(cluster.engine(first).has('data'));
      cluster.taskOutcome = () => 'running';
      assert.equal(lose(first).length, 1);
    });
  });

  describe('a volume that is gone', () => {
    it('frees its replica if it was removed, to follow a copy', () => {
      const home = start();
      const other = nodes.findLast((node) => node !== home)!;
      scale(0);
      cluster.createVolume(other, 'data');
      cluster.removeVolume(home, 'data');
      assert.deepEqual(scale(1), [other]);
    });

    it('is waited for if nobody saw its removal, and used when it is back', () => {
      const home = start();
      const volume = cluster.engine(home).get('data')!;
      scale(0);
      cluster.engine(home).delete('data');
      assert.deepEqual(scale(1), []);
      assert.deepEqual(cluster.reasonsOf('db'), [
        `waits, because the volume data has disappeared from ${home}: make it available again, or to start with an empty one: shoal service update --start-empty db`,
      ]);
      assert.deepEqual(
        nodesAfter(() => cluster.engine(home).set('data', volume)),
        [home],
      );
      assert.deepEqual(cluster.running('db')[0]!.ExpectedVolumes, ['data']);
    });

    for (const Mode of [{ Replicated: { Replicas: 1 } }, { Global: {} }]) {
      it(`is replaced by an empty one on request: ${Object.keys(Mode)}`, () => {
        start(mounting([volumeMount('data')], { ...on('node1'), Mode }));
        lose('node1');
        cluster.engine('node1').clear();
        assert.deepEqual(
          nodesAfter(() => cluster.setNodeState('node1', 'ready')),
          [],
        );
        assert.deepEqual(
          nodesAfter(() => cluster.startEmpty('db')),
          ['node1'],
        );
      });
    }

    it('is not replaced by a copy that was given up', () => {
      const first = start();
      lose(first);
      const [second] = nodesAfter(() => cluster.startEmpty('db'));
      cluster.setNodeState(first, 'ready');
      cluster.setNode(first, { Availability: 'drain' });
      lose(second!);
      assert.equal(nodesAfter(() => cluster.removeNode(second!)).length, 1);
    });
  });

  describe('a machine that has joined again', () => {
    let home: string;
    beforeEach(() => {
      home = start();
      scale(0);
      lose(home);
    });
    const findsData = () => {
      start(on('again'), 3, 'web'); // so that it is not the emptiest node
      assert.deepEqual(scale(1), ['again']);
    };

    it('has the data after its former entry was removed, and its volume keeps id and owner', () => {
      const { ID, Owner } = cluster.store.volumeOn(home, 'data')!;
      nodesAfter(() => cluster.rejoin(home, 'again'));
      assert.deepEqual([...dataOnlyOn(cluster.store, home)], []);
      nodesAfter(() => cluster.removeNode(home));
      assert.deepEqual(
        [...cluster.store.list('Volume')].map((one) => [one.ID, one.NodeID, one.Owner]),
        [[ID, 'again', Owner]],
      );
      findsData();
    });

    it('has it if the former entry is removed before the new one has reported', () => {
      cluster.rejoin(home, 'again');
      cluster.unresponsiveNodes.add('again');
      nodesAfter(() => cluster.removeNode(home));
      cluster.scale('db', 1);
      cluster.settle();
      assert.equal(cluster.desiredUp('db')[0]!.NodeID, 'again');
    });

    it('has it if the former entry and the service were removed first', () => {
      nodesAfter(() => cluster.removeNode(home));
      cluster.removeService('db');
      cluster.rejoin(home, 'again');
      start(undefined, 0);
      findsData();
    });

    it('has it under another name and address, if it has proved which machine it is', () => {
      cluster.createVolume('again', 'data');
      cluster.addNode('again', { Status: { Addr: '10.0.0.2' } });
      assert.deepEqual(scale(1), []);
      const prove = () => cluster.commit([{ Action: 'update', Node: { ...cluster.node(home), SuccessorID: 'again' } }]);
      assert.deepEqual(nodesAfter(prove), ['again']);
    });

    it('does not have it if it was installed anew', () => {
      cluster.rejoin(home, 'again');
      cluster.engine('again').clear();
      assert.deepEqual(scale(1), []);
      assert.deepEqual([...dataOnlyOn(cluster.store, home)], [['data', ['db']]]);
    });
  });

  describe('rebalancing', () => {
    const moves = (spec: ServiceSpecInit, prepare = () => {}) => {
      for (const node of nodes.slice(1)) cluster.setNode(node, { Availability: 'pause' });
      start(spec, 3);
      prepare();
      for (const node of nodes.slice(1)) cluster.setNode(node, { Availability: 'active' });
      cluster.settle();
      cluster.advanceClock(60_000);
      const context = createReconcileContext(cluster.store, cluster.now, cluster.random);
      return chooseMoves(context, [cluster.service('db')], 1).tasks.length;
    };

    it('moves a task whose volume is shared, to nodes that have it', () => {
      cluster.createVolume('node1', 'data', nfs);
      assert.equal(
        moves(mounting([volumeMount('data')]), () => cluster.createVolume('node2', 'data', nfs)),
        1,
      );
    });

    it('does not if no other node has it', () => {
      cluster.createVolume('node1', 'data', nfs);
      assert.equal(moves(mounting([volumeMount('data')])), 0);
    });

    it('leaves a task with an anonymous volume', () => {
      assert.equal(moves(mounting([{ Type: 'volume', Target: '/data' }])), 0);
    });

    it('leaves a task with a volume of its image', () => {
      const createVolumes = () => {
        for (const { ID: TaskID } of cluster.running('db'))
          cluster.createVolume('node1', TaskID, { Anonymous: { TaskID, Target: '/data', ReadOnly: false } });
      };
      assert.equal(moves({}, createVolumes), 0);
    });
  });
});
