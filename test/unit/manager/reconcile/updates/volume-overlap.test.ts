import assert from 'node:assert/strict';
import { ReconcileQueue } from '../../../../../src/manager/controllers/services/reconcile-queue.js';
import { previewChange } from '../../../../../src/manager/dry-run/preview.js';
import { containerName } from '../../../../../src/model/task/task-names.js';
import type { HostPath, MountInit, ServiceSpecInit } from '../../../../../src/model/types.js';
import { heldBackFor } from '../../../../../src/model/volume/overlap.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

const data: MountInit = { Type: 'volume', Source: 'data', Target: '/data' };
const withOptions = (Options: Record<string, string>, Name = 'local'): MountInit => ({
  ...data,
  VolumeOptions: { DriverConfig: { Name, Options } },
});
const folder = withOptions({ type: 'none', o: 'bind', device: '/srv' });
const nfs = { type: 'nfs', device: ':/data' };
const startFirst = { Order: 'start-first' };
const allowed = { 'shoal.volume.overlap': 'allow' };
const reason = 'two tasks must not use the writable local volume data concurrently';

describe('start-first with a volume', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNodes(1);
  });

  const start = (Mounts: MountInit[], spec: ServiceSpecInit = {}, replicas = 1) => {
    const TaskTemplate = { ContainerSpec: { Image: 'db:1', Mounts } };
    cluster.create('db', replicas, { UpdateConfig: startFirst, RollbackConfig: startFirst, TaskTemplate, ...spec });
    cluster.settle();
  };
  const force = (change: (spec: ServiceSpecInit) => void = () => {}) =>
    cluster.update('db', (spec) => {
      spec.TaskTemplate!.ForceUpdate = Number(spec.TaskTemplate!.ForceUpdate ?? 0) + 1;
      change(spec);
    });
  /** Settles, and tells whether a task was let start while another of its slot ran. */
  const overlaps = (): boolean => {
    let found = false;
    for (let round = 0; round < 100; round++) {
      const hasPlanned = cluster.plan();
      const mayRun = cluster
        .tasks('db')
        .filter(({ Status, DesiredState }) => Status?.State === 'running' || DesiredState === 'running');
      found ||= new Set(mayRun.map(({ Slot }) => Slot)).size < mayRun.length;
      if (cluster.runWorkers() || hasPlanned) continue;
      const { wakeAt } = cluster.reconcile();
      if (wakeAt === undefined) return found;
      cluster.now = wakeAt;
    }
    throw new Error('not settled');
  };
  const status = () => cluster.service('db').UpdateStatus;

  const cases: [string, boolean, MountInit[], MountInit[]?][] = [
    ['a local volume', false, [data]],
    ['a volume named by the slot', false, [{ ...data, Source: 'data-{{.Task.Slot}}' }]],
    ['a folder', false, [folder]],
    ['a volume in memory', false, [withOptions({ type: 'tmpfs', device: 'tmpfs' })]],
    ['a volume that becomes read-only', false, [data], [{ ...data, ReadOnly: true }]],
    ['a volume that becomes writable', false, [{ ...data, ReadOnly: true }], [data]],
    ['a volume that gets another target', false, [data], [{ ...data, Target: '/other' }]],
    ['a read-only volume', true, [{ ...data, ReadOnly: true }]],
    ['an anonymous volume', true, [{ ...data, Source: '' }]],
    ['a volume named by the task', true, [{ ...data, Source: 'data-{{.Task.ID}}' }]],
    ['a volume of a file server', false, [withOptions(nfs)]],
    ['a volume of a plugin', false, [withOptions({}, 'rexray')]],
    ['a read-only volume of a file server', true, [{ ...withOptions(nfs), ReadOnly: true }]],
    ['a volume that is added', true, [], [data]],
    ['a volume that is dropped', true, [data], []],
    ['a volume that is exchanged', true, [data], [{ ...data, Source: 'other' }]],
  ];
  for (const [what, applies, before, after = before] of cases) {
    it(`${applies ? 'applies' : 'becomes stop-first'} with ${what}`, () => {
      if (what.includes('plugin')) {
        const { Description, Status } = cluster.node('node1');
        const Engine = { ...Description?.Engine, Plugins: [{ Type: 'Volume', Name: 'rexray' }] };
        cluster.commit([{ Action: 'observe', Node: { ID: 'node1', Description: { ...Description, Engine }, Status } }]);
      }
      start(before);
      force((spec) => {
        spec.TaskTemplate!.ContainerSpec!.Mounts = after;
      });
      assert.equal(overlaps(), applies);
      assert.equal(status()?.State, 'completed');
      assert.equal(status()?.Message.includes(' concurrently'), !applies);
    });
  }

  const bind: MountInit = { Type: 'bind', Source: '/srv/data', Target: '/data' };
  const reportPath = (kind: HostPath['Kind']) => cluster.hostFiles.set('node1', '/srv/data', kind);
  const hostCases: [string, boolean, HostPath['Kind'], ServiceSpecInit?][] = [
    ['a host directory', false, 'directory'],
    ['a data file', false, 'data-file'],
    ['the host directory of a global service', false, 'directory', { Mode: { Global: {} } }],
    ['a configuration file', true, 'file'],
    ['a socket', true, 'special'],
    ['an unpinned directory', true, 'directory', { Labels: { 'shoal.volume.unpinned': '/data' } }],
  ];
  for (const [what, applies, kind, spec] of hostCases) {
    it(`${applies ? 'applies' : 'becomes stop-first'} with ${what}`, () => {
      start([bind], spec);
      reportPath(kind);
      force();
      assert.equal(overlaps(), applies);
      assert.deepEqual(cluster.running('db')[0]?.ExclusivePaths?.Paths, applies ? [] : ['/srv/data']);
    });
  }

  it('replaces a task that is held back for a path which turns out to be a configuration file', () => {
    cluster.create('db', 1, { TaskTemplate: { ContainerSpec: { Image: 'db:1', Mounts: [bind] } } });
    cluster.planAll();
    const { text, reasons } = heldBackFor('shop-db-1', '/srv/data');
    cluster.report(cluster.tasks('db')[0]!, 'starting', {
      Err: text,
      Reasons: [...reasons, { Code: 'unmanaged-predecessor' }],
    });
    assert.equal(cluster.plan(), false);
    reportPath('file');
    cluster.settle();
    assert.deepEqual(cluster.running('db')[0]?.ExclusivePaths?.Paths, []);
  });

  it('applies with the label', () => {
    start([data], { Labels: allowed });
    force();
    assert.equal(overlaps(), true);
  });

  it('applies to several replicas on a volume that the node reports as shared', () => {
    const Description = { Name: 'data', Driver: 'local', Options: nfs };
    cluster.commit([{ Action: 'create', Volume: { ID: 'v', NodeID: 'node1', Description } }]);
    start([data], {}, 2);
    force();
    assert.equal(overlaps(), true);
  });

  it('applies where the successor has a volume of its own on another node', () => {
    start([data], { Labels: { 'shoal.volume.placement': 'ignore' } });
    cluster.addNode('node2');
    cluster.setNode('node1', { Availability: 'drain' });
    assert.equal(overlaps(), true);
  });

  it('becomes stop-first for a global service', () => {
    start([data], { Mode: { Global: {} } });
    force();
    assert.deepEqual([overlaps(), status()?.State], [false, 'completed']);
  });

  it('becomes stop-first in rollbacks, by hand and after a failure', () => {
    start([data], { UpdateConfig: { FailureAction: 'rollback' } });
    force();
    cluster.settle();
    cluster.rollBack('db');
    assert.deepEqual([overlaps(), status()?.State], [false, 'rollback_completed']);
    assert.ok(status()?.Message.endsWith(reason));
    cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'db:2' ? 'failed' : 'running');
    cluster.setImage('db', 'db:2');
    assert.deepEqual([overlaps(), status()?.State], [false, 'rollback_completed']);
    assert.deepEqual(cluster.images(cluster.running('db')), ['db:1']);
  });

  const changes: [string, (spec: ServiceSpecInit) => void][] = [
    ['the order changes', (spec) => Object.assign(spec, { UpdateConfig: startFirst })],
    ['the label is added', (spec) => Object.assign(spec, { UpdateConfig: startFirst, Labels: allowed })],
    [
      'a second update comes',
      (spec) =>
        Object.assign(spec, { UpdateConfig: startFirst, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate: 9 } }),
    ],
  ];
  for (const [what, change] of changes) {
    it(`lets no prepared successor overlap when ${what}`, () => {
      start([data], { UpdateConfig: {} });
      force();
      cluster.plan();
      cluster.update('db', change);
      assert.equal(overlaps(), false);
      const versions = cluster.running('db').map(({ Spec }) => Spec?.ForceUpdate);
      assert.deepEqual(versions, [cluster.service('db').Spec?.TaskTemplate?.ForceUpdate]);
    });
  }

  it('replaces tasks by canaries, and keeps one with the stable spec', () => {
    start([data], { Labels: { 'shoal.canary.replicas': '2', 'shoal.canary.promote': 'manual' } }, 2);
    cluster.setImage('db', 'db:2');
    assert.equal(overlaps(), false);
    assert.deepEqual(cluster.images(cluster.running('db')), ['db:1', 'db:2']);
  });

  it('waits for a task that does not stop, however long', () => {
    start([data]);
    force();
    cluster.planAll();
    cluster.runWorkers();
    cluster.planAll();
    cluster.advanceClock(3_600_000);
    cluster.planAll();
    assert.deepEqual(
      cluster
        .tasks('db')
        .map(({ DesiredState }) => DesiredState)
        .sort(),
      ['ready', 'shutdown'],
    );
    assert.deepEqual([overlaps(), status()?.State], [false, 'completed']);
  });

  function heldBack(container: string) {
    const { text, reasons } = heldBackFor(container, 'data');
    return { Err: text, Reasons: reasons };
  }

  it('stops the task for which the node holds its successor back', () => {
    start([]);
    const [old] = cluster.running('db');
    force();
    cluster.planAll();
    const successor = cluster.desiredUp('db').find(({ ID }) => ID !== old!.ID)!;
    cluster.report(successor, 'starting', heldBack('db.1.stranger'));
    cluster.planAll();
    assert.equal(cluster.running('db').length, 1);
    const before = cluster.store.get('Task', successor.ID);
    cluster.report(successor, 'starting', heldBack(containerName(old!)));
    const change = { kind: 'Task' as const, id: successor.ID, before, after: cluster.store.get('Task', successor.ID) };
    assert.ok(
      ReconcileQueue.upToDate(cluster.store).recordChange(change, cluster.store),
      'the report makes no plan due',
    );
    cluster.planAll();
    assert.equal(cluster.running('db').length, 0);
    cluster.settle();
    assert.ok(status()?.Message.endsWith(reason));
  });

  it('does so as well where the report has lost its reasons on the way', () => {
    start([]);
    const [old] = cluster.running('db');
    force();
    cluster.planAll();
    const successor = cluster.desiredUp('db').find(({ ID }) => ID !== old!.ID)!;
    cluster.report(successor, 'starting', { Err: heldBack(containerName(old!)).Err });
    cluster.planAll();
    assert.equal(cluster.running('db').length, 0);
  });

  it('is announced as stop-first by the dry run of an update and of a rollback', async () => {
    start([data]);
    const service = cluster.service('db');
    const Spec = { ...service.Spec, TaskTemplate: { ...service.Spec?.TaskTemplate, ForceUpdate: 1 } };
    const rollback = { Spec: { ...Spec, UpdateConfig: {} }, UpdateStatus: { State: 'rollback_started' as const } };
    for (const change of [{ Spec }, rollback]) {
      const operation = { Action: 'update', Service: { ...service, ...change } };
      const { Tasks } = await previewChange(cluster.store, [operation], cluster.now, cluster.random);
      assert.deepEqual(
        Tasks.map(({ Order, Reason }) => [Order, Reason]),
        [['stop-first', `stop-first: ${reason}`]],
      );
    }
  });
});
