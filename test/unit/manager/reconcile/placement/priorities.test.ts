import assert from 'node:assert/strict';
import { placementStatusOf } from '../../../../../src/api/services/service-status.js';
import { previewChange } from '../../../../../src/manager/dry-run/preview.js';
import { placementWarnings } from '../../../../../src/model/service/placement-labels.js';
import type { ServiceSpecInit } from '../../../../../src/model/types.js';
import { validateLabels } from '../../../../../src/model/validate/labels.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('priorities of services', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNode('node1'); // of four CPUs
  });
  const create = (name: string, priority: number, replicas: number, cpus: number, spec: ServiceSpecInit = {}) =>
    cluster.create(name, replicas, {
      ...spec,
      Labels: { 'shoal.priority': String(priority) },
      TaskTemplate: { Resources: { Reservations: { NanoCPUs: cpus * 1e9 } }, ...spec.TaskTemplate },
    });
  const start: typeof create = (...args) => {
    create(...args);
    cluster.settle();
    return cluster.service(args[0]);
  };
  const running = (...names: string[]) => names.map((name) => cluster.running(name).length);
  const preempted = () => cluster.tasks().filter(({ PreemptedBy }) => PreemptedBy !== '');

  it('let the important service run when its node is lost, and the others again when it is back', () => {
    start('db', 10, 1, 2);
    cluster.addNode('node2');
    const batch = start('batch', 0, 6, 1);
    cluster.setNodeState('node1', 'down');
    cluster.settleNow();
    assert.deepEqual(running('db', 'batch'), [1, 2]);
    const names = preempted().map(({ Name }) => Name);
    assert.equal(names.length, 2);
    assert.deepEqual(placementStatusOf(cluster.store, batch)?.Preempted.sort(), names.sort());
    const waiting = cluster.desiredUp('batch').find(({ Name }) => Name === names[0]);
    assert.match(waiting!.Status!.Err, /^no suitable node .*; made room for db, which has a higher priority$/);
    cluster.setNodeState('node1', 'ready');
    cluster.settle();
    assert.deepEqual(running('db', 'batch'), [1, 6]);
    assert.equal(placementStatusOf(cluster.store, batch), null);
  });

  it('let an update take the room of its predecessor and of a less important task at once', () => {
    start('db', 10, 1, 2);
    start('batch', 0, 2, 1);
    cluster.update('db', (spec) => {
      spec.TaskTemplate!.Resources = { Reservations: { NanoCPUs: 3e9 } };
    });
    cluster.settle();
    assert.equal(cluster.service('db').UpdateStatus?.State, 'completed');
    assert.deepEqual([running('db', 'batch'), preempted().length], [[1, 1], 1]);
  });

  it('are named as the reason without a task history, too', () => {
    cluster = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 0 } });
    cluster.addNode('node1');
    const batch = start('batch', 0, 1, 4);
    start('db', 1, 1, 1);
    assert.deepEqual(preempted(), []);
    assert.deepEqual(placementStatusOf(cluster.store, batch)?.Preempted, ['batch.1']);
    const reason = () => cluster.desiredUp('batch')[0]!.Status!.Err;
    const first = reason();
    assert.match(first, /made room for db/);
    cluster.setNodeState('node1', 'down');
    cluster.settleNow();
    assert.notEqual(reason(), first);
    assert.match(reason(), /made room for db/);
  });

  it('decide who gets free room, so that nothing has to stop', () => {
    create('batch', 0, 1, 4);
    start('db', 1, 1, 1);
    assert.deepEqual(running('db', 'batch'), [1, 0]);
    assert.deepEqual(preempted(), []);
  });

  it('stop the least important tasks, and no more than needed', () => {
    start('batch', -5, 2, 1);
    start('web', 0, 2, 1);
    start('db', 10, 1, 1);
    assert.deepEqual(running('db', 'web', 'batch'), [1, 2, 1]);
    assert.equal(preempted().length, 1);
  });

  it('keep the room that is freed first until all displaced tasks have ended', () => {
    start('batch', 0, 3, 1);
    create('db', 10, 1, 3);
    cluster.planAll();
    for (const task of preempted()) {
      assert.equal(cluster.tasks('db')[0]!.DesiredState, 'ready');
      cluster.report(task, 'shutdown');
      cluster.planAll();
    }
    assert.equal(cluster.tasks('db')[0]!.DesiredState, 'running');
    assert.equal(preempted().length, 2);
  });

  for (const [what, priority, cpus, spec] of [
    ['has the same priority', 10, 3, {}],
    ['would free too little', 0, 5, {}],
    ['is global', 0, 3, { Mode: { Global: {} } }],
    ['is never restarted', 0, 3, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } }],
  ] as const) {
    it(`leave a service alone that ${what}`, () => {
      start('small', -1, 1, 0);
      start('other', priority, 1, 2, spec);
      start('db', 10, 1, cpus);
      assert.deepEqual(running('db', 'other', 'small'), [0, 1, 1]);
      assert.deepEqual(preempted(), []);
    });
  }

  it('hand each GPU to one task', () => {
    const GenericResources = ['a', 'b'].map((Value) => ({ NamedResourceSpec: { Kind: 'gpu', Value } }));
    cluster.setResources('node1', { NanoCPUs: 4e9, GenericResources });
    const Reservations = { GenericResources: [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 1 } }] };
    start('batch', 0, 2, 0, { TaskTemplate: { Resources: { Reservations } } });
    create('model', 1, 3, 0, { TaskTemplate: { Resources: { Reservations } } });
    cluster.plan();
    const gpus = cluster
      .tasks('model')
      .flatMap((task) => task.AssignedGenericResources[0]?.NamedResourceSpec?.Value ?? []);
    assert.deepEqual(gpus.sort(), ['a', 'b']);
  });

  it('decide who stays on a node that has become smaller', () => {
    start('batch', 0, 1, 2);
    start('db', 10, 1, 2);
    cluster.setResources('node1', { NanoCPUs: 2e9 });
    cluster.settle();
    assert.deepEqual(running('db', 'batch'), [1, 0]);
    assert.equal(cluster.tasks('db').length, 1);
  });

  it('show in a dry run who would make room', async () => {
    start('db', 10, 1, 4);
    cluster.addNode('node2');
    start('batch', 0, 1, 1);
    cluster.addNode('small', { Description: { Resources: { NanoCPUs: 1e9 } } });
    const Node = { ...cluster.node('node1'), Spec: { Availability: 'drain' as const } };
    const { Tasks } = await previewChange(cluster.store, [{ Action: 'update', Node }], cluster.now, cluster.random);
    assert.deepEqual(
      Tasks.map(({ Name, ToNode, Reason }) => [Name, ToNode, Reason]),
      [
        ['db.1', 'node2', ''],
        ['batch.1', 'small', 'makes room for db'],
      ],
    );
  });

  it('are refused by name when they are no number in range, and warned of without reservations', () => {
    for (const value of ['high', '', '1.5', '1001', '1e2']) {
      assert.throws(
        () => validateLabels('Spec', 'service', { 'shoal.priority': value }),
        /shoal.priority.*-1000 to 1000/,
      );
    }
    assert.throws(() => validateLabels('Spec', 'service', { 'shoal.placement': 'pack' }), /one of spread, binpack/);
    assert.match(placementWarnings(create('db', 1, 1, 0).Spec!).join(), /reserves neither CPUs nor memory/);
    assert.deepEqual(placementWarnings(create('web', 1, 1, 1).Spec!), []);
  });
});
