import assert from 'node:assert/strict';
import { ReconcileQueue } from '../../../../src/manager/controllers/services/reconcile-queue.js';
import type { ServiceSpecInit } from '../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../helpers/manager/volume-harness.js';

const nfs = volumeMount('data', { DriverConfig: { Name: 'local', Options: { type: 'nfs', device: ':/data' } } });

describe('a single replica on shared storage', () => {
  let cluster: VolumeHarness;
  beforeEach(() => {
    cluster = new VolumeHarness();
    cluster.addNodes(3);
  });
  const start = (spec = mounting([nfs]), replicas = 1): string => {
    cluster.create('db', replicas, spec);
    cluster.settle();
    return cluster.nodesOf('db')[0]!;
  };
  const lose = (node: string) => {
    cluster.setNodeState(node, 'down');
    cluster.settle();
  };
  const assertWaitsFor = (node: string) => {
    cluster.settle();
    assert.deepEqual(cluster.nodesOf('db'), []);
    assert.match(cluster.reasonsOf('db')[0]!, new RegExp(`^waits for ${node}, which is down and may still run`));
  };
  const assertRuns = () => {
    cluster.settle();
    assert.equal(cluster.nodesOf('db').length, 1);
  };

  it('waits for its node however long that is silent, and keeps its task when it is back', () => {
    const home = start();
    const [task] = cluster.running('db');
    lose(home);
    cluster.advanceClock(3 * 24 * 3_600_000);
    assertWaitsFor(home);
    cluster.setNodeState(home, 'ready');
    cluster.settle();
    assert.deepEqual(
      cluster.running('db').map(({ ID }) => ID),
      [task!.ID],
    );
  });

  it('waits as well with a bind mount of a network file system', () => {
    for (const id of ['node1', 'node2', 'node3']) cluster.hostFiles.set(id, '/mnt/nas', 'shared');
    const home = start(mounting([{ Type: 'bind', Source: '/mnt/nas', Target: '/data' }]));
    lose(home);
    assertWaitsFor(home);
  });

  const changes: Record<string, () => void> = {
    'an update': () => cluster.setImage('db', 'db:2'),
    'a drain': () =>
      cluster.setNode(cluster.tasks('db').find(({ NodeID }) => NodeID)!.NodeID, { Availability: 'drain' }),
    'a scale down and up': () => {
      cluster.scale('db', 0);
      cluster.settle();
      cluster.scale('db', 1);
    },
    'a removal and a new creation': () => {
      cluster.removeService('db');
      cluster.settle();
      cluster.create('db', 1, mounting([nfs]));
    },
  };
  for (const [what, change] of Object.entries(changes)) {
    it(`still waits after ${what}, until the node has stopped the task`, () => {
      const home = start();
      lose(home);
      change();
      assertWaitsFor(home);
      cluster.setNodeState(home, 'ready');
      cluster.unresponsiveNodes.add(home);
      cluster.settleNow();
      cluster.advanceClock(3_600_000);
      cluster.settleNow();
      assert.ok(cluster.desiredUp('db').every(({ NodeID, DesiredState }) => !NodeID || DesiredState === 'ready'));
      cluster.unresponsiveNodes.clear();
      assertRuns();
      assert.ok([...cluster.store.list('Task')].every(({ DesiredState }) => DesiredState !== 'remove'));
    });
  }

  it('is planned again when the task of a removed service of its name has ended', () => {
    const home = start();
    const [old] = cluster.running('db');
    cluster.unresponsiveNodes.add(home);
    cluster.setNode(home, { Availability: 'pause' });
    cluster.removeService('db');
    const { ID } = cluster.create('db', 1, mounting([nfs]));
    cluster.settleNow();
    assert.deepEqual(cluster.nodesOf('db'), []);
    const queue = new ReconcileQueue();
    queue.recordPlan(queue.take(cluster.now)!, cluster.reconcile());
    const before = cluster.store.get('Task', old!.ID)!;
    cluster.report(before, 'shutdown');
    queue.recordChange(
      { kind: 'Task', id: before.ID, before, after: cluster.store.get('Task', before.ID) },
      cluster.store,
    );
    assert.ok((queue.take(cluster.now) as Set<string>).has(ID));
  });

  it('does not start a prepared successor when the node that it was to leave goes down', () => {
    const home = start();
    cluster.unresponsiveNodes.add(home);
    cluster.setNode(home, { Availability: 'drain' });
    cluster.settleNow();
    lose(home);
    assertWaitsFor(home);
  });

  it('does not wait for a successor that was lost before it could start', () => {
    const home = start();
    cluster.setNode(home, { Availability: 'drain' });
    cluster.planAll();
    lose(cluster.desiredUp('db').find(({ NodeID }) => NodeID !== home)!.NodeID);
    assertRuns();
    assert.notEqual(cluster.nodesOf('db')[0], home);
  });

  const ends: Record<string, (node: string) => void> = {
    'its owner has confirmed that the node is off': (node) => cluster.confirmOff(node),
    'the node is removed': (node) => cluster.removeNode(node),
    'the machine has joined again': (node) => cluster.rejoin(node, 'again'),
    'it allows overlaps': () =>
      cluster.update('db', (spec) => Object.assign(spec, { Labels: { 'shoal.volume.overlap': 'allow' } })),
  };
  for (const [when, end] of Object.entries(ends)) {
    it(`starts elsewhere once ${when}`, () => {
      const home = start();
      lose(home);
      end(home);
      assertRuns();
    });
  }

  it('does not wait for the former node of a machine whose new node is lost too', () => {
    const home = start();
    lose(home);
    cluster.rejoin(home, 'again');
    cluster.settle();
    lose('again');
    cluster.confirmOff('again');
    cluster.setImage('db', 'db:2');
    assertRuns();
  });

  it('does not take the confirmation of an earlier outage for the next one', () => {
    lose('node1');
    cluster.confirmOff('node1');
    cluster.advanceClock(60_000);
    cluster.setNodeState('node1', 'ready');
    for (const id of ['node2', 'node3']) cluster.setNode(id, { Availability: 'pause' });
    start();
    cluster.setNode('node2', { Availability: 'active' });
    lose('node1');
    assertWaitsFor('node1');
  });

  const others: Record<string, [ServiceSpecInit, number]> = {
    'it only reads': [mounting([{ ...nfs, ReadOnly: true }]), 1],
    'it has a second replica': [mounting([nfs]), 2],
    'a lease fences it': [mounting([nfs], { TaskTemplate: { LeaseMilliseconds: 15_000 } }), 1],
  };
  for (const [why, [spec, replicas]] of Object.entries(others)) {
    it(`gets a successor at once if ${why}`, () => {
      lose(start(spec, replicas));
      assert.equal(cluster.nodesOf('db').length, replicas);
    });
  }

  it('waits as well before it starts empty, if it has a local volume with a standby copy', () => {
    const home = start(mounting([volumeMount('data')], { Labels: { 'shoal.volume.copies': '1' } }));
    lose(home);
    cluster.startEmpty('db');
    assertWaitsFor(home);
    cluster.confirmOff(home);
    assertRuns();
  });
});
