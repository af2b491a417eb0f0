import assert from 'node:assert/strict';
import type { PlacementInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('the preference binpack', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNodes(4); // of four CPUs
  });
  const start = (name: string, replicas: number, Placement: PlacementInit = {}, NanoCPUs = 1e9) => {
    const TaskTemplate = { Placement, Resources: { Reservations: { NanoCPUs } } };
    cluster.create(name, replicas, { Labels: { 'shoal.placement': 'binpack' }, TaskTemplate });
  };
  const counts = (name = 'web') => {
    cluster.settle();
    return Object.fromEntries(cluster.countByNode(cluster.running(name)));
  };

  it('fills the fullest node first, and leaves the others empty', () => {
    start('db', 1, { Constraints: ['node.id==node3'] }, 2e9);
    start('web', 5);
    assert.deepEqual(counts(), { node3: 2, node1: 3 });
  });

  it('keeps to the maximum of replicas on a node', () => {
    start('web', 5, { MaxReplicas: 2 });
    assert.deepEqual(counts(), { node1: 2, node2: 2, node3: 1 });
  });

  it('fills nodes within each zone that the service is spread over', () => {
    for (const at of [1, 2, 3, 4]) cluster.setNode(`node${at}`, { Labels: { zone: at <= 2 ? 'a' : 'b' } });
    start('web', 6, { Preferences: [{ Spread: { SpreadDescriptor: 'node.labels.zone' } }] });
    assert.deepEqual(counts(), { node1: 3, node3: 3 });
  });

  it('needs no further node for an update', () => {
    start('web', 8);
    cluster.settle();
    cluster.setImage('web', 'web:2');
    assert.deepEqual(counts(), { node1: 4, node2: 4 });
    assert.deepEqual(cluster.images(cluster.running()), Array(8).fill('web:2'));
  });

  it('empties a node when the service is scaled down', () => {
    start('web', 6);
    cluster.settle();
    cluster.scale('web', 4);
    assert.deepEqual(counts(), { node1: 4 });
  });

  it('leaves a node where its tasks keep failing', () => {
    cluster.taskOutcome = ({ NodeID }) => (NodeID === 'node1' ? 'failed' : 'running');
    start('web', 2);
    assert.deepEqual(counts(), { node2: 2 });
  });
});
