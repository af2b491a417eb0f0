import assert from 'node:assert/strict';
import { ReconcileQueue } from '../../../../../src/manager/controllers/services/reconcile-queue.js';
import type { MountInit, ServiceSpecInit } from '../../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../../helpers/manager/volume-harness.js';

describe('a service that runs before another one comes to share its network, with data on another node', () => {
  let cluster: VolumeHarness;
  const share = (name: string, volume: string, Constraints: string[] = []) => {
    const OptionLabels = { 'shoal.network-mode': 'service:vpn' };
    const ContainerSpec = { Image: 'db:1', Mounts: [volumeMount(volume)], OptionLabels };
    cluster.create(name, 1, { TaskTemplate: { ContainerSpec, Placement: { Constraints } } });
  };
  /** Starts `vpn` on node1, while node2 has the volume `data`. Returns the id of its task. */
  const start = (spec: ServiceSpecInit = {}): string => {
    cluster = new VolumeHarness();
    cluster.addNode('node1');
    cluster.create('vpn', 1, spec);
    cluster.settle();
    for (const id of ['node2', 'node3']) cluster.addNode(id);
    cluster.createVolume('node2', 'data');
    return cluster.running('vpn')[0]!.ID;
  };
  const places = () => [cluster.nodesOf('vpn'), cluster.nodesOf('db')];
  const liveIDs = () => cluster.desiredUp('vpn').map(({ ID }) => ID);

  for (const Order of ['stop-first', 'start-first']) {
    it(`moves there once, with ${Order}`, () => {
      start({ UpdateConfig: { Parallelism: 1, Order } });
      share('db', 'data');
      cluster.settle();
      assert.deepEqual(places(), [['node2'], ['node2']]);
      assert.equal(cluster.tasks('vpn').length, 2);
    });
  }

  it('is planned again, and moves, when its first task has become healthy', () => {
    cluster = new VolumeHarness();
    cluster.addNode('node1');
    const { ID } = cluster.create('vpn', 1);
    cluster.planAll();
    cluster.report(cluster.tasks('vpn')[0]!, 'starting', { ContainerStatus: { PID: 7 } });
    cluster.addNode('node2');
    cluster.createVolume('node2', 'data');
    share('db', 'data');
    cluster.planAll();
    assert.equal(liveIDs().length, 1);

    const queue = new ReconcileQueue();
    queue.recordPlan(queue.take(cluster.now)!, cluster.reconcile());
    const before = cluster.tasks('vpn')[0]!;
    cluster.report(before, 'running', { ContainerStatus: { PID: 7 } });
    queue.recordChange({ kind: 'Task', id: before.ID, before, after: cluster.tasks('vpn')[0]! }, cluster.store);
    const due = queue.take(cluster.now);
    assert.ok(due instanceof Set && due.has(ID));
    cluster.settle();
    assert.deepEqual(places(), [['node2'], ['node2']]);
  });

  it('moves there although a replica is added on that node at the same time', () => {
    start();
    cluster.settle();
    cluster.scale('vpn', 2);
    share('db', 'data');
    cluster.settle();
    assert.deepEqual(places(), [['node2', 'node2'], ['node2']]);
  });

  it('moves two replicas at once to a volume that another service is about to create', () => {
    start();
    cluster.scale('vpn', 2);
    cluster.settle();
    const TaskTemplate = { Placement: { Constraints: ['node.id==node3'] } };
    cluster.create('backup', 1, mounting([volumeMount('new')], { TaskTemplate }));
    share('db', 'new');
    cluster.scale('db', 2);
    cluster.planAll();
    cluster.settle();
    assert.deepEqual(places().flat(), ['node3', 'node3', 'node3', 'node3']);
  });

  it('stays while that node is down', () => {
    const id = start();
    cluster.settle();
    cluster.setNodeState('node2', 'down');
    share('db', 'data');
    cluster.settle();
    assert.deepEqual(liveIDs(), [id]);
    cluster.setNodeState('node2', 'ready');
    cluster.settle();
    assert.deepEqual(places(), [['node2'], ['node2']]);
  });

  it('runs on while its successor is not prepared, and stays if the other one goes', () => {
    const id = start();
    cluster.settle();
    cluster.unresponsiveNodes.add('node2');
    share('db', 'data');
    cluster.settleNow();
    assert.deepEqual([liveIDs().length, places()], [2, [['node1'], []]]);
    cluster.commit([{ Action: 'remove', Kind: 'Service', ID: cluster.service('db').ID }]);
    cluster.settleNow();
    assert.deepEqual(liveIDs(), [id]);
  });

  it('runs on if its successor fails, and tries again only after the restart delay', () => {
    const id = start();
    cluster.settle();
    cluster.unresponsiveNodes.add('node2');
    share('db', 'data');
    cluster.settleNow();
    const successor = () => cluster.desiredUp('vpn').find(({ ID }) => ID !== id)!;
    cluster.report(successor(), 'rejected');
    cluster.settleNow();
    assert.deepEqual([successor().NodeID, successor().StartAfter !== '', places()], ['node2', true, [['node1'], []]]);
    cluster.unresponsiveNodes.clear();
    cluster.settle();
    assert.deepEqual(places(), [['node2'], ['node2']]);
  });

  for (const [Condition, meanwhile] of [
    ['none', [['node1'], []]],
    ['on-failure', [['node2'], ['node2']]],
  ] as const) {
    it(`waits for a job in its network only if that is not restarted: ${Condition}`, () => {
      start();
      const ContainerSpec = { Image: 'job:1', OptionLabels: { 'shoal.network-mode': 'service:vpn' } };
      const TaskTemplate = { ContainerSpec, RestartPolicy: { Condition } };
      cluster.create('job', 1, { Mode: { ReplicatedJob: {} }, TaskTemplate });
      cluster.settle();
      share('db', 'data');
      cluster.settle();
      assert.deepEqual([places(), cluster.nodesOf('job')], [meanwhile, meanwhile[0]]);
      cluster.report(cluster.running('job')[0]!, 'complete');
      cluster.settle();
      assert.deepEqual(places(), [['node2'], ['node2']]);
    });
  }

  it('stays if it has data itself, may not run there, or is not to be restarted', () => {
    const specs = [
      mounting([volumeMount('keys')]),
      mounting([{ Type: 'bind', Source: '/srv/keys', Target: '/keys' }]),
      { TaskTemplate: { ContainerSpec: { Image: 'vpn:1' }, Placement: { Constraints: ['node.id==node1'] } } },
      { TaskTemplate: { ContainerSpec: { Image: 'vpn:1' }, RestartPolicy: { Condition: 'none' } } },
    ];
    for (const spec of specs) {
      const id = start(spec);
      share('db', 'data');
      cluster.settle();
      assert.deepEqual([liveIDs(), places()], [[id], [['node1'], []]]);
    }
  });

  it('replaces each task once in an update, although the other one may run beside none of them', () => {
    cluster = new VolumeHarness();
    for (const id of ['node1', 'node2']) cluster.addNode(id);
    cluster.create('vpn', 2);
    cluster.settle();
    share('db', 'data', ['node.id==node3']);
    cluster.settle();
    cluster.setImage('vpn', 'vpn:2');
    cluster.settle();
    assert.deepEqual([cluster.tasks('vpn').length, places()], [4, [['node1', 'node2'], []]]);
  });

  it('stays if a third one has its data there', () => {
    const id = start();
    cluster.createVolume('node1', 'logs');
    share('logger', 'logs');
    share('db', 'data');
    cluster.settle();
    assert.deepEqual([liveIDs(), cluster.nodesOf('logger')], [[id], ['node1']]);
    cluster.report(cluster.running('vpn')[0]!, 'failed');
    cluster.settle();
    assert.deepEqual([places(), cluster.nodesOf('logger')], [[['node1'], []], ['node1']]);
    assert.match(cluster.reasonsOf('db')[0]!, /^waits for node2, which has the volume data/);
  });

  for (const other of ['cache', 'logger']) {
    it(`moves there with a second sidecar, ${other}, whose volume is new`, () => {
      start();
      share(other, 'new');
      share('db', 'data');
      cluster.settle();
      assert.deepEqual([places(), cluster.nodesOf(other)], [[['node2'], ['node2']], ['node2']]);
      assert.deepEqual([...cluster.engine('node1').keys()], []);
    });
  }

  it('moves there for the sidecar of its sidecar', () => {
    start();
    const sharing = (lender: string, Mounts: MountInit[] = []) => ({
      TaskTemplate: { ContainerSpec: { Image: 'db:1', Mounts, OptionLabels: { 'shoal.pid': `service:${lender}` } } },
    });
    cluster.create('agent', 1, sharing('vpn'));
    cluster.create('db', 1, sharing('agent', [volumeMount('data')]));
    cluster.settle();
    assert.deepEqual(places(), [['node2'], ['node2']]);
  });

  for (const [what, change] of Object.entries({
    'scaled up': () => cluster.scale('vpn', 3),
    updated: () => cluster.setImage('vpn', 'vpn:2'),
  })) {
    it(`gives the other one no empty volume if it has data itself, and is ${what} at the same time`, () => {
      start(mounting([volumeMount('keys')]));
      cluster.settle();
      change();
      share('db', 'data');
      cluster.settle();
      assert.ok(!cluster.engine('node1').has('data') && !cluster.engine('node3').has('data'));
      assert.equal(cluster.running('vpn')[0]!.NodeID, 'node1');
    });
  }

  it('is restarted although its constraints keep it from that data', () => {
    start({ TaskTemplate: { Placement: { Constraints: ['node.id==node1'] } } });
    share('db', 'data');
    cluster.settle();
    cluster.report(cluster.running('vpn')[0]!, 'failed');
    cluster.settle();
    assert.deepEqual(places(), [['node1'], []]);
  });
});

