import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { ReconcileQueue } from '../../../../../src/manager/controllers/services/reconcile-queue.js';
import { reconcile } from '../../../../../src/manager/reconcile/reconcile.js';
import type { GenericResourceInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';
import { scaled } from '../../../../helpers/seeds.js';

/** A new one that follows what changes. */
function queueFor(world: ReconcileHarness): ReconcileQueue {
  const queue = new ReconcileQueue();
  world.store.watch(({ changes }) => {
    for (const change of changes) queue.recordChange(change, world.store);
  });
  return queue;
}

/** Plans and applies what is due until nothing is any more. Returns how many plans that took. */
function planUntilNothingIsDue(queue: ReconcileQueue, world: ReconcileHarness): number {
  for (let plans = 0; ; plans++) {
    const due = queue.take(world.now);
    if (due === undefined) return plans;
    assert.ok(plans < 1000, 'plans without end');
    const plan = reconcile(
      world.store,
      world.now,
      world.random,
      due === 'all' ? undefined : due,
      queue.nodesWithinCapacity,
    );
    queue.recordPlan(due, plan);
    for (const transaction of plan.transactions) world.apply(transaction);
  }
}

/** Named or counted. */
function gpus(number: number): GenericResourceInit[] {
  const named = Array.from({ length: number }, (_, at) => ({ NamedResourceSpec: { Kind: 'gpu', Value: `${at}` } }));
  return number % 2 === 0 ? named.slice(1) : [{ DiscreteResourceSpec: { Kind: 'gpu', Value: number } }];
}

describe('the queue of services to plan', () => {
  const act = fc.record({
    kind: fc.constantFrom(
      'create',
      'scale',
      'image',
      'remove',
      'fail',
      'down',
      'up',
      'drain',
      'active',
      'label',
      'resize',
      'work',
      'pass',
    ),
    at: fc.nat(6),
    number: fc.integer({ min: 0, max: 5 }),
  });

  it('plans waiting tasks again for a named volume, and not for each anonymous one', () => {
    const world = new ReconcileHarness();
    world.addNodes(1);
    const queue = queueFor(world);
    world.create('web', 1, { TaskTemplate: { Placement: { Constraints: ['node.id==other'] } } });
    planUntilNothingIsDue(queue, world);
    const plansAfter = (Name: string, Anonymous: { TaskID: string } | null) => {
      world.commit([{ Action: 'create', Volume: { ID: Name, NodeID: 'node1', Description: { Name, Anonymous } } }]);
      return planUntilNothingIsDue(queue, world);
    };
    assert.deepEqual([plansAfter('a', { TaskID: 'task' }), plansAfter('b', null)], [0, 1]);
  });

  it('leaves out services whose tasks only report that they start', () => {
    const world = new ReconcileHarness();
    world.addNodes(3);
    const queue = queueFor(world);
    world.create('web', 500);
    const plan = () => planUntilNothingIsDue(queue, world);
    assert.equal(plan(), 2, 'one that plans, and one that finds nothing more to do');
    for (const state of ['accepted', 'preparing', 'ready', 'starting', 'running'] as const) {
      for (const task of world.tasks()) world.report(task, state);
      assert.equal(plan(), 0, state);
    }
    world.report(world.tasks()[7]!, 'failed');
    assert.ok(plan() > 0);
    assert.equal(world.desiredUp('web').length, 500);
  });

  it('leaves out services whose tasks move off a lost node, except in an update and with start-first', () => {
    const world = new ReconcileHarness();
    world.addNodes(4);
    const queue = queueFor(world);
    const UpdateConfig = { Parallelism: 1, Order: 'start-first' };
    world.create('web', 40, { UpdateConfig });
    const plan = () => planUntilNothingIsDue(queue, world);
    const startAll = () => {
      for (const task of world.tasks()) if (task.Status?.State === 'assigned') world.report(task, 'running');
    };
    plan();
    startAll();
    plan();
    world.setNodeState('node4', 'down');
    assert.ok(plan() > 0);
    startAll();
    assert.equal(plan(), 0, 'nothing follows from it that they run');
    world.setNode('node3', { Availability: 'drain' });
    plan();
    startAll();
    assert.ok(plan() > 0, 'those on the drained node waited for them');
    world.setImage('web', 'web:2');
    plan();
    startAll();
    assert.ok(plan() > 0, 'the update goes on');
  });

  it('has every service for which a plan of all services would change something', async () => {
    await fc.assert(
      fc.property(fc.array(act, { minLength: 5, maxLength: 60 }), (acts) => {
        const world = new ReconcileHarness();
        world.addNodes(3);
        const queue = queueFor(world);
        for (const { kind, at, number } of acts) {
          const name = `s${at}`;
          const id = `node${(at % 3) + 1}`;
          const exists = world.service(name) !== undefined;
          const GenericResources = at === 3 ? [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 1 } }] : [];
          const room = { Resources: { Reservations: { NanoCPUs: number * 4e8, GenericResources } } };
          const Placement = { Constraints: at % 3 === 0 ? ['node.labels.zone==a'] : [] };
          const wide = [{ Global: {} }, { GlobalJob: {} }][at - 5];
          const Mode = wide ?? { Replicated: { Replicas: number } };
          const UpdateConfig = { Parallelism: at % 3, Order: at % 2 === 0 ? 'start-first' : 'stop-first' };
          const awaited = [undefined, undefined, 's0:healthy', 's2:started', 's5:completed'][at];
          const Labels: Record<string, string> = awaited === undefined ? {} : { 'shoal.depends-on': awaited };
          if (kind === 'create' && !exists) {
            world.create(name, 0, { Labels, Mode, TaskTemplate: { ...room, Placement }, UpdateConfig });
          }
          if (kind === 'scale' && exists && at < 5) world.scale(name, number);
          if (kind === 'image' && exists) world.setImage(name, `web:${number}`);
          if (kind === 'remove' && exists) world.removeService(name);
          if (kind === 'fail' && world.tasks()[number]?.NodeID) world.report(world.tasks()[number]!, 'failed');
          if (kind === 'down') world.setNodeState(id, 'down');
          if (kind === 'up') world.setNodeState(id, 'ready');
          if (kind === 'drain' || kind === 'active') world.setNode(id, { Availability: kind });
          if (kind === 'label') world.setNode(id, { Labels: { zone: number > 2 ? 'a' : 'b' } });
          if (kind === 'resize') world.setResources(id, { NanoCPUs: number * 1e9, GenericResources: gpus(number) });
          if (kind === 'work') world.runWorkers();
          if (kind === 'pass') world.advanceClock(number * 2000);
          // What the queue leads to must be all that there is to do.
          planUntilNothingIsDue(queue, world);
          const rest = world.reconcile();
          // Counts in the reason why a task waits may be out of date: to keep them so would cost an entry with every change.
          const missed = rest.transactions[0]?.Operations?.filter(
            (operation) => operation.Action !== 'check' && operation.Task?.Status?.State !== 'pending',
          );
          assert.deepEqual(missed ?? [], []);
          assert.equal(queue.nextWakeAt(), rest.wakeAt);
        }
      }),
      {
        numRuns: scaled(300),
        examples: [
          // A global service's reasons out of date: the plan that would mend them checks the service too.
          [
            [4, 3, 0, 0, 4, 0].map((number, at) => ({
              kind: 'create' as const,
              at: at < 1 ? 1 : at === 4 ? 5 : 0,
              number,
            })),
          ],
          // A stand-in starts to run while the task of a node that is back waits to be adopted.
          [
            [
              { kind: 'create', at: 1, number: 1 },
              ...(['work', 'down', 'up', 'work'] as const).map((kind) => ({ kind, at: 0, number: 0 })),
            ],
          ],
        ],
      },
    );
  });
});
