import assert from 'node:assert/strict';
import { ShoalError } from '../../../../src/model/errors.js';
import type { ContainerSpecInit, TaskState } from '../../../../src/model/types.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

const byEngine = ['shutdown', 'task: interrupted: the engine or the machine of its node was stopped'];

describe('what is done to a task from outside', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
    await startAgent();
  });
  afterEach(() => node.stop());

  async function startAgent(): Promise<void> {
    node.start();
    node.assignAll();
    await clock.advance(1_000);
  }
  async function assign(DesiredState: TaskState = 'running', spec: ContainerSpecInit = {}): Promise<string> {
    const id = node.assign(assignedTask(node.tasks.size + 1, node.id, spec, { DesiredState }));
    await clock.advance(1_000);
    return id;
  }
  const containerOf = (id: string) => node.status(id).ContainerStatus?.ContainerID ?? '';
  async function endOf(id: string): Promise<string[]> {
    await clock.advance(10_000);
    return [node.state(id), node.status(id).Err];
  }

  it('an engine that shuts down interrupts it, whatever its exit code', async () => {
    const [polite, stubborn] = [await assign(), await assign('complete', { Command: ['sleep', '1000'] })];
    engine.shutDown();
    assert.deepEqual([await endOf(polite), await endOf(stubborn)], [byEngine, byEngine]);
  });

  it('so does one that shuts down after the daemon, as before a reboot', async () => {
    const id = await assign();
    await node.stop();
    engine.shutDown();
    engine.restart();
    await startAgent();
    assert.deepEqual(await endOf(id), byEngine);
  });

  it('a health check that fails while the engine stops it does not count', async () => {
    const id = await assign('running', { Command: ['sleep', '1000'], Healthcheck: { Test: ['CMD', 'check'] } });
    engine.setHealth(containerOf(id), 'healthy');
    await clock.advance(1_000);
    const stopping = engine.stop(containerOf(id), 10_000).catch(() => {});
    await clock.advance(1_000);
    engine.setHealth(containerOf(id), 'unhealthy');
    await clock.advance(1_000);
    engine.shutDown();
    await stopping;
    assert.deepEqual(await endOf(id), byEngine);
  });

  it('`docker stop` fails it, although its program exits with 0', async () => {
    const id = await assign();
    await engine.stop(containerOf(id), 1_000);
    assert.deepEqual(await endOf(id), ['failed', 'task: its container was stopped by another process']);
  });

  it('`docker restart` fails it, and its container does not run on beside its successor', async () => {
    const id = await assign();
    const findEnd = engine.endOf.bind(engine);
    engine.endOf = async (container) => {
      const end = await findEnd(container);
      await engine.start(container); // while the answer is under way
      return end;
    };
    await engine.stop(containerOf(id), 1_000);
    assert.equal((await endOf(id))[0], 'failed');
    assert.equal(engine.containers.get(containerOf(id))?.phase, 'exited');
  });

  it('a prune before its end was seen does not change that end', async () => {
    const [done, failed] = [await assign(), await assign()];
    await node.stop();
    engine.exit(containerOf(done), 0);
    engine.exit(containerOf(failed), 3);
    engine.prune();
    await startAgent();
    assert.deepEqual(await endOf(done), ['complete', '']);
    assert.deepEqual(await endOf(failed), ['failed', 'task: non-zero exit (3)']);
  });

  it('an end that nobody remembers is an interruption', async () => {
    const id = await assign();
    await node.stop();
    engine.exit(containerOf(id), 0);
    engine.prune();
    engine.crash();
    engine.restart();
    await startAgent();
    assert.deepEqual(await endOf(id), ['shutdown', 'task: interrupted: its container was removed by another process']);
  });

  it('a prune whose event comes too late does not keep it from starting', async () => {
    const id = await assign('ready');
    engine.losesEvents = true;
    engine.prune();
    node.setDesiredState(id, 'running');
    assert.deepEqual(await endOf(id), ['running', '']);
  });

  it('a container that can no longer start after its wait is created again, once', async () => {
    const refusal = new ShoalError('invalid-argument', 'bind source path does not exist');
    const [id, hopeless] = [await assign('ready'), await assign('ready')];
    const first = containerOf(id);
    engine.failNext('start', refusal);
    node.setDesiredState(id, 'running');
    assert.deepEqual(await endOf(id), ['running', '']);
    assert.ok(!engine.containers.has(first));
    for (let time = 0; time < 2; time++) engine.failNext('start', refusal);
    node.setDesiredState(hopeless, 'running');
    assert.deepEqual(await endOf(hopeless), ['failed', `starting container failed: ${refusal.message}`]);
  });

  it('a network that goes between two calls is set up again, but not without end', async () => {
    const gone = new ShoalError('not-found', 'network 0123 not found');
    engine.failNext('create', gone);
    engine.failNext('start', gone);
    assert.deepEqual(await endOf(await assign()), ['running', '']);
    for (let time = 0; time < 4; time++) engine.failNext('create', gone);
    assert.deepEqual(await endOf(await assign()), ['rejected', gone.message]);
  });
});
