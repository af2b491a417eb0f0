import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { isFinal } from '../../../../src/model/task/task-states.js';
import type { ServiceModeInit } from '../../../../src/model/types.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { scaled } from '../../../helpers/seeds.js';

const nodeIDs = ['n1', 'n2', 'n3', 'n4'];

interface Change {
  constraint: string;
  image: number;
  /** Reserved; no node has 64. */
  cpus: number;
  /** Replicas on a node at most; 0: any number. */
  most: number;
  Order: string;
  Parallelism: number;
  FailureAction: string;
}

const change: fc.Arbitrary<Change> = fc.record({
  constraint: fc.constantFrom('', 'node.labels.zone==a', 'node.labels.zone!=b'),
  image: fc.nat(2),
  cpus: fc.constantFrom(0, 1, 64),
  most: fc.nat(3),
  Order: fc.constantFrom('start-first', 'stop-first'),
  Parallelism: fc.nat(2),
  FailureAction: fc.constantFrom('pause', 'continue', 'rollback'),
});
const step = fc.oneof(
  { weight: 3, arbitrary: fc.record({ change }) },
  { weight: 1, arbitrary: fc.constant('rollback' as const) },
  { weight: 5, arbitrary: fc.constant('plan' as const) },
  { weight: 5, arbitrary: fc.constant('work' as const) },
  { weight: 2, arbitrary: fc.record({ pass_ms: fc.constantFrom(1, 1000, 6000, 90_000) }) },
  { weight: 2, arbitrary: fc.record({ fail: fc.nat(20) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      node: fc.constantFrom(...nodeIDs),
      becomes: fc.constantFrom('down', 'ready', 'drain', 'pause', 'active', 'a', 'b'),
    }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function changeTo(world: ReconcileHarness, { constraint, image, cpus, most, ...UpdateConfig }: Change): void {
  world.update('web', (spec) => {
    spec.UpdateConfig = UpdateConfig;
    spec.TaskTemplate!.ContainerSpec!.Image = `web:${image}`;
    spec.TaskTemplate!.Resources = { Reservations: { NanoCPUs: cpus * 1e9 } };
    const MaxReplicas = spec.Mode?.Global ? 0 : most;
    spec.TaskTemplate!.Placement = { MaxReplicas, Constraints: constraint === '' ? [] : [constraint] };
  });
}

function happen(world: ReconcileHarness, one: Step): void {
  if (one === 'plan') world.plan();
  else if (one === 'work') world.runWorkers();
  else if (one === 'rollback') {
    if (world.service('web').PreviousSpec !== null) world.rollBack('web');
  } else if ('change' in one) changeTo(world, one.change);
  else if ('pass_ms' in one) world.advanceClock(one.pass_ms);
  else if ('fail' in one) {
    const alive = world.tasks().filter((task) => task.NodeID !== '' && !isFinal(task.Status?.State ?? ''));
    const task = alive[one.fail % Math.max(1, alive.length)];
    if (task !== undefined) world.report(task, 'failed');
  } else if (one.becomes === 'down' || one.becomes === 'ready') world.setNodeState(one.node, one.becomes);
  else if (one.becomes === 'a' || one.becomes === 'b') world.setNode(one.node, { Labels: { zone: one.becomes } });
  else world.setNode(one.node, { Availability: one.becomes });
}

/** The world after all that, whole again, with a last change that can be; settled. */
function settled(Mode: ServiceModeInit, steps: readonly Step[], last: Change, seed: number): ReconcileHarness {
  const world = new ReconcileHarness(seed);
  for (const id of nodeIDs) world.addNode(id);
  world.create('web', 0, { Mode, TaskTemplate: { RestartPolicy: { Delay: 1e9 } } });
  for (const one of steps) happen(world, one);
  for (const id of nodeIDs) {
    world.setNodeState(id, 'ready');
    world.setNode(id, { Availability: 'active', Labels: id < 'n3' ? { zone: 'a' } : {} });
  }
  changeTo(world, { ...last, cpus: last.cpus % 64 });
  world.settle();
  assert.deepEqual(world.reconcile().transactions, []);
  return world;
}

describe('a service that is changed constantly, with random failures', () => {
  const steps = fc.array(step, { maxLength: 50 });
  const nodesFor = ({ constraint }: Change) => (constraint === 'node.labels.zone==a' ? ['n1', 'n2'] : nodeIDs);

  it('ends with one task of its last spec on every eligible node when it is global', async () => {
    await fc.assert(
      fc.property(steps, change, fc.nat(), (all, last, seed) => {
        const world = settled({ Global: {} }, all, last, seed);
        const running = world.running('web');
        assert.deepEqual(running.map(({ NodeID }) => NodeID).sort(), nodesFor(last));
        assert.deepEqual([...new Set(world.images(running))], [`web:${last.image}`]);
        assert.equal(world.desiredUp('web').length, running.length);
      }),
      { numRuns: scaled(150) },
    );
  });

  it('ends with all replicas of its last spec, or as many as have room', async () => {
    const waitsBeside: [Step[], Change, number] = [
      // once failed: successors that a change before had begun with kept the room that those of the last one needed
      [
        'plan',
        'work',
        {
          change: {
            constraint: '',
            image: 0,
            cpus: 1,
            most: 2,
            Order: 'start-first',
            Parallelism: 0,
            FailureAction: 'pause',
          },
        },
        'plan',
      ],
      { constraint: '', image: 0, cpus: 0, most: 2, Order: 'start-first', Parallelism: 1, FailureAction: 'pause' },
      0,
    ];
    await fc.assert(
      fc.property(steps, change, fc.nat(), (all, last, seed) => {
        const world = settled({ Replicated: { Replicas: 5 } }, all, last, seed);
        const running = world.running('web');
        const room = last.most === 0 ? 5 : last.most * nodesFor(last).length;
        assert.ok(running.length >= Math.min(5, room), `${running.length} run`);
        if (room < 5) return;
        assert.deepEqual(world.images(running), Array(5).fill(`web:${last.image}`));
        assert.equal(world.desiredUp('web').length, 5);
      }),
      { numRuns: scaled(150), examples: [waitsBeside] },
    );
  });
});
