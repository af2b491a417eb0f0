import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { ReplicatedJobInit, RestartPolicyInit } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';
import { scaled } from '../../../../helpers/seeds.js';

describe('a job', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(3);
    world.taskOutcome = () => 'complete';
  });

  function job(
    Mode: { ReplicatedJob: ReplicatedJobInit } | { GlobalJob: object },
    RestartPolicy: RestartPolicyInit = {},
  ): void {
    const policy = { Condition: 'on-failure', Delay: 1e9, ...RestartPolicy };
    const service = world.create('job', 0, { Mode, TaskTemplate: { RestartPolicy: policy } });
    world.commit([{ Action: 'update', Service: { ...service, JobStatus: { JobIteration: { Index: 0 } } } }]);
  }
  const replicated = (MaxConcurrent: number, TotalCompletions: number, policy?: RestartPolicyInit) =>
    job({ ReplicatedJob: { MaxConcurrent, TotalCompletions } }, policy);
  const completed = () => world.tasks('job').filter((task) => task.Status?.State === 'complete');
  const underWay = () => world.desiredUp('job');

  /** As the API does it: every update is another run. */
  function runAgain(): void {
    const before = world.service('job').JobStatus!.JobIteration!.Index;
    world.update('job', (spec) => {
      spec.TaskTemplate!.ForceUpdate = before + 1;
    });
    const JobStatus = { JobIteration: { Index: before + 1 } };
    world.commit([{ Action: 'update', Service: { ...world.service('job'), JobStatus } }]);
  }

  it('runs up to its maximum of concurrent tasks, until the requested number has completed', () => {
    replicated(2, 5);
    world.planAll();
    assert.equal(underWay().length, 2);
    assert.ok(underWay().every((task) => task.DesiredState === 'complete' && task.JobIteration?.Index === 0));
    while (world.runWorkers() || world.plan()) assert.ok(underWay().length <= 2);
    assert.equal(completed().length, 5);
    assert.deepEqual(
      completed().map((task) => task.Slot),
      [0, 1, 2, 3, 4], // as in Docker, whose client follows them by these numbers
    );
    world.settle();
    assert.equal(world.tasks('job').length, 5);
  });

  it('restarts failed tasks in their slot after the restart delay', () => {
    replicated(3, 3);
    world.planAll();
    const [first] = underWay();
    world.report(first!, 'failed');
    world.planAll();
    const again = underWay().find((task) => task.Slot === first!.Slot)!;
    assert.equal(again.DesiredState, 'ready');
    world.advanceClock(1000);
    world.planAll();
    assert.equal(world.store.get('Task', again.ID)?.DesiredState, 'complete');
    world.settle();
    assert.equal(completed().length, 3);
  });

  it('stops restarting as its restart policy says', () => {
    world.taskOutcome = (task) => (task.Slot === 1 ? 'failed' : 'complete');
    replicated(1, 3, { MaxAttempts: 2 });
    world.settle();
    assert.equal(completed().length, 2);
    assert.equal(world.tasks('job').filter((task) => task.Status?.State === 'failed').length, 3);
    world.advanceClock(3_600_000);
    assert.deepEqual(world.reconcile().transactions, []);
  });

  it('never runs again what has completed, even if its node is lost', () => {
    replicated(3, 3);
    world.settle();
    world.setNodeState('node1', 'down');
    world.setNode('node2', { Availability: 'drain' });
    world.settle();
    assert.equal(world.tasks('job').length, 3);
  });

  it('replaces tasks on other nodes when their node is down', () => {
    world.taskOutcome = () => 'running';
    replicated(3, 3);
    world.settleNow();
    world.setNodeState('node1', 'down');
    world.settleNow();
    assert.equal(world.running('job').length, 3);
    assert.equal(world.countByNode(world.running('job')).get('node1'), undefined);
  });

  it('runs nothing again that completes while another is prepared to take its place', () => {
    world.taskOutcome = () => 'running';
    replicated(1, 1);
    world.settleNow();
    const [first] = world.running('job');
    world.setNode(first!.NodeID, { Availability: 'drain' });
    world.plan();
    world.runWorkers();
    assert.equal(underWay().length, 2);
    world.report(first!, 'complete');
    world.settle();
    assert.deepEqual(
      world.tasks('job').map(({ ID, Status }) => [ID, Status?.State]),
      [[first!.ID, 'complete']],
    );
  });

  it('starts over when it is updated, and removes the tasks of the previous iteration', () => {
    replicated(2, 4);
    world.settle();
    const before = world.tasks('job').map((task) => task.ID);
    runAgain();
    world.settle();
    assert.equal(completed().length, 4);
    assert.ok(world.tasks('job').every((task) => !before.includes(task.ID) && task.JobIteration?.Index === 1));
    assert.equal(world.service('job').UpdateStatus, null);
  });

  it('of the global kind completes once on every node, on those that come later too', () => {
    job({ GlobalJob: {} });
    world.settle();
    assert.deepEqual([...world.countByNode(completed()).keys()].sort(), ['node1', 'node2', 'node3']);
    world.addNode('node4');
    world.settle();
    assert.equal(completed().length, 4);
    assert.equal(world.tasks('job').length, 4);
    runAgain();
    world.settle();
    assert.equal(completed().length, 4);
  });

  it('completes exactly as often as requested, with random failures', async () => {
    const step = fc.record({
      kind: fc.constantFrom('plan', 'work', 'run', 'complete', 'fail', 'down', 'up', 'pass', 'drain', 'active'),
      at: fc.nat(9),
    });
    await fc.assert(
      fc.property(
        fc.array(step, { maxLength: 60 }),
        fc.integer({ min: 1, max: 4 }),
        fc.nat(8),
        (steps, most, total) => {
          world = new ReconcileHarness();
          world.addNodes(3);
          world.taskOutcome = () => 'complete';
          replicated(most, total);
          for (const { kind, at } of steps) {
            const id = `node${(at % 3) + 1}`;
            const task = underWay()[at % Math.max(1, underWay().length)];
            if (kind === 'plan') world.plan();
            if (kind === 'work') world.runWorkers();
            if (kind === 'run') {
              world.taskOutcome = () => 'running';
              world.runWorkers();
              world.taskOutcome = () => 'complete';
            }
            if (kind === 'complete' && task?.Status?.State === 'running') world.report(task, 'complete');
            if (kind === 'fail' && task !== undefined && task.NodeID !== '') world.report(task, 'failed');
            if (kind === 'down') world.setNodeState(id, 'down');
            if (kind === 'up') world.setNodeState(id, 'ready');
            if (kind === 'drain' || kind === 'active') world.setNode(id, { Availability: kind });
            if (kind === 'pass') world.advanceClock(at * 500);
            assert.ok(underWay().filter(({ DesiredState }) => DesiredState === 'complete').length <= most);
          }
          for (const id of ['node1', 'node2', 'node3']) {
            world.setNodeState(id, 'ready');
            world.setNode(id, { Availability: 'active' });
          }
          world.settle(); // a task that was kept on a silent node counts as running again
          for (let running = world.running('job'); running.length > 0; running = world.running('job')) {
            for (const task of running) world.report(task, 'complete');
            world.settle();
          }
          assert.equal(completed().length, total);
          assert.equal(underWay().length, 0);
        },
      ),
      {
        numRuns: scaled(150),
        // once failed: three runs of one slot made within one millisecond, taken for each other's elders
        examples: [
          [
            [
              { kind: 'plan', at: 0 },
              { kind: 'drain', at: 0 },
              { kind: 'plan', at: 0 },
              { kind: 'fail', at: 0 },
            ],
            1,
            1,
          ],
          // once failed: all nodes go down while the task runs
          [
            [
              { kind: 'plan', at: 0 },
              { kind: 'run', at: 0 },
              ...[0, 1, 2].map((at) => ({ kind: 'down' as const, at })),
              { kind: 'plan', at: 0 },
            ],
            1,
            1,
          ],
        ],
      },
    );
  });
});
