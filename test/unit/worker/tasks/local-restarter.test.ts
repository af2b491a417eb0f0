import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { ShoalError } from '../../../../src/model/errors.js';
import { describeLocalRestarts, isRestarting } from '../../../../src/model/task/local-restarts.js';
import { containerName } from '../../../../src/model/task/task-names.js';
import type { ContainerSpecInit, RestartPolicyInit, TaskInit } from '../../../../src/model/types.js';
import { localStatus } from '../../../../src/worker/local-status.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, taskID, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('a node without a manager', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  const id = taskID(1);
  const ports = { EndpointPorts: [{ TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }] };
  const healthCheck = { Healthcheck: { Test: ['CMD', 'sleep 1000'] } };
  const container = (of = id) => engine.containers.get(node.status(of).ContainerStatus!.ContainerID)!;
  const shown = () => localStatus(node.agent!, { since: '', reason: '' }, [], []);

  beforeEach(() => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
  });
  afterEach(() => node.stop());

  async function run(RestartPolicy: RestartPolicyInit = {}, init: TaskInit = {}, spec: ContainerSpecInit = {}) {
    node.start();
    node.assignAll();
    node.assign(assignedTask(1, node.id, spec, { ...init, Spec: { ...ports, RestartPolicy, ...init.Spec } }));
    await clock.advance(1_000);
    if (spec.Healthcheck) engine.setHealth(container().id, 'healthy');
    node.agent!.restarter.begin();
    await clock.advance(10_000);
  }

  /** Returns whether it runs again afterwards. */
  async function crash(exitCode = 1, wait_ms = 10_000) {
    engine.exit(container().id, exitCode);
    await clock.advance(wait_ms);
    return container().phase === 'running';
  }

  it('starts a crashed container again after the restart delay, and remembers why', async () => {
    await run({ Delay: 20e9 });
    assert.equal(await crash(3, 19_000), false);
    assert.deepEqual(node.agent!.liveTasks.current.Tasks, []);
    assert.equal(shown().Tasks[0]!.Details, 'non-zero exit (3); will be restarted');
    await clock.advance(2_000);
    assert.deepEqual([node.state(id), container().starts, node.status(id).Addresses.length], ['running', 2, 1]);
    assert.equal(
      describeLocalRestarts(node.tasks.get(id)!),
      'restarted 1 time without a manager; last cause: non-zero exit (3)',
    );
  });

  for (const [Condition, exitCode, restarts] of [
    ['any', 0, true],
    ['on-failure', 0, false],
    ['on-failure', 1, true],
    ['none', 1, false],
  ] as const) {
    it(`${restarts ? 'restarts' : 'leaves'} a task with the condition ${Condition} that exits with ${exitCode}`, async () => {
      await run({ Condition });
      assert.equal(await crash(exitCode), restarts);
    });
  }

  it("restarts a project's task without a condition after a failure or a stop of the engine, and not after an exit with 0", async () => {
    await run({}, { RestartCondition: 'on-failure' });
    engine.shutDown();
    await clock.advance(10_000);
    engine.restart();
    await clock.advance(10_000);
    assert.deepEqual([container().phase, await crash(), await crash(0)], ['running', true, false]);
  });

  it('counts the managers’ restarts against the limit of attempts, and not those after a stop of the engine', async () => {
    await run({ MaxAttempts: 2 }, { Restarts: [{ At: new Date(clock.now()).toISOString(), Count: 1 }] });
    engine.shutDown();
    await clock.advance(10_000);
    engine.restart();
    await clock.advance(10_000);
    assert.deepEqual([container().phase, await crash(), await crash()], ['running', true, false]);
    assert.match(shown().Tasks[0]!.Details, /not restarted: its restart policy/);
  });

  it('forgets attempts outside the window, and keeps the first exit and the latest four', async () => {
    await run({ MaxAttempts: 1, Window: 30e9 });
    for (let code = 1; code <= 7; code++) assert.ok(await crash(code, 40_000));
    const { Count, Exits } = node.status(id).LocalRestarts!;
    assert.deepEqual([Count, Exits.map(({ Err }) => /\d/.exec(Err)![0]).join('')], [7, '14567']);
    assert.deepEqual([await crash(), await crash(1, 100_000)], [true, false]);
  });

  it('restarts nothing in a cluster that has local restarts off, and says so', async () => {
    node.restartsLocally = false;
    await run();
    assert.equal(await crash(), false);
    assert.match(shown().Problems[0]!.Details, /--local-restarts off/);
  });

  it('creates no container with empty anonymous volumes in place of one that was pruned, and says so', async () => {
    engine.volumes.ofImages.set('web', ['/data']);
    await run();
    await crash(1, 1_000);
    engine.prune();
    await clock.advance(60_000);
    assert.equal(engine.containers.size, 0);
    assert.match(shown().Tasks[0]!.Details, /would lack its anonymous volumes/);
  });

  it('leaves a job, whatever its desired state', async () => {
    await run({}, { JobIteration: { Index: 1 } });
    assert.equal(await crash(), false);
  });

  it('leaves a task that a manager has stopped', async () => {
    await run();
    node.setDesiredState(id, 'shutdown');
    await clock.advance(60_000);
    assert.deepEqual([node.state(id), container().starts], ['shutdown', 1]);
  });

  it('leaves a task to a manager that returns during the restart delay', async () => {
    await run();
    await crash(1, 2_000);
    node.agent!.restarter.end();
    await clock.advance(60_000);
    assert.deepEqual([node.state(id), container().starts], ['failed', 1]);
  });

  it('stops a restarted task whose failure the managers turn out to have stored', async () => {
    await run();
    await crash(1, 1_000);
    const stored = node.tasks.get(id)!;
    await clock.advance(10_000);
    node.assign(stored);
    await clock.advance(60_000);
    assert.deepEqual([container().phase, container().starts], ['exited', 2]);
  });

  it('restarts an unhealthy container, which gets no traffic until it is healthy, also under the next daemon', async () => {
    await run({}, {}, healthCheck);
    engine.setHealth(container().id, 'unhealthy');
    await clock.advance(10_000);
    const state = () => [node.state(id), isRestarting(node.tasks.get(id)!), node.status(id).Addresses.length];
    assert.deepEqual(state(), ['running', true, 0]);
    await node.stop();
    node.start();
    node.assignAll();
    await clock.advance(1_000);
    assert.deepEqual(state(), ['running', true, 0]);
    engine.setHealth(container().id, 'healthy');
    await clock.advance(1_000);
    assert.deepEqual([...state(), node.status(id).LocalRestarts?.Count], ['running', false, 1, 1]);
  });

  it('keeps a container that fails to start, with its data, and tries it less and less often', async () => {
    await run({ Delay: 0 });
    const first = container();
    for (let count = 0; count < 6; count++)
      engine.failNext('start', new ShoalError('internal', 'network pruned not found'));
    assert.equal(await crash(1, 60_000), false);
    await clock.advance(60_000);
    assert.equal(first.phase, 'running');
  });

  it('restarts a task after the one whose namespaces it shares', async () => {
    await run();
    const other = node.assign(
      assignedTask(
        2,
        node.id,
        {},
        { Spec: { RestartPolicy: { Condition: 'none' } }, NamespaceContainer: containerName(node.tasks.get(id)!) },
      ),
    );
    await clock.advance(1_000);
    await crash();
    assert.deepEqual([container(other).phase, container(other).starts], ['running', 2]);
    const orphan = { ...node.agent!.tasks!.at(-1)!, NamespaceContainer: 'web.1.gone' };
    assert.match(node.agent!.restarter.obstacle(orphan)!, /whose namespaces it shares is not running/);
  });

  it('reports only once to peers beyond the first 256', async () => {
    await run();
    const calls = Array.from({ length: 257 }, () => new Duplex({ objectMode: true, read: () => {}, write: () => {} }));
    for (const call of calls) node.agent!.liveTasks.handlers().Watch(call as never);
    assert.deepEqual(
      calls.filter(({ writableEnded }) => writableEnded).map(({ writableLength }) => writableLength),
      [1],
    );
  });

  it('says that it knows no tasks if its daemon has never had a manager', async () => {
    node.start();
    await clock.advance(1_000);
    assert.ok(node.agent!.liveTasks.current.IsUnassigned);
    assert.match(shown().Problems[0]!.Details, /does not know its tasks/);
  });
});
