import assert from 'node:assert/strict';
import { updateInProgress } from '../../../../../src/manager/reconcile/policy.js';
import { reason } from '../../../../../src/model/reasons/reasons.js';
import { isUpToDate } from '../../../../../src/model/service/background-writes.js';
import { stackLabel } from '../../../../../src/model/service/stack-label.js';
import type { ServiceSpecInit, Task, UpdateConfigInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

const second = 1e9;

describe('a rolling update', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(3);
  });

  function running(replicas: number, UpdateConfig?: UpdateConfigInit, more: ServiceSpecInit = {}): void {
    world.create('web', replicas, { ...more, ...(UpdateConfig && { UpdateConfig }) });
    world.settle();
  }
  const isNew = (task: Task) => task.Spec?.ContainerSpec?.Image === 'web:2';
  const wantedOf = (image: string) =>
    world.desiredUp('web').filter((task) => task.Spec?.ContainerSpec?.Image === image);
  const status = () => world.service('web').UpdateStatus;
  /** Those that a worker was told to have running or to prepare: what is up or may come up. */
  const old = () => world.desiredUp('web').filter((task) => !isNew(task));
  const fresh = () => world.desiredUp('web').filter(isNew);

  it('outdates no version that a client has read by starting and completing', () => {
    running(3);
    const before = world.service('web').Version!.Index;
    world.advanceClock(1_000);
    world.setImage('web', 'web:2');
    const read = world.service('web').Version!.Index;
    world.settle();
    assert.equal(status()?.State, 'completed');
    assert.deepEqual(
      [before, read].map((version) => isUpToDate(world.service('web'), version)),
      [false, true],
    );
  });

  for (const FailureAction of ['pause', 'rollback']) {
    it(`outdates it by failing, with the action ${FailureAction}`, () => {
      running(3, { FailureAction });
      world.setImage('web', 'web:2');
      world.planAll();
      const read = world.service('web').Version!.Index;
      world.report(fresh()[0]!, 'rejected');
      world.settleNow();
      assert.match(status()!.State, /^(paused|rollback_)/);
      assert.equal(isUpToDate(world.service('web'), read), false);
    });
  }

  it('replaces one task after the other, each once its predecessor has stopped, by default', () => {
    running(3);
    world.setImage('web', 'web:2');
    world.planAll();
    assert.equal(status()?.State, 'updating');
    assert.equal(status()?.Message, 'update in progress');
    assert.notEqual(status()?.StartedAt, '');
    assert.equal(fresh().length, 1);
    const [born] = fresh();
    const replaced = () => world.store.get('Task', born!.ReplacesTaskID)!;
    assert.equal(replaced().Slot, born!.Slot);
    assert.equal(born!.DesiredState, 'ready');
    world.report(born!, 'preparing');
    world.planAll();
    assert.equal(replaced().DesiredState, 'running', 'it serves while the image of the next is pulled');
    assert.equal(old().length, 3);
    world.report(born!, 'ready');
    world.planAll();
    assert.equal(replaced().DesiredState, 'shutdown');
    assert.equal(fresh()[0]!.DesiredState, 'ready', 'the old task has not stopped yet');
    world.report(replaced(), 'shutdown');
    world.planAll();
    assert.equal(fresh()[0]!.DesiredState, 'running');
    assert.equal(fresh().length, 1, 'the next waits for this one to run');
    world.report(fresh()[0]!, 'running');
    world.planAll();
    assert.equal(fresh().length, 2);
  });

  it('replaces tasks that do not run in a single transaction', () => {
    world.create('web', 1);
    world.planAll();
    world.report(world.desiredUp('web')[0]!, 'starting');
    world.setImage('web', 'web:2');
    const operations = world.reconcile().transactions[0]!.Operations!;
    assert.deepEqual(
      operations.map((operation) => operation.Action),
      ['check', 'update', 'update', 'create'],
    );
  });

  it('completes once its last task has run for the monitoring period', () => {
    running(3);
    world.setImage('web', 'web:2');
    world.settleNow();
    assert.equal(old().length, 0);
    assert.equal(status()?.State, 'updating');
    assert.equal(world.reconcile().wakeAt, world.now + 5000);
    world.advanceClock(5000);
    world.settleNow();
    assert.equal(status()?.State, 'completed');
    assert.equal(status()?.Message, 'update completed');
    assert.notEqual(status()?.CompletedAt, '');
    assert.deepEqual(world.reconcile().transactions, []);
  });

  for (const [what, Labels, rest_ms] of [
    ['another label', { note: 'new' }, 1000],
    ['a route, which is monitored too', { 'shoal.http.host': 'web.test', 'shoal.http.port': '80' }, 5000],
  ] as const)
    it(`goes on monitoring its tasks when the service gets ${what}`, () => {
      running(3);
      world.setImage('web', 'web:2');
      world.settleNow();
      world.advanceClock(4000);
      const service = world.service('web');
      world.commit([{ Action: 'update', Service: { ...service, Spec: { ...service.Spec!, Labels } } }]);
      world.settleNow();
      assert.equal(status()?.State, 'updating');
      assert.equal(world.reconcile().wakeAt, world.now + rest_ms);
    });

  it('keeps replicas where they were spread', () => {
    running(6);
    const before = [...world.countByNode(world.running('web'))].sort();
    for (const image of ['web:2', 'web:3']) {
      world.setImage('web', image);
      world.settle();
      assert.deepEqual([...world.countByNode(world.running('web'))].sort(), before);
    }
  });

  it('keeps replicas evenly spread with start-first', () => {
    running(3, { Parallelism: 1, Order: 'start-first' });
    for (const image of ['web:2', 'web:3', 'web:4']) {
      world.setImage('web', image);
      world.settle();
      assert.equal(world.countByNode(world.running('web')).size, 3);
    }
  });

  it('replaces as many at a time as parallelism allows, and all when it is 0', () => {
    running(6, { Parallelism: 2 });
    world.setImage('web', 'web:2');
    world.planAll();
    assert.equal(fresh().length, 2);
    world.settle();
    world.update('web', (spec) => {
      spec.UpdateConfig = { Parallelism: 0 };
      spec.TaskTemplate!.ContainerSpec!.Image = 'web:3';
    });
    world.planAll();
    assert.equal(wantedOf('web:3').length, 6);
  });

  it('waits for the update delay after each task has started', () => {
    running(2, { Parallelism: 1, Delay: 30 * second });
    world.setImage('web', 'web:2');
    world.settleNow();
    assert.equal(fresh().length, 1);
    assert.equal(world.reconcile().wakeAt, world.now + 30_000);
    world.advanceClock(29_999);
    world.settleNow();
    assert.equal(fresh().length, 1);
    world.advanceClock(1);
    world.settleNow();
    assert.equal(fresh().length, 2);
  });

  it('starts successors before it stops tasks with start-first', () => {
    running(2, { Parallelism: 1, Order: 'start-first' });
    world.setImage('web', 'web:2');
    world.planAll();
    assert.equal(old().length, 2);
    const [born] = fresh();
    assert.equal(born!.DesiredState, 'running');
    world.report(born!, 'starting');
    world.planAll();
    assert.equal(old().length, 2);
    world.report(born!, 'running');
    world.planAll();
    assert.equal(old().length, 1);
    assert.equal(world.store.get('Task', born!.ReplacesTaskID)?.DesiredState, 'shutdown');
    world.settle();
    assert.equal(world.running('web').length, 2);
  });

  it('creates no third task in a slot when the old one fails while its successor starts', () => {
    running(1, { Parallelism: 1, Order: 'start-first' });
    world.setImage('web', 'web:2');
    world.planAll();
    const [born] = fresh();
    world.report(old()[0]!, 'failed');
    world.planAll();
    assert.deepEqual(
      world.desiredUp('web').map((task) => task.ID),
      [born!.ID],
    );
  });

  it('replaces tasks that do not run yet without start-first', () => {
    world.create('web', 1, { UpdateConfig: { Parallelism: 1, Order: 'start-first' } });
    world.planAll();
    world.report(world.desiredUp('web')[0]!, 'starting');
    world.setImage('web', 'web:2');
    world.planAll();
    assert.equal(old().length, 0);
    assert.equal(fresh()[0]!.DesiredState, 'ready');
  });

  it('counts its failures even with a short task history', () => {
    world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 1 } });
    world.addNodes(3);
    running(4, { Parallelism: 1, MaxFailureRatio: 0.5 });
    const seen = new Set<number>();
    world.taskOutcome = (task) => {
      const first = isNew(task) && task.StartAfter === '';
      if (first) seen.add(task.Slot);
      return first ? 'failed' : 'running';
    };
    world.setImage('web', 'web:2');
    world.settle();
    assert.equal(status()?.State, 'paused');
    assert.equal(seen.size, 3);
  });

  it('pauses at the first failure by default, and keeps the other tasks', () => {
    running(3, undefined, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
    world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    world.setImage('web', 'web:2');
    world.settle();
    const failed = world.tasks('web').find((task) => task.Status?.State === 'failed')!;
    assert.equal(status()?.State, 'paused');
    assert.equal(status()?.Message, `update paused due to failure or early termination of task ${failed.ID}`);
    assert.deepEqual(status()?.Reasons, [reason('task-failed', { task: failed.ID })]);
    assert.equal(old().length, 2);
  });

  it('resumes a paused update when the service is updated again', () => {
    running(3, undefined, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
    world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    world.setImage('web', 'web:2');
    world.settle();
    assert.equal(status()?.State, 'paused');
    world.taskOutcome = () => 'running';
    world.advanceClock(1000);
    world.update('web', () => {});
    world.settle();
    assert.equal(status()?.State, 'completed');
    assert.equal(old().length, 0);
  });

  it('tolerates failures up to the maximum failure ratio', () => {
    running(4, { Parallelism: 1, MaxFailureRatio: 0.25 }, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
    world.taskOutcome = (task) => (isNew(task) && task.Slot === 1 ? 'failed' : 'running');
    world.setImage('web', 'web:2');
    world.settle();
    assert.equal(status()?.State, 'completed');
    world.taskOutcome = (task) => (task.Slot <= 2 ? 'failed' : 'running');
    world.advanceClock(1000);
    world.setImage('web', 'web:3');
    world.settle();
    assert.equal(status()?.State, 'paused');
  });

  it('does not count tasks that fail after the monitoring period', () => {
    running(2, { Parallelism: 1, Delay: 60 * second, Monitor: 10 * second });
    world.setImage('web', 'web:2');
    world.settleNow();
    world.advanceClock(10_001);
    world.report(fresh()[0]!, 'failed');
    world.settle();
    assert.equal(status()?.State, 'completed');
  });

  it('continues after failures with the failure action continue', () => {
    running(
      3,
      { Parallelism: 1, FailureAction: 'continue' },
      { TaskTemplate: { RestartPolicy: { Condition: 'none' } } },
    );
    world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    world.setImage('web', 'web:2');
    world.settle();
    assert.equal(status()?.State, 'completed');
    assert.equal(old().length, 0);
  });

  it('returns to the previous spec with the failure action rollback', () => {
    running(4, { Parallelism: 1, FailureAction: 'rollback' });
    const before = world.running('web').map((task) => task.ID);
    world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    world.setImage('web', 'web:2');
    world.settleNow();
    const failed = world.tasks('web').find((task) => task.Status?.State === 'failed')!;
    assert.equal(status()?.State, 'rollback_started');
    assert.equal(status()?.Message, `update rolled back due to failure or early termination of task ${failed.ID}`);
    world.settle();
    assert.equal(status()?.State, 'rollback_completed');
    assert.equal(status()?.Message, 'rollback completed');
    assert.deepEqual(world.images(world.running('web')), Array(4).fill('web:1'));
    const kept = world.running('web').filter((task) => before.includes(task.ID));
    assert.equal(kept.length, 3, 'tasks that the update had not reached are left alone');
    assert.equal(world.service('web').PreviousSpec, null);
  });

  it('pauses a rollback that fails, and never rolls back a rollback', () => {
    running(2, { Parallelism: 1, FailureAction: 'rollback' }, { RollbackConfig: { FailureAction: 'rollback' } });
    world.setImage('web', 'web:2');
    world.settleNow();
    world.taskOutcome = () => 'failed';
    world.report(world.running('web')[0]!, 'failed');
    world.plan();
    assert.equal(status()?.State, 'rollback_started');
    world.settleNow();
    const culprit = world
      .tasks('web')
      .find((task) => task.Status?.State === 'failed' && status()?.Message.endsWith(task.ID));
    assert.equal(status()?.State, 'rollback_paused');
    assert.equal(status()?.Message, `rollback paused due to failure or early termination of task ${culprit?.ID}`);
  });

  it('does not roll back onto a port that another service has taken', () => {
    running(
      1,
      { Parallelism: 1, FailureAction: 'rollback' },
      { EndpointSpec: { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }] } },
    );
    world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    world.update('web', (spec) => {
      spec.TaskTemplate!.ContainerSpec!.Image = 'web:2';
      spec.EndpointSpec = { Ports: [] };
    });
    world.plan();
    world.create('other', 1, { EndpointSpec: { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080 }] } });
    world.settleNow();
    assert.equal(status()?.State, 'paused');
  });

  const takers: [what: string, state: string, Labels: Record<string, string>][] = [
    ['a host that another service has taken', 'paused', {}],
    ['a host of which another stack has a path', 'paused', { 'shoal.http.path': '/a', [stackLabel]: 'other' }],
    ['a host of which its own stack has a path', 'rollback_completed', { 'shoal.http.path': '/a' }],
  ];
  for (const [what, state, Labels] of takers) {
    it(`${state === 'paused' ? 'does not roll' : 'rolls'} back onto ${what}`, () => {
      running(1, { Parallelism: 1, FailureAction: 'rollback' }, { Labels: { 'shoal.http.host': 'a.test' } });
      world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
      world.update('web', (spec) => {
        spec.TaskTemplate!.ContainerSpec!.Image = 'web:2';
        spec.Labels = { 'shoal.http.host': 'b.test' };
      });
      world.plan();
      world.create('other', 1, { Labels: { 'shoal.http.host': 'a.test', ...Labels } });
      if (state === 'paused')
        world.settleNow(); // its tasks go on failing
      else world.settle();
      assert.equal(status()?.State, state);
    });
  }

  it('rolls back onto any host of Traefik while its labels are switched off', () => {
    const rule = (host: string) => ({ 'traefik.http.routers.r.rule': `Host(\`${host}\`)` });
    running(1, { Parallelism: 1, FailureAction: 'rollback' }, { Labels: rule('a.test') });
    world.taskOutcome = (task) => (isNew(task) ? 'failed' : 'running');
    world.create('other', 1, { Labels: { ...rule('a.test'), [stackLabel]: 'other' } });
    world.update('web', (spec) => {
      spec.TaskTemplate!.ContainerSpec!.Image = 'web:2';
      spec.Labels = rule('b.test');
    });
    world.settle();
    assert.equal(status()?.State, 'rollback_completed');
  });

  it('uses the rollback policy for a manual rollback', () => {
    running(4, { Parallelism: 1 }, { RollbackConfig: { Parallelism: 4 } });
    world.setImage('web', 'web:2');
    world.settle();
    world.rollBack('web');
    world.planAll();
    assert.equal(old().length, 4);
    world.settle();
    assert.equal(status()?.State, 'rollback_completed');
  });

  it('switches to a newer spec in the middle, and never runs two tasks of a slot at once', () => {
    running(4, { Parallelism: 2 });
    world.setImage('web', 'web:2');
    world.planAll();
    const halfway = fresh();
    for (const task of halfway) world.report(task, 'ready');
    world.planAll();
    world.setImage('web', 'web:3');
    world.planAll();
    for (const task of halfway) assert.equal(world.store.get('Task', task.ID)?.DesiredState, 'shutdown');
    for (const task of halfway) world.report(task, 'shutdown');
    world.planAll();
    // Tasks of the first spec in those slots have not stopped: their slots start nothing.
    const slots = new Set(halfway.map((task) => task.Slot));
    for (const task of world.desiredUp('web')) if (slots.has(task.Slot)) assert.equal(task.DesiredState, 'ready');
    world.settle();
    assert.deepEqual(world.images(world.running('web')), Array(4).fill('web:3'));
  });

  it('replaces tasks whose ports or forced update changed', () => {
    running(2);
    const before = world.running('web').map((task) => task.ID);
    world.update('web', (spec) => {
      spec.TaskTemplate!.ForceUpdate = 1;
    });
    world.settle();
    const forced = world.running('web').map((task) => task.ID);
    assert.ok(!forced.some((id) => before.includes(id)));
    world.update('web', (spec) => {
      spec.EndpointSpec = { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }] };
    });
    world.settle();
    assert.ok(!world.running('web').some((task) => forced.includes(task.ID)));
    for (const task of world.running('web')) assert.equal(task.Spec?.EndpointPorts[0]?.PublishedPort, 8080);
  });

  it('keeps tasks whose spec was changed and changed back', () => {
    running(3);
    const before = world.running('web').map((task) => task.ID);
    world.setImage('web', 'web:2');
    world.setImage('web', 'web:1');
    world.settle();
    assert.deepEqual(
      world.running('web').map((task) => task.ID),
      before,
    );
    assert.equal(status(), null);
  });

  it('keeps tasks when a client sends the same spec with or without defaults and empty objects', () => {
    const [key, cert] = ['key', 'cert'].map((name) => ({ SecretID: name, SecretName: name, File: { Name: name } }));
    const ConfigID = 'credentials';
    const bare = { Image: 'web:1', Secrets: [key!, cert!], Mounts: [{ Type: 'volume', Target: '/data' }] };
    const full = {
      ...bare,
      Image: 'docker.io/library/web:1',
      Privileges: { SELinuxContext: {}, Seccomp: {} },
      DNSConfig: {},
      Healthcheck: {},
      StopGracePeriod: 10 * second,
      Secrets: [cert!, key!],
      Mounts: [{ Type: 'volume', Target: '/data', VolumeOptions: { DriverConfig: {} } }],
    };
    const RestartPolicy = { Condition: 'any', Delay: 5 * second, MaxAttempts: 0, Window: 0 };
    running(3, undefined, { TaskTemplate: { ContainerSpec: bare } });
    const before = world.running('web').map((task) => task.ID);
    const isLeft = () =>
      assert.deepEqual(
        world.running('web').map((task) => task.ID),
        before,
      );
    world.update('web', (spec) => {
      spec.TaskTemplate = {
        ContainerSpec: full,
        Resources: { Limits: {} },
        Placement: {},
        LogDriver: {},
        RestartPolicy,
      };
    });
    world.settle();
    isLeft();
    world.update('web', (spec) => {
      spec.TaskTemplate = { ContainerSpec: bare };
    });
    world.settle();
    isLeft();
    for (const change of [{ Labels: { a: '' } }, { Configs: [{ ConfigID, Runtime: {} }] }, { Init: false }]) {
      const ids = world.running('web').map((task) => task.ID);
      world.update('web', (spec) => {
        spec.TaskTemplate = { ContainerSpec: { ...bare, ...change } };
      });
      world.settle();
      assert.ok(!world.running('web').some(({ ID }) => ids.includes(ID)), JSON.stringify(change));
    }
  });

  it('relocates only the tasks whose nodes violate new constraints', () => {
    world.setNode('node1', { Labels: { zone: 'a' } });
    world.setNode('node2', { Labels: { zone: 'a' } });
    running(3);
    const before = world.running('web');
    world.update('web', (spec) => {
      spec.TaskTemplate!.Placement = { Constraints: ['node.labels.zone==a'] };
    });
    world.settle();
    const after = world.running('web');
    assert.deepEqual([...world.countByNode(after).keys()].sort(), ['node1', 'node2']);
    const ids = after.map((task) => task.ID);
    for (const task of before) assert.equal(ids.includes(task.ID), task.NodeID !== 'node3');
  });

  it('replaces no running task when only placement preferences change', () => {
    running(3);
    const before = world.running('web').map((task) => task.ID);
    world.update('web', (spec) => {
      const Preferences = [{ Spread: { SpreadDescriptor: 'node.labels.zone' } }];
      spec.TaskTemplate!.Placement = { Preferences, MaxReplicas: 2 };
    });
    world.settle();
    assert.deepEqual(
      world.running('web').map((task) => task.ID),
      before,
    );
    assert.equal(status(), null);
    world.scale('web', 9);
    world.settle();
    assert.equal(world.running('web').length, 6, 'what comes now keeps to the limit');
  });

  it('places pending tasks by the new constraints', () => {
    world.setNode('node1', { Labels: { zone: 'a' } });
    const within = (zone: string) => ({ Placement: { Constraints: [`node.labels.zone==${zone}`] } });
    running(2, undefined, { TaskTemplate: within('b') });
    assert.equal(world.running('web').length, 0);
    world.update('web', (spec) => Object.assign(spec.TaskTemplate!, within('a')));
    world.settle();
    assert.deepEqual([...world.countByNode(world.running('web'))], [['node1', 2]]);
  });

  it('replaces a task on its own node when no other has room', () => {
    const EndpointSpec = { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 80, PublishMode: 'host' }] };
    const Resources = { Reservations: { NanoCPUs: 3e9 } };
    running(3, { Parallelism: 0 }, { EndpointSpec, TaskTemplate: { Resources } });
    assert.equal(world.countByNode(world.running('web')).size, 3);
    world.setImage('web', 'web:2');
    world.settle();
    assert.equal(world.countByNode(world.running('web')).size, 3);
    assert.deepEqual(world.images(world.running('web')), Array(3).fill('web:2'));
  });

  describe('whose image cannot be pulled', () => {
    const updateWith = (FailureAction: string, Order: string, Condition = 'any') => {
      running(3, { FailureAction, Order, Parallelism: 1 }, { TaskTemplate: { RestartPolicy: { Condition } } });
      world.taskOutcome = (task) => (isNew(task) ? 'rejected' : 'running');
      world.setImage('web', 'web:2');
      for (let step = 0; step < 40; step++) {
        const { wakeAt } = world.reconcile();
        if (!world.plan() && !world.runWorkers() && wakeAt !== undefined) world.now = wakeAt;
        assert.equal(world.running('web').length, 3, 'everything goes on as it was');
      }
      assert.deepEqual(world.images(world.running('web')), Array(3).fill('web:1'));
    };
    for (const Order of ['stop-first', 'start-first']) {
      it(`pauses without stopping a running task, ${Order}`, () => {
        updateWith('pause', Order);
        assert.equal(status()?.State, 'paused');
        assert.ok(fresh().length <= 1, 'one slot was tried');
        world.taskOutcome = () => 'running'; // it has come, and its own restart brings it
        world.advanceClock(60_000);
        world.settle();
        assert.equal(wantedOf('web:2').length, 1);
        assert.equal(world.running('web').length, 3);
      });

      it(`pauses again when it is resumed after every slot has tried the image, ${Order}`, () => {
        updateWith('pause', Order);
        for (let resumed = 0; resumed < 5; resumed++) {
          const UpdateStatus = updateInProgress(new Date(world.now).toISOString());
          world.commit([{ Action: 'update', Service: { ...world.service('web'), UpdateStatus } }]);
          for (let second = 0; second < 40 && status()?.State === 'updating'; second++) {
            world.advanceClock(1000);
            world.settleNow();
          }
          assert.equal(status()?.State, 'paused');
        }
      });

      it(`is rolled back with the failure action rollback, ${Order}`, () => {
        updateWith('rollback', Order);
        assert.equal(status()?.State, 'rollback_completed');
        assert.equal(world.desiredUp('web').length, 3);
      });

      it(`completes with the failure action continue and no restarts, ${Order}`, () => {
        updateWith('continue', Order, 'none');
        assert.equal(status()?.State, 'completed');
        assert.equal(world.tasks('web').length, 6, 'each slot was tried once');
      });
    }
  });

  describe('with start-first', () => {
    const hostPort = { Ports: [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 80, PublishMode: 'host' }] };
    const startFirst = { Parallelism: 1, Order: 'start-first' };
    const noPort = 'no suitable node (host-mode port already in use on 3 nodes)';
    const gpu = (Value: string) => ({ NamedResourceSpec: { Kind: 'gpu', Value } });
    const oneGPU = { GenericResources: [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 1 } }] };

    const reasons: [what: string, why: RegExp, spec: ServiceSpecInit][] = [
      ['a host port is taken', /host-mode port already in use on 3 nodes/, { EndpointSpec: hostPort }],
      ['nodes may have no more replicas', /max replicas per node/, { TaskTemplate: { Placement: { MaxReplicas: 1 } } }],
      [
        'nothing is left of what it reserves',
        /insufficient resources on 3 nodes/,
        { TaskTemplate: { Resources: { Reservations: { NanoCPUs: 3e9 } } } },
      ],
      [
        'the only GPU is in use',
        /insufficient resources on 3 nodes/,
        { TaskTemplate: { Resources: { Reservations: oneGPU } } },
      ],
    ];
    for (const [what, why, spec] of reasons) {
      it(`falls back to stop-first with a reason where ${what} on every node, and completes`, () => {
        for (const id of ['node1', 'node2', 'node3']) {
          world.setResources(id, { NanoCPUs: 4e9, GenericResources: [gpu(id)] });
        }
        running(3, startFirst, spec);
        world.setImage('web', 'web:2');
        world.planAll();
        const [born] = fresh();
        assert.deepEqual([born?.DesiredState, old().length], ['ready', 3], 'its image is pulled first all the same');
        assert.match(born?.Status?.Message ?? '', why);
        world.runWorkers();
        world.planAll();
        assert.equal(status()?.State, 'updating');
        assert.match(status()?.Message ?? '', /^update in progress; start-first is not possible, .*no suitable node/);
        for (let step = 0; step < 30; step++) {
          world.plan();
          assert.ok(world.running('web').length >= 2, 'one after the other');
          world.runWorkers();
        }
        world.settle();
        assert.equal(status()?.State, 'completed');
        assert.match(status()?.Message ?? '', /^update completed; start-first is not possible/);
        assert.match(status()?.Message ?? '', why);
        assert.deepEqual(world.images(world.running('web')), Array(3).fill('web:2'));
      });
    }

    it('falls back to stop-first on the only eligible node, and on each node of a global service', () => {
      const Placement = { Constraints: ['node.hostname==node2'] };
      for (const more of [{ TaskTemplate: { Placement } }, { Mode: { Global: {} } }]) {
        world.create('other', 1, { ...more, EndpointSpec: hostPort, UpdateConfig: startFirst });
        world.settle();
        world.setImage('other', 'web:2');
        world.settle();
        assert.match(
          world.service('other').UpdateStatus?.Message ?? '',
          /^update completed; .*port already in use on 1/,
        );
        world.removeService('other');
        world.settle();
      }
    });

    it('keeps the order while a node has room or is about to have it', () => {
      running(2, startFirst, { EndpointSpec: hostPort });
      world.setImage('web', 'web:2');
      for (let step = 0; step < 30; step++) {
        world.plan();
        assert.equal(world.running('web').length >= 2, true);
        if (step % 3 === 2) world.runWorkers();
      }
      world.settle();
      assert.equal(status()?.Message, 'update completed');
    });

    it('waits a minute for a node that is down, and no longer', () => {
      running(2, startFirst, { EndpointSpec: hostPort });
      const [free] = ['node1', 'node2', 'node3'].filter((id) => !world.countByNode(world.running('web')).has(id));
      world.setNodeState(free!, 'down');
      world.setImage('web', 'web:2');
      world.settleNow();
      assert.equal(old().length, 2);
      assert.equal(fresh()[0]?.NodeID, '');
      assert.equal(world.reconcile().wakeAt, world.now + 60_000);
      const later = world.now + 60_000;
      world.advanceClock(30_000);
      world.settleNow();
      assert.equal(fresh()[0]?.NodeID, '');
      world.now = later;
      world.settleNow();
      assert.match(status()?.Message ?? '', /start-first is not possible/);
      world.settle();
      assert.equal(world.running('web').length, 2);
      world.setNodeState(free!, 'ready');
      world.setImage('web', 'web:3');
      world.settle();
      assert.equal(status()?.Message, 'update completed');
    });

    it('runs no successor beside a task that leaves it no room, even if the update order changes', () => {
      running(3, { Parallelism: 1 }, { TaskTemplate: { Resources: { Reservations: { NanoCPUs: 3e9 } } } });
      world.setImage('web', 'web:2');
      world.planAll();
      world.update('web', (spec) => {
        spec.UpdateConfig = startFirst;
      });
      for (let step = 0; step < 30; step++) {
        world.plan();
        world.runWorkers();
        const up = world.tasks('web').filter(({ Status }) => Status?.State === 'running');
        assert.equal(Math.max(...world.countByNode(up).values()), 1);
      }
      world.settle();
      assert.deepEqual(world.images(world.running('web')), Array(3).fill('web:2'));
    });

    it('leaves a drained node even if no other has room', () => {
      running(3, startFirst, { EndpointSpec: hostPort });
      world.setNode('node1', { Availability: 'drain' });
      world.settle();
      assert.deepEqual([...world.countByNode(world.running('web')).keys()].sort(), ['node2', 'node3']);
      const [waiting] = world.desiredUp('web').filter(({ NodeID }) => NodeID === '');
      assert.match(waiting?.Status?.Err ?? '', /^no suitable node/);
      assert.notEqual(waiting?.Status?.Err, noPort);
    });
  });

  for (const Order of ['stop-first', 'start-first']) {
    it(`stops no task for addresses that this would not release, ${Order}`, () => {
      for (const [ID, Subnet, Gateway] of [
        ['roomy', '10.0.1.0/24', '10.0.1.1'],
        ['full', '10.0.2.0/29', '10.0.2.1'],
      ] as const) {
        world.commit([
          { Action: 'create', Network: { ID, Spec: { Name: ID }, IPAMOptions: { Configs: [{ Subnet, Gateway }] } } },
        ]);
      }
      const on = (...IDs: string[]) => IDs.map((Target) => ({ Target }));
      const EndpointSpec = { Mode: 'dnsrr' };
      world.create('other', 5, { EndpointSpec, TaskTemplate: { Networks: on('full') } });
      running(2, { Parallelism: 1, Order }, { EndpointSpec, TaskTemplate: { Networks: on('roomy') } });
      world.update('web', (spec) => {
        spec.TaskTemplate!.Networks = on('roomy', 'full');
      });
      world.settle();
      assert.equal(world.running('web').length, 2);
      const [waiting] = world.desiredUp('web').filter(({ NodeID }) => NodeID === '');
      assert.match(waiting?.Status?.Err ?? '', /^no available IPv4 addresses .*: full/);
      world.setImage('other', 'web:2');
      world.settle();
      assert.deepEqual(world.images(world.running('other')), Array(5).fill('web:2'), 'here it does set them free');
      world.scale('other', 3);
      world.settle();
      assert.deepEqual(
        world.running('web').map(({ NetworksAttachments }) => NetworksAttachments.length),
        [2, 2],
      );
    });

    it(`retries a slot whose new task was lost before it ran, even without restarts, ${Order}`, () => {
      const losses: ((nodeID: string) => void)[] = [
        (nodeID) => world.setNodeState(nodeID, 'down'),
        (nodeID) => world.setNode(nodeID, { Availability: 'drain' }),
        (nodeID) => world.removeNode(nodeID),
      ];
      for (const lose of losses) {
        world = new ReconcileHarness();
        world.addNode('first');
        running(2, { Parallelism: 1, Order }, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
        world.addNode('second');
        world.setImage('web', 'web:2');
        world.planAll();
        const [born] = fresh();
        assert.equal(born!.NodeID, 'second');
        world.report(born!, 'preparing');
        lose('second');
        world.settle();
        assert.deepEqual(world.images(world.running('web')), ['web:2', 'web:2']);
        assert.equal(status()?.State, 'completed');
      }
    });
  }

  it('continues under a new leader from any step', () => {
    running(5, { Parallelism: 2, Delay: 3 * second, Order: 'start-first' });
    world.setImage('web', 'web:2');
    for (let step = 0; step < 60; step++) {
      // Every plan is made by a reconcile that has seen nothing before.
      const { transactions, wakeAt } = world.reconcile();
      for (const transaction of transactions) world.apply(transaction);
      assert.ok(world.running('web').length >= 5);
      assert.ok(world.desiredUp('web').length <= 7);
      if (!world.runWorkers() && transactions.length === 0 && wakeAt !== undefined) world.now = wakeAt;
    }
    assert.equal(status()?.State, 'completed');
  });

  it('completes at once for a service without replicas', () => {
    running(0);
    world.setImage('web', 'web:2');
    world.settle();
    assert.equal(status(), null);
    world.scale('web', 2);
    world.settle();
    assert.deepEqual(world.images(world.running('web')), ['web:2', 'web:2']);
  });

  it('replaces tasks that have completed as well', () => {
    running(2, undefined, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
    for (const task of world.running('web')) world.report(task, 'complete');
    world.settle();
    assert.equal(world.desiredUp('web').length, 0);
    world.setImage('web', 'web:2');
    world.settle();
    assert.deepEqual(world.images(world.running('web')), ['web:2', 'web:2']);
  });

  it('keeps a running task until the update reaches its slot when its successor is lost, with either order', () => {
    running(3, { Parallelism: 0, Order: 'start-first' });
    world.setImage('web', 'web:2');
    world.planAll();
    assert.equal(fresh().length, 3, 'all are to start beside the old');
    const gone = fresh().map((task) => task.ID);
    world.update('web', (spec) => {
      spec.TaskTemplate!.ContainerSpec!.Image = 'web:3';
      spec.UpdateConfig = { Parallelism: 1, Order: 'stop-first' };
    });
    for (const id of gone) world.report(world.store.get('Task', id)!, 'failed');
    world.planAll();
    assert.equal(world.running('web').length, 3);
    assert.deepEqual(
      wantedOf('web:3').map(({ DesiredState }) => DesiredState),
      ['ready'],
      'one slot at a time',
    );
    world.settle();
    assert.deepEqual(world.images(world.running('web')), Array(3).fill('web:3'));
  });

  it('stays completed when the retry of a tolerated failure loses its node', () => {
    running(1, { Parallelism: 1, Order: 'start-first', FailureAction: 'continue' });
    world.setImage('web', 'web:2');
    world.planAll();
    world.report(fresh()[0]!, 'failed');
    world.planAll();
    const completed = status();
    assert.equal(completed?.State, 'completed');
    world.setNodeState(fresh()[0]!.NodeID, 'down');
    world.advanceClock(1_000);
    world.settle();
    assert.deepEqual([world.images(world.running('web')), status()], [['web:2'], completed]);
  });

  it('stops the old task first when the order changes to stop-first in the middle', () => {
    running(1, { Parallelism: 1, Order: 'start-first', FailureAction: 'continue' });
    world.setImage('web', 'web:2');
    world.planAll();
    world.report(fresh()[0]!, 'failed');
    world.planAll();
    const [restarted] = fresh();
    assert.equal(restarted?.DesiredState, 'ready');
    world.report(restarted!, 'ready');
    world.update('web', (spec) => {
      spec.UpdateConfig = { Parallelism: 1, Order: 'stop-first' };
    });
    world.advanceClock(3600_000);
    world.planAll();
    const [before] = world.tasks('web').filter((task) => !isNew(task));
    assert.equal(before?.DesiredState, 'shutdown');
    assert.equal(fresh()[0]!.DesiredState, 'ready', 'that one has not stopped yet');
    world.report(before!, 'shutdown');
    world.planAll();
    assert.equal(fresh()[0]!.DesiredState, 'running');
  });

  it('keeps a running task whose successor is outdated itself', () => {
    running(3, { Parallelism: 0, Order: 'start-first', FailureAction: 'continue' });
    world.setImage('web', 'web:2');
    world.planAll();
    for (const task of fresh()) world.report(task, 'failed');
    world.planAll();
    assert.deepEqual(
      fresh().map(({ DesiredState }) => DesiredState),
      ['ready', 'ready', 'ready'],
    );
    world.update('web', (spec) => {
      spec.TaskTemplate!.ContainerSpec!.Image = 'web:3';
      spec.UpdateConfig = { Parallelism: 1, Order: 'stop-first' };
    });
    world.advanceClock(3600_000);
    world.planAll();
    assert.equal(world.running('web').length, 3);
    assert.equal(wantedOf('web:3').length, 1, 'one slot at a time');
    world.settle();
    assert.deepEqual(world.images(world.running('web')), Array(3).fill('web:3'));
  });

  it('counts tasks of an earlier update that are still starting with the same spec as in progress', () => {
    running(5, { Parallelism: 2, FailureAction: 'continue' });
    const to = (image: string, Parallelism: number) => {
      world.update('web', (spec) => {
        spec.TaskTemplate!.ContainerSpec!.Image = image;
        spec.UpdateConfig = { Parallelism };
      });
      world.planAll();
    };
    to('web:2', 2);
    for (const state of ['ready', 'shutdown'] as const) {
      for (const task of fresh()) {
        world.report(state === 'ready' ? task : world.store.get('Task', task.ReplacesTaskID)!, state);
      }
      world.planAll();
    }
    assert.equal(old().length, 3);
    to('web:3', 1);
    to('web:2', 2);
    assert.equal(old().length, 3, 'two slots at a time');
    world.settle();
    assert.deepEqual(world.images(world.running('web')), Array(5).fill('web:2'));
  });

  it('runs at most two tasks of a slot at once, however fast updates follow each other', () => {
    running(1, { Parallelism: 1, Order: 'start-first' });
    world.setImage('web', 'web:2');
    world.planAll();
    const [second] = fresh();
    world.report(second!, 'running');
    world.planAll();
    const [first] = world.tasks('web').filter((task) => !isNew(task));
    assert.equal(first?.DesiredState, 'shutdown');
    world.setImage('web', 'web:3');
    world.planAll();
    const third = () => world.desiredUp('web').find((task) => task.Spec?.ContainerSpec?.Image === 'web:3');
    assert.equal(third()?.DesiredState, 'ready', 'the first has not stopped');
    world.report(first!, 'shutdown');
    world.planAll();
    assert.equal(third()?.DesiredState, 'running');
    assert.equal(world.store.get('Task', second!.ID)?.DesiredState, 'running');
  });

  it('continues when a node reports a task as running that it should only have prepared', () => {
    running(1);
    world.setImage('web', 'web:2');
    world.planAll();
    world.report(world.store.get('Task', fresh()[0]!.ReplacesTaskID)!, 'failed');
    world.report(fresh()[0]!, 'running');
    world.setImage('web', 'web:3');
    world.settle();
    assert.deepEqual(world.images(world.running('web')), ['web:3']);
  });
});
