import assert from 'node:assert/strict';
import { flappingProblems } from '../../../../../src/manager/status/cluster-problems.js';
import { probationEnd } from '../../../../../src/model/node/probation.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('a node that is down again and again', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNodes(2);
  });

  /** The minutes of its probation afterwards. */
  function flap(): number {
    cluster.setNodeState('node1', 'down');
    cluster.advanceClock(10_000);
    cluster.setNodeState('node1', 'ready');
    return (probationEnd(cluster.node('node1'), cluster.now)! - cluster.now) / 60_000;
  }

  function nodesOfNew(name: string, spec = {}): string[] {
    cluster.create(name, 2, spec);
    cluster.settleNow();
    return [...cluster.countByNode(cluster.running(name)).keys()].sort();
  }

  const problems = () => flappingProblems(cluster.node('node1'), cluster.now);

  it('is trusted more slowly each time, until it has been well for half an hour', () => {
    assert.deepEqual(Array.from({ length: 6 }, flap), [1, 2, 4, 8, 16, 16]);
    cluster.advanceClock(30 * 60_000);
    assert.equal(flap(), 1);
  });

  it('gets only tasks that can run nowhere else from its third return on, and status says so', () => {
    flap();
    flap();
    assert.deepEqual([nodesOfNew('early'), problems()], [['node1', 'node2'], []]);
    flap();
    cluster.setNode('node1', { Labels: { disk: 'ssd' } });
    assert.deepEqual(nodesOfNew('web'), ['node2']);
    assert.deepEqual(nodesOfNew('agent', { Mode: { Global: {} } }), ['node1', 'node2']);
    assert.deepEqual(nodesOfNew('db', { TaskTemplate: { Placement: { Constraints: ['node.labels.disk==ssd'] } } }), [
      'node1',
    ]);
    assert.match(problems()[0]!.Details, /^it was down 3 times in a row: until 2030-01-01T00:04:30Z /);
    cluster.advanceClock(4 * 60_000);
    assert.deepEqual([nodesOfNew('late'), problems()], [['node1', 'node2'], []]);
  });

  it('is not avoided where most nodes flap', () => {
    cluster.addNode('node3');
    for (const state of ['down', 'ready', 'down', 'ready', 'down', 'ready'] as const)
      for (const id of ['node1', 'node2']) cluster.setNodeState(id, state);
    assert.equal(nodesOfNew('web').length, 2);
  });
});
