import assert from 'node:assert/strict';
import type { NodeResourcesInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('tasks when their node changes', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(3);
  });

  it('are replaced on other nodes at once when their node is down', () => {
    world.create('web', 6);
    world.settle();
    const lost = world.running('web').filter((task) => task.NodeID === 'node1');
    world.setNodeState('node1', 'down');
    world.plan();
    for (const task of lost) assert.equal(world.store.get('Task', task.ID)?.DesiredState, 'shutdown');
    assert.ok(world.desiredUp('web').every((task) => task.NodeID !== 'node1' && task.DesiredState === 'running'));
    world.settle();
    assert.equal(world.running('web').length, 6);
    assert.deepEqual([...world.countByNode(world.running('web')).values()], [3, 3]);
  });

  it('stop on a node that rejoins after they were replaced', () => {
    world.create('web', 3);
    world.settle();
    world.setNodeState('node1', 'down');
    world.settleNow();
    const stale = world.tasks('web').filter((task) => task.NodeID === 'node1' && task.Status?.State === 'running');
    assert.equal(stale.length, 1);
    world.setNodeState('node1', 'ready');
    world.settle();
    assert.equal(world.store.get('Task', stale[0]!.ID)?.Status?.State, 'shutdown');
    assert.equal(world.running('web').length, 3);
  });

  it('stay pending while no node is available, and are placed when one joins', () => {
    world.create('web', 2);
    world.settle();
    for (const id of ['node1', 'node2', 'node3']) world.setNodeState(id, 'down');
    world.settle();
    assert.deepEqual(
      world.desiredUp('web').map((task) => task.Status?.Err),
      Array(2).fill('no suitable node (3 nodes not available for new tasks)'),
    );
    world.setNodeState('node2', 'ready');
    world.settle();
    assert.equal(world.running('web').length, 2);
  });

  it('leave a drained node one by one, each successor starting after its predecessor has stopped', () => {
    world.create('web', 3);
    world.settle();
    world.setNode('node1', { Availability: 'drain' });
    world.plan();
    const moved = world.desiredUp('web').find((task) => task.ReplacesTaskID !== '')!;
    assert.equal(moved.DesiredState, 'ready');
    assert.equal(moved.StartAfter, '', 'the restart delay does not apply');
    world.settle();
    assert.equal(world.running('web').length, 3);
    assert.equal(world.countByNode(world.running('web')).get('node1'), undefined);
  });

  it('leave a drained node without loss of capacity when the service starts first', () => {
    world.create('web', 3, { UpdateConfig: { Parallelism: 1, Order: 'start-first' } });
    world.settle();
    world.setNode('node1', { Availability: 'drain' });
    for (let step = 0; step < 10; step++) {
      world.plan();
      assert.ok(world.running('web').length >= 3);
      world.runWorkers();
    }
    world.settle();
    assert.equal(world.running('web').length, 3);
    assert.equal(world.countByNode(world.running('web')).get('node1'), undefined);
    assert.equal(world.service('web').UpdateStatus, null);
  });

  for (const Order of ['stop-first', 'start-first']) {
    it(`leave a drained node even if their image cannot be pulled elsewhere, ${Order}`, () => {
      world.create('web', 3, { UpdateConfig: { Order } });
      world.settle();
      world.taskOutcome = () => 'rejected';
      world.setNode('node1', { Availability: 'drain' });
      world.settleNow();
      assert.deepEqual([...world.countByNode(world.running('web')).keys()].sort(), ['node2', 'node3']);
      world.taskOutcome = () => 'running';
      world.settle();
      assert.equal(world.running('web').length, 3);
    });

    it(`leave a drained node during a paused update, and get successors with the spec that worked, ${Order}`, () => {
      world.create('web', 6, { UpdateConfig: { Parallelism: 1, Order } });
      world.settle();
      world.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'bad' ? 'failed' : 'running');
      world.setImage('web', 'bad');
      world.settleNow();
      assert.equal(world.service('web').UpdateStatus?.State, 'paused');
      const slots = world.running('web').flatMap(({ NodeID, Slot }) => (NodeID === 'node3' ? Slot : []));
      world.setNode('node3', { Availability: 'drain' });
      world.settleNow();
      const successors = world.desiredUp('web').filter(({ Slot }) => slots.includes(Slot));
      assert.deepEqual(
        successors.map(({ Spec }) => Spec?.ContainerSpec?.Image),
        ['web:1', 'web:1'],
      );
    });
  }

  it('stay on a paused node, which gets no new ones', () => {
    world.create('web', 3);
    world.settle();
    world.setNode('node1', { Availability: 'pause' });
    world.scale('web', 6);
    world.settle();
    assert.equal(world.countByNode(world.running('web')).get('node1'), 1);
    assert.equal(world.running('web').length, 6);
  });

  describe('whose node no longer has what they reserve', () => {
    const reserveOne = { Resources: { Reservations: { NanoCPUs: 1e9 } } };
    const node1Has = (Resources: NodeResourcesInit) => world.setResources('node1', Resources);
    const on1 = (name: string) => world.running(name).filter(({ NodeID }) => NodeID === 'node1');

    it('leave it, newest first, until the others fit', () => {
      world.create('free', 3);
      world.create('old', 6, { TaskTemplate: reserveOne });
      world.settle();
      world.create('new', 6, { TaskTemplate: reserveOne });
      world.settle();
      const kept = [...on1('free'), ...on1('old')];
      node1Has({ NanoCPUs: 2e9, MemoryBytes: 2 ** 30 });
      world.settle();
      assert.deepEqual([...on1('free'), ...on1('old')], kept);
      assert.equal(on1('new').length, 0);
      assert.equal(world.running('new').length, 4, 'as many as there is room for elsewhere');
      assert.deepEqual(
        world.desiredUp('new').flatMap(({ Status }) => Status?.Err || []),
        Array(2).fill('no suitable node (insufficient resources on 3 nodes)'),
      );
      node1Has({ NanoCPUs: 4e9, MemoryBytes: 2 ** 30 });
      world.settle();
      assert.equal(world.running('new').length, 6);
    });

    it('leave it without loss of capacity when the service starts first', () => {
      world.create('web', 6, { TaskTemplate: reserveOne, UpdateConfig: { Order: 'start-first' } });
      world.settle();
      node1Has({ NanoCPUs: 1e9, MemoryBytes: 2 ** 30 });
      for (let step = 0; step < 10; step++) {
        world.plan();
        assert.ok(world.running('web').length >= 6);
        world.runWorkers();
      }
      assert.equal(on1('web').length, 1);
      assert.equal(world.running('web').length, 6);
    });

    it('stay while it is paused', () => {
      world.create('web', 6, { TaskTemplate: reserveOne });
      world.settle();
      world.setNode('node1', { Availability: 'pause' });
      node1Has({ NanoCPUs: 1e9, MemoryBytes: 2 ** 30 });
      world.settle();
      assert.equal(on1('web').length, 2);
      world.setNode('node1', { Availability: 'active' });
      world.settle();
      assert.equal(on1('web').length, 1);
    });

    it('leave it when the generic resource assigned to them is gone', () => {
      const gpu = (Value: string) => ({ NamedResourceSpec: { Kind: 'gpu', Value } });
      const resources = (...names: string[]) => ({ NanoCPUs: 4e9, GenericResources: names.map(gpu) });
      node1Has(resources('one', 'two'));
      const GenericResources = [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 1 } }];
      world.create('web', 2, { TaskTemplate: { Resources: { Reservations: { GenericResources } } } });
      world.settle();
      assert.equal(on1('web').length, 2);
      node1Has(resources('two', 'three'));
      world.settle();
      const given = on1('web').map((task) => task.AssignedGenericResources.map((one) => one.NamedResourceSpec?.Value));
      assert.deepEqual(given.flat().sort(), ['three', 'two']);
      assert.equal(world.tasks('web').length, 3, 'one was moved');
    });

    it('stay pending when no node has the generic resource', () => {
      const gpu = { NamedResourceSpec: { Kind: 'gpu', Value: 'one' } };
      const GenericResources = [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 1 } }];
      node1Has({ NanoCPUs: 4e9, GenericResources: [gpu] });
      world.create('web', 1, { TaskTemplate: { Resources: { Reservations: { GenericResources } } } });
      world.settle();
      assert.equal(on1('web').length, 1);
      node1Has({ NanoCPUs: 4e9 });
      world.settle();
      assert.equal(world.desiredUp('web')[0]?.Status?.Err, 'no suitable node (insufficient resources on 3 nodes)');
      node1Has({ NanoCPUs: 4e9, GenericResources });
      world.settle();
      assert.deepEqual(
        on1('web')[0]?.AssignedGenericResources.map((each) => each.DiscreteResourceSpec?.Value),
        [1],
      );
    });

    it('of a global service wait until the node has enough again', () => {
      world.create('web', 0, { Mode: { Global: {} }, TaskTemplate: reserveOne });
      world.settle();
      node1Has({ NanoCPUs: 5e8 });
      world.settle();
      assert.equal(on1('web').length, 0);
      assert.equal(world.running('web').length, 2);
      node1Has({ NanoCPUs: 1e9 });
      world.settle();
      assert.equal(on1('web').length, 1);
    });
  });

  it('are orphaned and replaced when their node is removed', () => {
    world.create('web', 3);
    world.settle();
    const lost = world.running('web').find((task) => task.NodeID === 'node1')!;
    world.removeNode('node1');
    world.settle();
    assert.equal(world.store.get('Task', lost.ID)?.Status?.State, 'orphaned');
    assert.equal(world.running('web').length, 3);
  });

  it('are orphaned when their node has been down for a day, and stopped if it rejoins later', () => {
    world.create('web', 3);
    world.settle();
    const lost = world.running('web').find((task) => task.NodeID === 'node1')!;
    const state = () => world.store.get('Task', lost.ID)?.Status?.State;
    world.setNodeState('node1', 'down');
    world.settleNow();
    world.advanceClock(24 * 3_600_000 - 1);
    world.settleNow();
    assert.equal(state(), 'running', 'as it was last heard of');
    world.advanceClock(1);
    world.settleNow();
    assert.equal(state(), 'orphaned');
    assert.equal(world.reconcile().wakeAt, undefined);
    world.setNodeState('node1', 'ready');
    world.settle();
    assert.deepEqual([state(), world.store.get('Task', lost.ID)?.DesiredState], ['orphaned', 'shutdown']);
    assert.equal(world.running('web').length, 3);
  });

  it('are removed at once when their service is removed and their node is unreachable', () => {
    world.create('web', 3);
    world.settle();
    world.setNodeState('node1', 'down');
    world.removeNode('node2');
    world.removeService('web');
    world.settle();
    assert.equal(world.tasks().length, 0);
  });

  it('are relocated when a label of their node no longer satisfies their constraints', () => {
    for (const id of ['node1', 'node2', 'node3']) world.setNode(id, { Labels: { zone: 'a' } });
    world.create('web', 3, { TaskTemplate: { Placement: { Constraints: ['node.labels.zone==a'] } } });
    world.settle();
    world.setNode('node2', { Labels: { zone: 'b' } });
    world.settle();
    assert.equal(world.running('web').length, 3);
    assert.equal(world.countByNode(world.running('web')).get('node2'), undefined);
  });

  it('stay on a paused node when its labels change, until it is active again', () => {
    for (const id of ['node1', 'node2', 'node3']) world.setNode(id, { Labels: { zone: 'a' } });
    world.create('web', 3, { TaskTemplate: { Placement: { Constraints: ['node.labels.zone==a'] } } });
    world.settle();
    world.setNode('node2', { Availability: 'pause', Labels: { zone: 'b' } });
    world.settle();
    assert.equal(world.countByNode(world.running('web')).get('node2'), 1);
    world.setNode('node2', { Availability: 'active' });
    world.settle();
    assert.equal(world.countByNode(world.running('web')).get('node2'), undefined);
    assert.equal(world.running('web').length, 3);
  });

  it('stop at once where constraints exclude their node, even without a successor and with start-first', () => {
    for (const id of ['node1', 'node2', 'node3']) world.setNode(id, { Labels: { zone: 'a' } });
    const Placement = { Constraints: ['node.labels.zone==a'], MaxReplicas: 1 };
    world.create('web', 3, { TaskTemplate: { Placement }, UpdateConfig: { Parallelism: 1, Order: 'start-first' } });
    world.settle();
    world.setNode('node2', { Labels: { zone: 'b' } });
    world.settle();
    assert.deepEqual([...world.countByNode(world.running('web')).keys()].sort(), ['node1', 'node3']);
  });

  it('are not relocated when the restart policy forbids restarts', () => {
    world.create('web', 3, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
    world.settle();
    world.setNodeState('node1', 'down');
    world.settle();
    assert.equal(world.running('web').length, 2);
  });
});

