import assert from 'node:assert/strict';
import { ReconcileQueue } from '../../../../../src/manager/controllers/services/reconcile-queue.js';
import { diskState } from '../../../../../src/manager/dispatcher/reports/node-state.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { explained, reason, reasonCodeOf } from '../../../../../src/model/reasons/reasons.js';
import type { ServiceSpecInit, Task } from '../../../../../src/model/types.js';
import { buildTaskStatus, initialStatus } from '../../../../../src/worker/tasks/task-status.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('tasks and full disks', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(2);
  });

  function setShortage(ID: string, Use?: 'engine' | 'state', Lacks = 'space'): void {
    const disks = Use === undefined ? [] : [complete('DiskShortage', { Use, Directory: '/data', Lacks })];
    world.commit([{ Action: 'observe', Node: { ID, Status: { ...world.node(ID).Status, ...diskState(disks) } } }]);
  }
  const idsOn = (nodeID: string) => world.running('web').flatMap(({ ID, NodeID }) => (NodeID === nodeID ? ID : []));

  it('a node that is low on disk keeps its tasks, and gets no new ones', () => {
    world.create('web', 2);
    world.settle();
    const before = idsOn('node1');
    setShortage('node1', 'engine');
    setShortage('node2', 'state');
    world.scale('web', 6);
    world.settle();
    assert.deepEqual([idsOn('node1'), idsOn('node2').length], [before, 5]);
  });

  it('an update leaves the old task running where there is no room for the new one, and goes on when there is', () => {
    world.create('web', 1);
    world.settle();
    const [old] = world.running('web');
    for (const id of ['node1', 'node2']) setShortage(id, 'engine');
    world.setImage('web', 'web:2');
    world.settleNow();
    assert.deepEqual(world.running('web'), [old]);
    const { Status } = world.desiredUp('web').find(({ NodeID }) => NodeID === '')!;
    assert.deepEqual(
      [Status?.Err, reasonCodeOf(Status)],
      ['no suitable node (insufficient disk space on 2 nodes)', 'disk-space'],
    );

    const queue = ReconcileQueue.upToDate(world.store);
    const before = world.node('node2');
    setShortage('node2');
    assert.ok(queue.recordChange({ kind: 'Node', id: 'node2', before, after: world.node('node2') }, world.store));
    world.settle();
    assert.deepEqual([world.images(world.running('web')), idsOn('node2').length], [['web:2'], 1]);
  });

  describe('a replica that has crashed', () => {
    let crashed: Task;
    beforeEach(() => {
      world.create('web', 1);
      world.settle();
      crashed = world.running('web')[0]!;
      setShortage(crashed.NodeID, 'engine');
    });
    const other = () => (crashed.NodeID === 'node1' ? 'node2' : 'node1');
    function nodesAfterCrash(): string[] {
      world.report(crashed, 'failed');
      world.settle();
      return world.running('web').map(({ NodeID }) => NodeID);
    }

    it('restarts on a node with room if there is one', () => assert.deepEqual(nodesAfterCrash(), [other()]));

    it('restarts on its own node if all are low on disk, where no further replica starts', () => {
      setShortage(other(), 'engine');
      world.scale('web', 2);
      assert.deepEqual(nodesAfterCrash(), [crashed.NodeID]);
    });

    it('restarts there although the history has only containers that could not be created', () => {
      setShortage(other(), 'engine');
      world.report(crashed, 'shutdown', { Reasons: [reason('interrupted', { cause: 'engine' })] });
      for (let attempt = 0; attempt < 8; attempt++) {
        world.planAll();
        const [next] = world.desiredUp('web');
        assert.equal(next?.NodeID, crashed.NodeID);
        world.report(next, 'rejected', { Reasons: [reason('create-failed', {})] });
        world.planAll();
        world.advanceClock(600_000);
      }
      assert.equal(world.store.get('Task', crashed.ID), undefined);
    });

    it('does not restart on a read-only disk', () => {
      setShortage(other(), 'engine');
      setShortage(crashed.NodeID, 'engine', 'read-only');
      assert.deepEqual(nodesAfterCrash(), []);
    });
  });

  describe('an update that needs the room of the old task on a node that is low on disk', () => {
    const EndpointSpec = { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 80, PublishMode: 'host' }] };
    function beginUpdate(spec: ServiceSpecInit, replicas = 1): void {
      setShortage('node2', 'engine');
      world.create('web', replicas, spec);
      world.settle();
      setShortage('node1', 'engine');
      world.update('web', ({ TaskTemplate }) => {
        TaskTemplate!.ContainerSpec!.Env = ['NEW=1'];
      });
    }
    const environments = () => world.running('web').map(({ Spec }) => Spec!.ContainerSpec!.Env.join());

    for (const Order of ['stop-first', 'start-first'])
      it(`takes over its host port with ${Order}`, () => {
        beginUpdate({ EndpointSpec, UpdateConfig: { Order } });
        world.settle();
        assert.deepEqual([environments(), idsOn('node1').length], [['NEW=1'], 1]);
      });

    it('names the port as the reason to stop first', () => {
      beginUpdate({ EndpointSpec, UpdateConfig: { Order: 'start-first' } });
      assert.match(JSON.stringify(world.reconcile().transactions), /host-mode port already in use/);
    });

    it('waits if the image is new', () => {
      beginUpdate({ EndpointSpec });
      world.setImage('web', 'web:2');
      world.settleNow();
      assert.deepEqual(environments(), ['']);
    });

    it('waits if the disk is read-only', () => {
      beginUpdate({ EndpointSpec });
      setShortage('node1', 'engine', 'read-only');
      world.settleNow();
      assert.deepEqual(environments(), ['']);
    });

    it('still starts first if a task that is ending will leave room', () => {
      const TaskTemplate = { Resources: { Reservations: { NanoCPUs: 2e9 } } };
      beginUpdate({ TaskTemplate, UpdateConfig: { Order: 'start-first' } }, 2);
      world.scale('web', 1);
      world.planAll();
      assert.equal(world.desiredUp('web').filter(({ NodeID }) => NodeID === '').length, 1);
      world.settle();
      assert.deepEqual(environments(), ['NEW=1']);
    });
  });

  it('only the disk of the engine has its consumers named', () => {
    const disks = ['engine', 'state'].map((Use) => ({ Use, Directory: '/data', Lacks: 'space' }));
    assert.deepEqual(
      diskState(disks).Reasons.map(({ Facts }) => 'consumers' in Facts),
      [true, false],
    );
  });

  it('a rollback returns to a node that the new image has left low on disk', () => {
    setShortage('node2', 'engine');
    world.create('web', 1);
    world.settle();
    const before = world.images(world.running('web'));
    world.setImage('web', 'web:2');
    world.settle();
    setShortage('node1', 'engine');
    world.rollBack('web');
    world.settle();
    assert.deepEqual(world.images(world.running('web')), before);
  });

  it('one that found no space goes to another node at the first attempt', () => {
    world.create('web', 2);
    world.plan();
    const task = world.desiredUp('web').find(({ NodeID }) => NodeID === 'node1')!;
    const why = explained('write /tmp/layer: no space left on device', reason('image-unavailable', { image: 'web' }));
    const now = { state: 'rejected', why, warnings: [], container: undefined, forwarded: new Map(), timestamp: '' };
    const { Reasons } = buildTaskStatus(task, initialStatus, now as never, { id: 'node1' } as never);
    world.report(task, 'rejected', { Reasons });
    world.settle();
    assert.deepEqual([idsOn('node1').length, idsOn('node2').length], [0, 2]);
  });
});
