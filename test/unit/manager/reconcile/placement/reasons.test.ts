import assert from 'node:assert/strict';
import type { ServiceSpecInit } from '../../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../../helpers/manager/volume-harness.js';

describe('the reasons of a pending task', () => {
  let cluster: VolumeHarness;
  beforeEach(() => {
    cluster = new VolumeHarness();
    cluster.addNodes(3);
  });
  function reasonsOf(name: string) {
    cluster.settle();
    return cluster.desiredUp(name)[0]!.Status!.Reasons.map(({ Code, Facts, NodeIDs }) => [Code, Facts, ...NodeIDs]);
  }
  const [ssd, west] = ['node.labels.disk==ssd', 'node.labels.zone==west'];
  const constrained: ServiceSpecInit = { TaskTemplate: { Placement: { Constraints: [ssd, west] } } };

  it('say which constraint fails on which node, also when the sentence stays the same', () => {
    cluster.setNode('node3', { Availability: 'drain' });
    cluster.create('web', 1, constrained);
    assert.deepEqual(reasonsOf('web'), [
      ['constraint', { constraint: ssd }, 'node1', 'node2'],
      ['node-unavailable', {}, 'node3'],
    ]);
    cluster.setNode('node2', { Labels: { disk: 'ssd' } });
    assert.deepEqual(reasonsOf('web').slice(0, 2), [
      ['constraint', { constraint: ssd }, 'node1'],
      ['constraint', { constraint: west }, 'node2'],
    ]);
  });

  it('name five nodes of many, and are not written again while they are true', () => {
    for (let at = 10; at < 107; at++) cluster.addNode(`node${at}`);
    cluster.create('web', 1, constrained);
    cluster.settle();
    const [task] = cluster.desiredUp('web');
    assert.deepEqual(
      task!.Status!.Reasons.map(({ NodeIDs, NodeCount }) => [NodeIDs.length, NodeCount]),
      [[5, 100]],
    );
    cluster.setNode('node1', { Labels: { disk: 'slow' } });
    cluster.create('other', 20);
    cluster.settle();
    assert.equal(cluster.desiredUp('web')[0], task);
  });

  it('are at most ten, and stored once for tasks that wait for the same', () => {
    const others = Array.from({ length: 12 }, (_, at) => cluster.addNode(`other${at}`).ID);
    const Constraints = [...others, 'node1', 'node2', 'node3'].map((id) => `node.id!=${id}`);
    cluster.create('web', 2, { TaskTemplate: { Placement: { Constraints } } });
    assert.equal(reasonsOf('web').length, 10);
    const [first, second] = cluster.desiredUp('web');
    assert.equal(first!.Status!.Reasons, second!.Status!.Reasons);
  });

  it('name the volume, the node that has it, and why that does not take the task', () => {
    cluster.create('db', 1, mounting([volumeMount('data')]));
    cluster.settle();
    const home = cluster.nodesOf('db')[0]!;
    cluster.setNodeState(home, 'down');
    assert.deepEqual(reasonsOf('db'), [
      ['volume-node', { volumes: 'data' }, home],
      ['node-unavailable', {}, home],
    ]);
  });

  it('name the dependency', () => {
    cluster.create('web', 1, { Labels: { 'shoal.depends-on': 'db:healthy' } });
    assert.deepEqual(reasonsOf('web'), [['dependency-missing', { service: 'db', condition: 'healthy' }]]);
    cluster.create('db', 1, constrained);
    assert.deepEqual(reasonsOf('web'), [['dependency', { service: 'db', condition: 'healthy' }]]);
  });

  it('name the port, and not the service that has it', () => {
    const Ports = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 80, PublishMode: 'host' }];
    cluster.create('theirs', 3, { EndpointSpec: { Ports } });
    cluster.settle();
    cluster.create('web', 1, { EndpointSpec: { Ports } });
    assert.deepEqual(reasonsOf('web'), [['host-port', { ports: 'tcp/80' }, 'node1', 'node2', 'node3']]);
  });

  it('do not name the service that it made room for', () => {
    for (const id of ['node1', 'node2', 'node3']) cluster.setResources(id, { NanoCPUs: 1e9, MemoryBytes: 2 ** 30 });
    const TaskTemplate = { Resources: { Reservations: { NanoCPUs: 1e9 } } };
    cluster.create('batch', 1, { TaskTemplate });
    cluster.settle();
    cluster.create('theirs', 3, { TaskTemplate, Labels: { 'shoal.priority': '10' } });
    assert.deepEqual(reasonsOf('batch'), [
      ['resources', { nanoCPUs: '1000000000', memoryBytes: '0' }, 'node1', 'node2', 'node3'],
      ['preempted', {}],
    ]);
  });
});
