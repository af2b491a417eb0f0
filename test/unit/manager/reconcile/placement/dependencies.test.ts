import assert from 'node:assert/strict';
import { ReconcileQueue } from '../../../../../src/manager/controllers/services/reconcile-queue.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('a service that depends on others', () => {
  let cluster: ReconcileHarness;
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNodes(2);
  });
  const waitingFor = (reason: string) => cluster.create('web', 2, { Labels: { 'shoal.depends-on': reason } });
  const reasons = () => cluster.tasks('web').map(({ Status }) => Status?.Err);

  it('starts once a task of the other service runs', () => {
    waitingFor('db:healthy');
    cluster.settleNow();
    const missing = 'waits for db to be healthy; there is no such service yet';
    assert.deepEqual(reasons(), [missing, missing]);
    cluster.taskOutcome = () => 'failed';
    cluster.create('db', 1);
    cluster.settleNow();
    assert.deepEqual(reasons(), ['waits for db to be healthy', 'waits for db to be healthy']);
    cluster.taskOutcome = () => 'running';
    cluster.settle();
    assert.equal(cluster.running('web').length, 2);
  });

  it('waits for the container of the other, and not for its health, when that has only to start', () => {
    waitingFor('db:started');
    cluster.taskOutcome = ({ ServiceName }) => (ServiceName === 'db' ? ('starting' as 'running') : 'running');
    cluster.create('db', 1);
    const planAndWork = () => {
      cluster.planAll();
      cluster.runWorkers();
    };
    planAndWork();
    planAndWork();
    assert.deepEqual(reasons(), ['waits for db to start', 'waits for db to start']);
    cluster.report(cluster.tasks('db')[0]!, 'starting', { ContainerStatus: { PID: 7 } });
    planAndWork();
    assert.equal(cluster.running('web').length, 2);
  });

  it('does not wait for one that is to have no tasks', () => {
    cluster.create('db', 0);
    waitingFor('db:healthy');
    cluster.settle();
    assert.equal(cluster.running('web').length, 2);
  });

  it('keeps running, is restarted and scaled while the other is down', () => {
    waitingFor('db:healthy');
    cluster.create('db', 1);
    cluster.settle();
    cluster.scale('db', 0);
    cluster.settle();
    cluster.report(cluster.running('web')[0]!, 'failed');
    cluster.scale('web', 3);
    cluster.settle();
    assert.equal(cluster.running('web').length, 3);
    cluster.removeService('db');
    cluster.setImage('web', 'web:2');
    cluster.settle();
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:2', 'web:2', 'web:2']);
  });

  it('keeps its old version running until a job has completed for the new one', () => {
    const complete = { ServiceName: 'migrate', outcome: 'complete' as 'complete' | 'running' };
    cluster.taskOutcome = ({ ServiceName }) => (ServiceName === complete.ServiceName ? complete.outcome : 'running');
    waitingFor('migrate:completed');
    const job = cluster.create('migrate', 1, { Mode: { ReplicatedJob: {} } });
    cluster.settle();
    assert.equal(cluster.running('web').length, 2);

    complete.outcome = 'running';
    cluster.commit([
      { Action: 'update', Service: { ...cluster.service('migrate'), JobStatus: { JobIteration: { Index: 1 } } } },
    ]);
    cluster.setImage('web', 'web:2');
    cluster.settle();
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:1', 'web:1']);
    assert.ok(reasons().includes('waits for migrate to complete'));

    const [run] = [...cluster.store.tasksOfService(job.ID)].filter(({ JobIteration }) => JobIteration?.Index === 1);
    cluster.report(run!, 'complete');
    cluster.settle();
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:2', 'web:2']);
  });

  it('is restarted and moved again once an update that waits for a job is rolled back', () => {
    cluster.taskOutcome = ({ ServiceName, JobIteration }) =>
      ServiceName === 'migrate' && !JobIteration?.Index ? 'complete' : 'running';
    waitingFor('migrate:completed');
    cluster.create('migrate', 1, { Mode: { ReplicatedJob: {} } });
    cluster.settle();
    cluster.commit([
      { Action: 'update', Service: { ...cluster.service('migrate'), JobStatus: { JobIteration: { Index: 1 } } } },
    ]);
    cluster.setImage('web', 'web:2');
    cluster.settle();
    assert.ok(reasons().includes('waits for migrate to complete'));

    cluster.rollBack('web');
    cluster.settle();
    cluster.report(cluster.running('web')[0]!, 'failed');
    cluster.settle();
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:1', 'web:1']);
    cluster.setNode('node1', { Availability: 'drain' });
    cluster.settle();
    assert.deepEqual(
      cluster.running('web').map(({ NodeID }) => NodeID),
      ['node2', 'node2'],
    );
  });

  it('restarts after an update of one that it names with restart, once, and not after a failure', () => {
    cluster.create('db', 1);
    waitingFor('db:healthy:restart');
    cluster.settle();
    const ids = () => cluster.running('web').map(({ ID }) => ID);
    const first = ids();
    cluster.report(cluster.running('db')[0]!, 'failed');
    cluster.settle();
    assert.deepEqual(ids(), first);
    cluster.setImage('db', 'db:2');
    cluster.settle();
    const second = ids();
    assert.ok(second.length === 2 && second.every((id) => !first.includes(id)));
    assert.equal(cluster.service('web').Spec?.TaskTemplate?.ForceUpdate, 1);
    assert.equal(cluster.service('web').PreviousSpec, null);
    cluster.advanceClock(3_600_000);
    cluster.settle();
    assert.deepEqual(ids(), second);
  });

  it('keeps its rollback and the outcome of its last update through a restart, of which a failure undoes only that', () => {
    cluster.create('db', 1);
    const UpdateConfig = { Parallelism: 1, FailureAction: 'rollback' };
    cluster.create('web', 2, { Labels: { 'shoal.depends-on': 'db:healthy:restart' }, UpdateConfig });
    const stateAfter = (change: () => void) => {
      cluster.advanceClock(1000);
      change();
      cluster.settle();
      const { Spec, PreviousSpec, UpdateStatus } = cluster.service('web');
      const images = [Spec, PreviousSpec].map((one) => one?.TaskTemplate?.ContainerSpec?.Image);
      return [...images, Spec?.TaskTemplate?.ForceUpdate, UpdateStatus?.State];
    };
    cluster.settle();
    stateAfter(() => cluster.setImage('web', 'web:2'));
    stateAfter(() => cluster.rollBack('web'));
    assert.deepEqual(
      stateAfter(() => cluster.setImage('db', 'db:2')),
      ['web:1', 'web:2', 1, 'rollback_completed'],
    );
    stateAfter(() => cluster.setImage('web', 'web:3'));
    cluster.taskOutcome = ({ Spec }) => (Spec?.ForceUpdate === 2 ? 'failed' : 'running');
    assert.deepEqual(
      stateAfter(() => cluster.setImage('db', 'db:3')),
      ['web:3', 'web:1', 1, 'rollback_completed'],
    );
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:3', 'web:3']);
  });

  it('does not wait again after it has had no replicas', () => {
    cluster.create('db', 1);
    waitingFor('db:healthy');
    cluster.settle();
    cluster.scale('web', 0);
    cluster.removeService('db');
    cluster.settle();
    assert.deepEqual(cluster.tasks('web'), []);
    cluster.scale('web', 1);
    cluster.settle();
    assert.equal(cluster.running('web').length, 1);
  });

  it('does not restart after one that restarts after it', () => {
    cluster.create('db', 1, { Labels: { 'shoal.depends-on': 'web:started:restart' } });
    waitingFor('db:started:restart');
    cluster.settle();
    cluster.setImage('db', 'db:2');
    cluster.settle();
    assert.deepEqual(
      ['db', 'web'].map((name) => cluster.service(name).Spec?.TaskTemplate?.ForceUpdate),
      [0, 0],
    );
  });

  it('is updated after one that it names with restart, when both change', () => {
    cluster.create('db', 1);
    waitingFor('db:healthy:restart');
    cluster.settle();
    cluster.setImage('db', 'db:2');
    cluster.setImage('web', 'web:2');
    cluster.planAll();
    assert.ok(reasons().includes('waits for db to be updated'));
    cluster.settle();
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:2', 'web:2']);
    assert.equal(cluster.service('web').Spec?.TaskTemplate?.ForceUpdate, 0, 'and needs no further restart');
  });

  it('does not wait for an update that has failed, and has nothing to replace when it is deployed again', () => {
    cluster.create('db', 1);
    waitingFor('db:healthy:restart');
    cluster.settle();
    cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'db:missing' ? 'rejected' : 'running');
    cluster.setImage('db', 'db:missing');
    cluster.settleNow();
    assert.equal(cluster.service('db').UpdateStatus?.State, 'paused');
    cluster.setImage('db', 'db:missing');
    cluster.setImage('web', 'web:2');
    cluster.settleNow();
    assert.equal(cluster.service('db').UpdateStatus, null);
    assert.deepEqual(cluster.images(cluster.running('web')), ['web:2', 'web:2']);
  });

  it('is planned again only when one that it waits for changes', () => {
    const web = waitingFor('db:healthy');
    const db = cluster.create('db', 1);
    const other = cluster.create('other', 1);
    cluster.planAll();
    const queue = new ReconcileQueue();
    const isDueAfter = (id: string) => {
      queue.take(cluster.now);
      queue.recordPlan('all', cluster.reconcile());
      const [before] = [...cluster.store.tasksOfService(id)];
      cluster.report(before!, 'running');
      const after = cluster.store.get('Task', before!.ID)!;
      queue.recordChange({ kind: 'Task', id: after.ID, before: before!, after }, cluster.store);
      const due = queue.take(cluster.now);
      return due instanceof Set && due.has(web.ID);
    };
    assert.equal(isDueAfter(other.ID), false);
    assert.equal(isDueAfter(db.ID), true);
  });
});
