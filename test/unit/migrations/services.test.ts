import assert from 'node:assert/strict';
import { awaitsApproval } from '../../../src/manager/access/required-rights.js';
import { Migration } from '../../../src/migrations/migration.js';
import { serviceSteps } from '../../../src/migrations/steps/services.js';
import { hasReason } from '../../../src/model/reasons/reasons.js';
import type { ServiceInit } from '../../../src/model/types.js';
import { ReconcileHarness } from '../../helpers/manager/reconcile-harness.js';

describe('the migration of services', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(1);
  });

  function plan(): Migration {
    const migration = new Migration(world.store, new Date(world.now).toISOString());
    for (const step of serviceSteps) step(migration);
    return migration;
  }

  /** Returns the notes. */
  function migrate(): string[] {
    world.planAll();
    const running = () => [...world.store.list('Task')].map(({ ID, DesiredState }) => [ID, DesiredState]);
    const before = running();
    const { operations, notes } = plan();
    if (operations.length > 0) world.commit(operations);
    assert.deepEqual(plan().operations, [], 'a second migration changes nothing');
    world.planAll();
    assert.deepEqual(running(), before);
    return notes;
  }

  function stored(name: string, fields: ServiceInit): void {
    world.create(name, 1);
    world.settle();
    world.commit([{ Action: 'update', Service: { ...world.service(name), ...fields } }]);
  }

  it('marks what tokens wrote before their rights were checked, and approves nothing', () => {
    world.commit([{ Action: 'create', AccessToken: { ID: 'root', Spec: { Name: 'root', Role: 'admin' } } }]);
    const cases: [string, ServiceInit, boolean | undefined][] = [
      ['of-stack-token', { HasLabelsOfStackToken: true }, false],
      ['of-removed-token', { LastChange: { Kind: 'token', Name: 'gone' } }, false],
      ['of-admin-token', { LastChange: { Kind: 'token', Name: 'root' } }, undefined],
      ['of-admin', {}, undefined],
      ['checked', { HasLabelsOfStackToken: true, IsAuthorized: true }, true],
    ];
    for (const [name, fields] of cases) stored(name, fields);
    migrate();
    for (const [name, , IsAuthorized] of cases) {
      const service = world.service(name);
      assert.deepEqual([service.IsAuthorized, awaitsApproval(service)], [IsAuthorized, IsAuthorized === false], name);
    }
  });

  it('leaves a mark that an admin ends through a manager of the previous release', () => {
    stored('web', { LastChange: { Kind: 'token', Name: 'ci' } });
    migrate();
    world.commit([{ Action: 'update', Service: { ...world.service('web'), LastChange: { Kind: 'local' } } }]);
    assert.equal(awaitsApproval(world.service('web')), false);
  });

  it('pads registry credentials', () => {
    stored('web', { RegistryAuth: 'eyJhIjoxfQ', PreviousRegistryAuth: 'eyJhIjoxMn0' });
    migrate();
    const { RegistryAuth, PreviousRegistryAuth } = world.service('web');
    assert.deepEqual([RegistryAuth, PreviousRegistryAuth], ['eyJhIjoxfQ==', 'eyJhIjoxMn0=']);
  });

  it('gives a reason to an update that a user has paused', () => {
    stored('web', { UpdateStatus: { State: 'paused', Message: 'update paused by a user' } });
    stored('db', { UpdateStatus: { State: 'paused', Message: 'update paused due to failure' } });
    migrate();
    assert.deepEqual(
      ['web', 'db'].map((name) => hasReason(world.service(name).UpdateStatus, 'by-user')),
      [true, false],
    );
  });

  it('gives a reason to a node that is silent', () => {
    const Status = { ...world.node('node1').Status, State: 'down' as const, Message: 'heartbeat failure' };
    world.commit([{ Action: 'observe', Node: { ID: 'node1', Status } }]);
    const before = world.node('node1');
    migrate();
    const after = world.node('node1');
    assert.ok(hasReason(after.Status, 'node-silent'));
    assert.deepEqual({ ...after, Status: { ...after.Status, Reasons: [] } }, before);
  });

  it('takes the number of restarts from the task history, for each slot', () => {
    world = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 20 } });
    world.addNodes(1);
    world.create('web', 2, { TaskTemplate: { RestartPolicy: { Delay: 0, MaxAttempts: 5 } } });
    world.settle();
    const crash = (slot: number, times: number): number => {
      for (let count = 0; count < times; count++) {
        const task = world.running('web').find(({ Slot }) => Slot === slot);
        if (task === undefined) return count;
        world.advanceClock(1_000);
        world.report(task, 'failed');
        world.settle();
      }
      return times;
    };
    crash(1, 3);
    crash(2, 1);
    world.commit(world.tasks('web').map((task) => ({ Action: 'update', Task: { ...task, Restarts: [] } })));
    migrate();
    assert.deepEqual([crash(1, 100), crash(2, 100)], [3, 5]);
  });

  for (const [onTimeout, Labels, isNoted] of [
    ['continue', {}, true],
    ['continue', { 'shoal.listen.timeout': '10m' }, false],
    ['continue', { 'shoal.listen': 'off' }, false],
    ['fail', {}, false],
  ] as const) {
    it(`${isNoted ? 'names' : 'does not name'} a slow service with ${onTimeout} and ${JSON.stringify(Labels)}`, () => {
      const cluster = world.store.cluster()!;
      const Spec = { ...cluster.Spec, Labels: { 'shoal.listen.on-timeout': onTimeout } };
      world.commit([{ Action: 'update', Cluster: { ...cluster, Spec } }]);
      world.create('web', 1, { Labels });
      world.settle();
      const task = world.running('web')[0]!;
      const Readiness = { ...task.Readiness, ExpectedPorts: [80] };
      world.commit([{ Action: 'update', Task: { ...task, Readiness } }]);
      world.report(task, 'running', { Listening: { Closed: [80], Awaited: [80] } });
      world.advanceClock(6 * 60_000);
      world.report(task, 'running', { Listening: { Ports: [80] } });
      assert.equal(
        migrate().some((note) => /web took 6.* --listen-timeout/.test(note)),
        isNoted,
      );
    });
  }
});