describe('a service that is created together with its sidecar', () => {
  const OptionLabels = { 'shoal.network-mode': 'service:vpn' };
  let cluster: VolumeHarness;
  beforeEach(() => {
    cluster = new VolumeHarness();
    cluster.addNodes(3);
  });

  for (const node of ['node1', 'node2', 'node3']) {
    it(`starts on ${node} if a constraint of the sidecar allows no other`, () => {
      cluster.create('vpn', 1);
      const Placement = { Constraints: [`node.id==${node}`] };
      cluster.create('db', 1, { TaskTemplate: { ContainerSpec: { Image: 'db:1', OptionLabels }, Placement } });
      cluster.settle();
      assert.deepEqual([cluster.nodesOf('db'), cluster.tasks('vpn').length], [[node], 1]);
    });
  }

  it('starts where there is room for both', () => {
    const Resources = { Reservations: { NanoCPUs: 3e9 } };
    cluster.create('large', 2, { TaskTemplate: { Resources } });
    cluster.create('small', 3, { TaskTemplate: { Placement: { Constraints: ['node.id==node3'] } } });
    cluster.settle();
    cluster.create('vpn', 1);
    cluster.create('db', 1, { TaskTemplate: { ContainerSpec: { Image: 'db:1', OptionLabels }, Resources } });
    cluster.settle();
    assert.equal(cluster.nodesOf('db').length, 1);
  });

  it('starts all replicas on one node if those of the sidecar share a volume', () => {
    cluster.create('vpn', 2);
    const ContainerSpec = { Image: 'db:1', Mounts: [volumeMount('data')], OptionLabels };
    cluster.create('db', 2, { Labels: { 'shoal.volume.placement': 'shared' }, TaskTemplate: { ContainerSpec } });
    cluster.settle();
    const nodes = [...cluster.nodesOf('vpn'), ...cluster.nodesOf('db')];
    assert.deepEqual([nodes.length, new Set(nodes).size, cluster.tasks('vpn').length], [4, 1, 2]);
  });
});
