import assert from 'node:assert/strict';
import { RebalancingController } from '../../../../src/features/rebalancing/controller.js';
import { buildLabels } from '../../../../src/model/feature-level.js';
import type { ServiceSpecInit, Task } from '../../../../src/model/types.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';

const web: ServiceSpecInit = { UpdateConfig: { Parallelism: 2, Order: 'start-first' } };

describe('rebalancing', () => {
  let cluster: ReconcileHarness;
  let controller: RebalancingController;
  /** The most tasks of a service that ran at once, and the fewest. */
  let ran: { min: number; max: number };
  beforeEach(() => {
    cluster = new ReconcileHarness(1, { Labels: { 'shoal.rebalance': 'on' } });
    controller = new RebalancingController(true);
    cluster.store.watch(({ changes }) => {
      for (const change of changes) controller.concerns(change);
    });
    ran = { min: Number.POSITIVE_INFINITY, max: 0 };
  });

  /** Plans and works until nothing moves any more. */
  const settle = (name = 'web'): void => {
    for (let round = 0; round < 200; round++) {
      cluster.settleNow();
      const running = cluster.tasks(name).filter(({ Status }) => Status?.State === 'running').length;
      ran = { min: Math.min(ran.min, running), max: Math.max(ran.max, running) };
      const { transactions, wakeAt } = controller.plan(cluster.store, cluster.now, cluster.random);
      for (const transaction of transactions) cluster.apply(transaction);
      if (transactions.length > 0) continue;
      if (wakeAt === undefined) return;
      cluster.now = wakeAt;
    }
    throw new Error('it does not come to an end');
  };
  const spread = (name?: string) => [...cluster.countByNode(cluster.running(name)).values()].sort((a, b) => a - b);
  const start = (name: string, replicas: number, spec: ServiceSpecInit = web) => {
    cluster.create(name, replicas, spec);
    cluster.settleNow();
    cluster.advanceClock(60_000);
  };
  const startedTasks = () => cluster.tasks().length;

  it('gives a node that joined its share, and starts each task before it stops the former one', () => {
    cluster.addNodes(9);
    start('web', 91);
    cluster.addNode('node10');
    settle();
    assert.deepEqual(spread(), [...Array(9).fill(9), 10]);
    assert.equal(startedTasks(), 91 + 9, 'no task moved twice');
    assert.equal(ran.min, 91);
  });

  it('moves an only replica that starts first, but not one with a lease, which cannot', () => {
    const add = (id: string) =>
      cluster.addNode(id, { Description: { Hostname: id, Engine: { Labels: buildLabels() } } });
    add('node1');
    for (const name of ['a', 'b', 'c']) start(name, 1, { ...web, TaskTemplate: { LeaseMilliseconds: 15_000 } });
    start('web', 1);
    for (const id of ['node2', 'node3', 'node4']) add(id);
    settle();
    assert.deepEqual(
      cluster
        .tasks()
        .filter(({ NodeID }) => NodeID !== 'node1')
        .map(({ ServiceName }) => ServiceName),
      ['web'],
    );
  });

  it('does not look for moves because a node is lost', () => {
    cluster.addNodes(3);
    start('web', 6);
    settle();
    const concerned: boolean[] = [];
    cluster.store.watch(({ changes }) => concerned.push(...changes.map((change) => controller.concerns(change))));
    cluster.setNodeState('node1', 'down');
    cluster.setNodeState('node1', 'ready');
    assert.deepEqual(concerned, [false, true]);
  });

  it('gives a node its tasks back when it returns', () => {
    cluster.addNodes(3);
    start('web', 6);
    const undisturbed = cluster.running().filter(({ NodeID }) => NodeID !== 'node1');
    cluster.setNodeState('node1', 'down');
    settle();
    assert.deepEqual(spread(), [3, 3]);
    cluster.advanceClock(60_000);
    cluster.setNodeState('node1', 'ready');
    settle();
    assert.deepEqual(spread(), [2, 2, 2]);
    assert.deepEqual(
      cluster.running().filter(({ NodeID }) => NodeID !== 'node1'),
      undisturbed,
    );
  });

  it('moves no further task of a service while its successors are slow to start', () => {
    cluster.addNodes(1);
    start('web', 10);
    cluster.addNode('node2');
    cluster.unresponsiveNodes.add('node2');
    assert.throws(settle, /does not come to an end/);
    assert.equal(startedTasks(), 10 + 2);
  });

  it('moves no further task of a service while those that are to move have no successor yet', () => {
    cluster.addNodes(1);
    start('web', 10);
    cluster.addNode('node2');
    for (let look = 0; look < 3; look++) {
      const { transactions } = controller.plan(cluster.store, cluster.now, cluster.random);
      for (const transaction of transactions) cluster.apply(transaction);
    }
    assert.equal(cluster.tasks().filter(({ Rebalancing }) => Rebalancing === 'moving').length, 2);
  });

  it('spreads many small services over a new node as well', () => {
    cluster.addNodes(2);
    const startFirst = { UpdateConfig: { Parallelism: 1, Order: 'start-first' } };
    for (let at = 0; at < 9; at++) start(`s${at}`, 1, startFirst);
    cluster.addNode('node3');
    settle('s0');
    assert.deepEqual(spread(), [3, 3, 3]);
  });

  it('keeps to placement preferences, constraints and reservations', () => {
    for (const [id, zone] of Object.entries({ a1: 'a', a2: 'a', b1: 'b' })) {
      cluster.addNode(id, { Spec: { Role: 'worker', Availability: 'active', Labels: { zone } } });
    }
    const Preferences = [{ Spread: { SpreadDescriptor: 'node.labels.zone' } }];
    start('web', 8, {
      ...web,
      TaskTemplate: { Placement: { Preferences }, Resources: { Reservations: { NanoCPUs: 1e8 } } },
    });
    assert.deepEqual(spread(), [2, 2, 4]);
    cluster.addNode('c1', { Spec: { Role: 'worker', Availability: 'active', Labels: { zone: 'c' } } });
    cluster.addNode('small', {
      Spec: { Role: 'worker', Availability: 'active', Labels: { zone: 'd' } },
      Description: { Resources: { NanoCPUs: 0 } },
    });
    settle();
    const byZone = cluster.countByNode(cluster.running('web'));
    assert.equal(byZone.get('c1'), 2);
    assert.equal((byZone.get('a1') ?? 0) + (byZone.get('a2') ?? 0), 3);
    assert.equal(byZone.get('small'), undefined);
  });

  for (const [what, spec] of Object.entries<ServiceSpecInit>({
    'local volumes': {
      TaskTemplate: { ContainerSpec: { Image: 'db', Mounts: [{ Type: 'volume', Source: 'data', Target: '/data' }] } },
    },
    'a volume that is a folder of its node': {
      TaskTemplate: {
        ContainerSpec: {
          Image: 'db',
          Mounts: [
            {
              Type: 'volume',
              Source: 'data',
              Target: '/data',
              VolumeOptions: { DriverConfig: { Options: { type: 'none', o: 'bind', device: '/srv' } } },
            },
          ],
        },
      },
    },
    'a volume that is a file system of its node': {
      TaskTemplate: {
        ContainerSpec: {
          Image: 'db',
          Mounts: [
            {
              Type: 'volume',
              Source: 'data',
              Target: '/data',
              VolumeOptions: { DriverConfig: { Options: { type: 'zfs', device: 'LABEL=data' } } },
            },
          ],
        },
      },
    },
    'a folder of its node': {
      TaskTemplate: { ContainerSpec: { Image: 'db', Mounts: [{ Type: 'bind', Source: '/srv', Target: '/data' }] } },
    },
    'ports of its node': { EndpointSpec: { Ports: [{ TargetPort: 80, PublishMode: 'host' }] } },
    'the label shoal.rebalance=off': { Labels: { 'shoal.rebalance': 'off' } },
    'the network of its node': { TaskTemplate: { Networks: [{ Target: 'host' }] } },
    'the preference binpack': { Labels: { 'shoal.placement': 'binpack' } },
    'an update that was paused': {},
  })) {
    it(`leaves a service alone that has ${what}`, () => {
      cluster.addNodes(1);
      start('web', 2, { ...web, ...spec });
      if (what.includes('paused')) {
        const service = cluster.service('web');
        cluster.commit([{ Action: 'update', Service: { ...service, UpdateStatus: { State: 'paused' } } }]);
      }
      cluster.addNode('node2');
      settle();
      assert.deepEqual(spread(), [2]);
    });
  }

  it('leaves the only replica alone where updates stop it first', () => {
    cluster.addNodes(1);
    for (const name of ['a', 'b', 'c']) start(name, 1, {});
    cluster.addNode('node2');
    settle('a');
    assert.deepEqual(spread(), [3]);
  });

  for (const [UpdateConfig, least, most] of [
    [undefined, 4, 5],
    [{ Order: 'stop-first', Parallelism: 1 }, 3, 4],
  ] as const) {
    it(`has ${least} to ${most} of 4 tasks with the order ${UpdateConfig?.Order ?? 'left open'}`, () => {
      cluster.addNodes(1);
      start('web', 4, { UpdateConfig });
      const counts: number[] = [];
      cluster.store.watch(() =>
        counts.push(cluster.tasks().filter(({ Status }) => Status?.State === 'running').length),
      );
      cluster.addNode('node2');
      settle();
      assert.deepEqual([spread(), Math.min(...counts), Math.max(...counts)], [[2, 2], least, most]);
    });
  }

  it('waits for the update delay between two moves', () => {
    cluster.addNodes(1);
    start('web', 6, { UpdateConfig: { Parallelism: 1, Order: 'start-first', Delay: 3600e9 } });
    cluster.addNode('node2');
    settle();
    const times = cluster
      .running()
      .flatMap(({ NodeID, CreatedAt }) => (NodeID === 'node2' ? Date.parse(CreatedAt) : []));
    assert.deepEqual([times.length, Math.max(...times) - Math.min(...times)], [3, 2 * 3_600_000]);
  });

  it('leaves tasks that move to an update that begins meanwhile, and ends their moves if that pauses', () => {
    cluster.addNodes(1);
    start('web', 6, { UpdateConfig: { Parallelism: 1, Order: 'start-first' } });
    const moving = () => cluster.running().filter(({ Rebalancing }) => Rebalancing === 'moving');
    cluster.commit(
      cluster
        .running()
        .slice(0, 3)
        .map((task) => ({ Action: 'update', Task: { ...task, Rebalancing: 'moving' } })),
    );
    assert.equal(moving().length, 3);
    cluster.addNode('node2');
    const isNew = ({ Spec }: Task) => Spec?.ContainerSpec?.Image === 'bad';
    cluster.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    cluster.setImage('web', 'bad');
    cluster.settleNow();
    const slots = new Set(cluster.tasks().flatMap((task) => (isNew(task) ? task.Slot : [])));
    assert.deepEqual([slots.size, moving().length, cluster.running().length], [1, 0, 6]);
  });

  it('ends the move of a task that a completed update has left with the former spec', () => {
    cluster.addNodes(1);
    start('web', 2, {
      UpdateConfig: { Order: 'start-first', FailureAction: 'continue' },
      TaskTemplate: { RestartPolicy: { Condition: 'any', MaxAttempts: 1 } },
    });
    cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'bad' ? 'failed' : 'running');
    cluster.setImage('web', 'bad');
    cluster.settle();
    assert.equal(cluster.service('web').UpdateStatus?.State, 'completed');
    cluster.advanceClock(60_000);
    cluster.addNode('node2');
    cluster.commit([{ Action: 'update', Task: { ...cluster.running()[0]!, Rebalancing: 'moving' } }]);
    cluster.settleNow();
    const states = cluster.running().map(({ Rebalancing }) => Rebalancing);
    assert.deepEqual(states.sort(), ['', 'failed']);
  });

  it('stops no further task first after one has failed on the new node', () => {
    cluster.addNodes(1);
    start('web', 6, { UpdateConfig: { Parallelism: 1, Order: 'stop-first' } });
    let failures = 0;
    cluster.taskOutcome = ({ NodeID, DesiredState }) =>
      NodeID === 'node2' && DesiredState === 'running' && failures++ === 0 ? 'failed' : 'running';
    cluster.addNode('node2');
    settle();
    cluster.settle();
    assert.deepEqual([cluster.running().length, cluster.tasks().filter((task) => task.Rebalancing).length], [6, 1]);
  });

  it('keeps the tasks that fail on the new node where they are, and does not try again', () => {
    cluster.addNodes(2);
    start('web', 6);
    const fails = (task: Task) => (task.NodeID === 'node3' ? 'failed' : 'running');
    cluster.taskOutcome = fails;
    cluster.addNode('node3');
    settle();
    assert.deepEqual(spread(), [3, 3]);
    assert.ok(startedTasks() <= 6 + 4, `${startedTasks()} tasks`);
    assert.equal(ran.min, 6);
  });

  /** Two tasks that fill their node, one of which is to move to an empty one. */
  const beginMove = (): Task => {
    const TaskTemplate = { Resources: { Reservations: { NanoCPUs: 1e9 } } };
    const Description = { Resources: { NanoCPUs: 2e9 } };
    cluster.addNode('node1', { Description });
    start('web', 2, { ...web, TaskTemplate });
    cluster.addNode('node2', { Description });
    for (const transaction of controller.plan(cluster.store, cluster.now, cluster.random).transactions)
      cluster.apply(transaction);
    return cluster.tasks().find(({ Rebalancing }) => Rebalancing === 'moving')!;
  };

  it('keeps a task where it is if the room that it was to move to is gone', () => {
    const { ID } = beginMove();
    cluster.setResources('node2', { NanoCPUs: 0 });
    settle();
    assert.ok(cluster.running().some((task) => task.ID === ID));
    assert.deepEqual(ran, { min: 2, max: 2 });
  });

  it('starts no successor on the node that a task was to leave', () => {
    beginMove();
    cluster.setResources('node1', { NanoCPUs: 4e9 });
    cluster.setResources('node2', { NanoCPUs: 0 });
    cluster.plan();
    assert.equal(cluster.tasks().find(({ ReplacesTaskID }) => ReplacesTaskID !== '')?.DesiredState, 'ready');
    settle();
    assert.deepEqual([ran, cluster.tasks().length], [{ min: 2, max: 2 }, 2]);
  });

  it('gives no other task the room of one that has moved, while that finishes its connections', () => {
    beginMove();
    cluster.unresponsiveNodes.add('node1');
    cluster.settleNow();
    cluster.setNodeState('node2', 'down');
    cluster.settleNow();
    assert.deepEqual(
      cluster
        .desiredUp()
        .map(({ NodeID }) => NodeID)
        .sort(),
      ['', 'node1'],
    );
  });

  it('tries again once the nodes have changed and time has passed', () => {
    cluster.addNodes(1);
    start('web', 4);
    cluster.taskOutcome = (task) => (task.NodeID === 'node2' ? 'failed' : 'running');
    cluster.addNode('node2');
    settle();
    assert.deepEqual(spread(), [4]);
    cluster.taskOutcome = () => 'running';
    cluster.advanceClock(3_600_000);
    cluster.setNodeState('node2', 'down');
    cluster.setNodeState('node2', 'ready');
    settle();
    assert.deepEqual(spread(), [2, 2]);
  });

  it('comes to rest beside a task that ended and is not restarted', () => {
    cluster.addNodes(1);
    start('once', 2, { ...web, TaskTemplate: { RestartPolicy: { Condition: 'on-failure' } } });
    cluster.report(cluster.running('once')[0]!, 'complete');
    cluster.addNode('node2');
    settle('once');
    assert.equal(cluster.running('once').length, 1);
  });

  it('is on in a new cluster until it is switched off', () => {
    const setLabels = (Labels: Record<string, string>) => {
      const current = cluster.store.cluster()!;
      cluster.commit([{ Action: 'update', Cluster: { ...current, Spec: { ...current.Spec, Labels } } }]);
      settle();
    };
    cluster.addNodes(1);
    start('web', 4);
    cluster.addNode('node2');
    setLabels({ 'shoal.rebalance': 'off' });
    assert.deepEqual(spread(), [4]);
    setLabels({});
    assert.deepEqual(spread(), [2, 2]);
  });
});
