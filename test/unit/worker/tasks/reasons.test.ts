import assert from 'node:assert/strict';
import { ShoalError } from '../../../../src/model/errors.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import type { ContainerSpecInit } from '../../../../src/model/types.js';
import { explainFailedStart } from '../../../../src/worker/tasks/task-end.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('the reasons that a node reports', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
    node.start();
    node.assignAll();
    await clock.advance(1_000);
  });
  afterEach(() => node.stop());

  async function run(spec: ContainerSpecInit = {}, meanwhile = () => {}) {
    const id = node.assign(assignedTask(node.tasks.size + 1, node.id, spec));
    await clock.advance(1_000);
    meanwhile();
    await clock.advance(10_000);
    return [node.state(id), ...node.status(id).Reasons.flatMap(({ Code, Facts }) => [Code, Facts])];
  }

  it('are none for a task that runs', async () => {
    assert.deepEqual(await run(), ['running']);
  });

  it('name the image that it cannot get', async () => {
    assert.deepEqual(await run({ Image: 'nowhere:1' }), ['rejected', 'image-unavailable', { image: 'nowhere:1' }]);
  });

  it('say that it cannot guard a task that needs a lease, for which it creates no container', async () => {
    const task = assignedTask(1, node.id, {});
    const id = node.assign({ ...task, Spec: { ...task.Spec!, LeaseMilliseconds: 15_000 } });
    await clock.advance(1_000);
    const why = reason('lease-unguarded', { problem: 'it has no tmpfs for the watchdog' });
    assert.deepEqual([node.state(id), node.status(id).Reasons, engine.containers.size], ['rejected', [why], 0]);
  });

  it('name the port that is taken, however the engine says so', async () => {
    for (const text of [
      'Bind for 0.0.0.0:8080 failed: port is already allocated',
      'Error starting userland proxy: listen tcp6 [::]:8080: bind: address already in use',
      'failed to bind host port for 0.0.0.0:8080:172.17.0.2:80/tcp: address already in use',
      'failed to bind host port 0.0.0.0:8080/tcp: address already in use',
    ])
      assert.deepEqual(explainFailedStart(new Error(text)).reasons, [reason('port-in-use', { port: '8080' })], text);
    engine.failNext('start', new ShoalError('internal', 'Bind for 0.0.0.0:81 failed: port is already allocated'));
    assert.deepEqual(await run(), ['failed', 'port-in-use', { port: '81' }]);
  });

  it('tell an interruption from a refusal in the same words', async () => {
    engine.failNext('create', new ShoalError('internal', 'task: interrupted: its container was removed'));
    assert.deepEqual(await run(), ['rejected', 'create-failed', {}]);
    assert.deepEqual(await run({}, () => engine.shutDown()), ['shutdown', 'interrupted', { cause: 'engine' }]);
  });
});