describe('a global service', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(3);
    world.create('agent', 0, { Mode: { Global: {} } });
    world.settle();
  });
  const nodes = () => [...world.countByNode(world.running('agent')).keys()].sort();

  it('has one task on every node, named after it', () => {
    assert.deepEqual(nodes(), ['node1', 'node2', 'node3']);
    assert.equal(world.running('agent').length, 3);
    for (const task of world.running('agent')) {
      assert.equal(task.Slot, 0);
      assert.equal(task.Name, `agent.${task.NodeID}`);
    }
  });

  it('starts on a new node at once', () => {
    world.addNode('node4');
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node2', 'node3', 'node4']);
  });

  it('stops on a drained node, and starts there again when it is active', () => {
    world.setNode('node2', { Availability: 'drain' });
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node3']);
    world.setNode('node2', { Availability: 'active' });
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node2', 'node3']);
  });

  it('is not replaced elsewhere when a node is down, and runs there again when it rejoins', () => {
    world.setNodeState('node2', 'down');
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node3']);
    world.setNodeState('node2', 'ready');
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node2', 'node3']);
    assert.equal(world.running('agent').length, 3);
  });

  it('follows its constraints', () => {
    world.setNode('node1', { Labels: { gpu: 'yes' } });
    world.update('agent', (spec) => {
      spec.TaskTemplate!.Placement = { Constraints: ['node.labels.gpu==yes'] };
    });
    world.settle();
    assert.deepEqual(nodes(), ['node1']);
    world.setNode('node3', { Labels: { gpu: 'yes' } });
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node3']);
  });

  it('is updated node by node', () => {
    world.setImage('agent', 'web:2');
    world.planAll();
    assert.equal(world.images(world.desiredUp('agent')).filter((image) => image === 'web:2').length, 1);
    world.settle();
    assert.deepEqual(world.images(world.running('agent')), Array(3).fill('web:2'));
    assert.deepEqual(nodes(), ['node1', 'node2', 'node3']);
    assert.equal(world.service('agent').UpdateStatus?.State, 'completed');
  });

  it('is not updated on a paused node', () => {
    world.setNode('node2', { Availability: 'pause' });
    world.setImage('agent', 'web:2');
    world.settle();
    assert.deepEqual(world.images(world.running('agent')), ['web:1', 'web:2', 'web:2']);
    world.setNode('node2', { Availability: 'active' });
    world.settle();
    assert.deepEqual(world.images(world.running('agent')), Array(3).fill('web:2'));
  });

  it('restarts on the node where it failed', () => {
    const [task] = world.running('agent');
    world.report(task!, 'failed');
    world.settle();
    assert.deepEqual(nodes(), ['node1', 'node2', 'node3']);
  });

  it('stays pending with a reason on a node without room, and starts as soon as there is some', () => {
    world.addNode('small', { Description: { Resources: { NanoCPUs: 1e8, MemoryBytes: 1 } } });
    world.addNode('paused', { Spec: { Availability: 'pause' } });
    world.create('big', 0, { Mode: { Global: {} }, TaskTemplate: { Resources: { Reservations: { NanoCPUs: 1e9 } } } });
    world.settle();
    assert.equal(world.running('big').length, 3);
    assert.deepEqual(world.reconcile().transactions, []);
    const waiting = () => world.desiredUp('big').filter(({ NodeID }) => NodeID === '');
    const [task] = waiting();
    assert.deepEqual([task?.TargetNodeID, task?.Name, task?.Status?.State], ['small', 'big.small', 'pending']);
    assert.equal(task?.Status?.Err, 'insufficient resources on 1 node');
    world.setImage('big', 'web:2'); // it is made anew, and does not hold up the update of the others
    world.settle();
    assert.equal(world.images(world.running('big')).join(), 'web:2,web:2,web:2');
    assert.deepEqual(world.images(waiting()), ['web:2']);
    world.setNode('small', { Availability: 'drain' });
    world.settle();
    assert.deepEqual(waiting(), []);
    world.setNode('small', { Availability: 'active' });
    world.settle();
    assert.equal(waiting().length, 1);
    const Description = { ...world.node('small').Description, Resources: { NanoCPUs: 4e9 } };
    world.commit([{ Action: 'observe', Node: { ID: 'small', Description, Status: world.node('small').Status } }]);
    world.settle();
    assert.deepEqual([waiting().length, world.running('big').length], [0, 4]);
  });

  it('stops on nodes that new constraints exclude, with either update order', () => {
    world.setNode('node1', { Labels: { zone: 'a' } });
    for (const Order of ['start-first', 'stop-first']) {
      for (const Condition of ['any', 'none']) {
        world.update('agent', (spec) => {
          spec.UpdateConfig = { Parallelism: 1, Order };
          spec.TaskTemplate!.Placement = { Constraints: [] };
          spec.TaskTemplate!.RestartPolicy = { Condition };
        });
        world.settle();
        world.update('agent', (spec) => {
          spec.TaskTemplate!.Placement = { Constraints: ['node.labels.zone==a'] };
        });
        world.settle();
        assert.deepEqual(nodes(), ['node1']);
        assert.deepEqual(world.reconcile().transactions, []);
        assert.notEqual(world.service('agent').UpdateStatus?.State, 'updating');
      }
    }
  });

  it('keeps running where an update finds no room, and after its rollback, with any restart policy', () => {
    for (const Condition of ['any', 'none']) {
      world.update('agent', (spec) => {
        spec.TaskTemplate!.RestartPolicy = { Condition };
      });
      world.settle();
      world.update('agent', (spec) => {
        spec.TaskTemplate!.Resources = { Reservations: { NanoCPUs: 64e9 } };
      });
      world.settle();
      assert.equal(world.running('agent').length, 3);
      assert.equal(world.service('agent').UpdateStatus?.State, 'updating');
      world.rollBack('agent');
      world.settle();
      assert.equal(world.running('agent').length, 3, Condition);
    }
  });
});
