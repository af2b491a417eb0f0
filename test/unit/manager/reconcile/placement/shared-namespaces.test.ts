import assert from 'node:assert/strict';
import { containerName } from '../../../../../src/model/task/task-names.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('a service that shares the network of another one', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNodes(4);
  });
  const share = (replicas: number) => {
    const OptionLabels = { 'shoal.network-mode': 'service:vpn' };
    const spec = { Labels: OptionLabels, TaskTemplate: { ContainerSpec: { Image: 'web:1', OptionLabels } } };
    cluster.create('client', replicas, spec);
  };
  /** Each client with the task whose network it has. */
  const pairs = () =>
    cluster.running('client').map((task) => {
      const other = cluster.running('vpn').find((one) => containerName(one) === task.NamespaceContainer);
      assert.equal(task.NodeID, other?.NodeID, 'both are on one node');
      return [task.Slot, other?.Slot];
    });

  it('starts after the other one, beside the task with its number', () => {
    share(3);
    cluster.settleNow();
    assert.equal(cluster.tasks('client')[0]?.Status?.Err, 'waits for vpn to start, to share its namespaces');
    cluster.create('vpn', 2);
    cluster.settle();
    assert.deepEqual(pairs(), [
      [1, 1],
      [2, 2],
      [3, 2],
    ]);
  });

  it('is replaced with the other one: when that fails, is updated, or leaves its node', () => {
    cluster.create('vpn', 1);
    share(1);
    cluster.settle();
    const changes: [string, () => void][] = [
      ['a failure', () => cluster.report(cluster.running('vpn')[0]!, 'failed')],
      ['an update', () => cluster.setImage('vpn', 'vpn:2')],
      ['a drained node', () => cluster.setNode(cluster.running('vpn')[0]!.NodeID, { Availability: 'drain' })],
      ['a lost node', () => cluster.setNodeState(cluster.running('vpn')[0]!.NodeID, 'down')],
    ];
    for (const [what, change] of changes) {
      const [before] = cluster.running('client');
      change();
      cluster.settle();
      assert.deepEqual(pairs(), [[1, 1]], what);
      assert.notEqual(cluster.running('client')[0]?.ID, before?.ID, what);
    }
  });

  for (const replicas of [2, 4]) {
    it(`is replaced once, and keeps its ${replicas} pairs, in an update of two replicas`, () => {
      cluster.create('vpn', 2);
      cluster.settle();
      share(replicas);
      cluster.settle();
      const before = pairs();
      cluster.setImage('vpn', 'vpn:2');
      cluster.settle();
      assert.deepEqual([pairs(), cluster.tasks('client').length], [before, 2 * replicas]);
    });
  }

  it('joins another replica while the one with its number waits for its restart', () => {
    cluster.create('vpn', 2);
    cluster.settle();
    share(1);
    cluster.settle();
    cluster.report(cluster.running('vpn')[0]!, 'failed');
    cluster.settleNow();
    assert.deepEqual(pairs(), [[1, 2]]);
  });

  it('joins another replica while a node holds back the successor of its own', () => {
    cluster.create('vpn', 2);
    cluster.settle();
    const [old] = cluster.running('vpn');
    cluster.setImage('vpn', 'vpn:2');
    cluster.planAll();
    const successor = () => cluster.tasks('vpn').find(({ ReplacesTaskID }) => ReplacesTaskID === old!.ID)!;
    cluster.report(successor(), 'ready');
    cluster.planAll();
    cluster.report(old!, 'shutdown');
    share(1);
    cluster.planAll();
    assert.equal(cluster.tasks('client')[0]!.NodeID, '');
    cluster.report(successor(), 'starting', { Err: 'waits for the container backup to stop' });
    cluster.planAll();
    assert.equal(cluster.tasks('client')[0]!.NamespaceContainer, containerName(cluster.running('vpn')[0]!));
  });

  it('is updated beside the other one, which keeps running', () => {
    cluster.create('vpn', 1);
    share(1);
    cluster.settle();
    const [vpn] = cluster.running('vpn');
    cluster.setImage('client', 'web:2');
    cluster.settle();
    assert.deepEqual([cluster.images(cluster.running('client')), pairs()], [['web:2'], [[1, 1]]]);
    assert.equal(cluster.running('vpn')[0]?.ID, vpn?.ID);
  });
});
