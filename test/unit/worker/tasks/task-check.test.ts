import assert from 'node:assert/strict';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('the tasks of a node', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  let id: string;
  const seen = () => [node.state(id), node.agent!.hasUncheckedTasks ? 'unchecked' : 'checked'];

  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
    node.start();
    await clock.advance(1_000);
    assert.equal(node.agent!.hasUncheckedTasks, false, 'it has no containers');
    node.assignAll();
    id = node.assign(assignedTask(1, node.id, {}));
    await clock.advance(1_000);
    engine.latency_ms = (call) => (call === 'inspect' ? 20_000 : 0);
  });
  afterEach(() => Promise.all([node.stop(), clock.advance(60_000)]));

  it('are checked after a restart of the daemon as soon as it knows them, if they all run', async () => {
    await node.stop();
    node.start();
    await clock.advance(1_000);
    assert.deepEqual(seen(), ['running', 'unchecked']);
    node.assignAll();
    assert.deepEqual(seen(), ['running', 'checked']);
  });

  for (const what of ['machine', 'engine']) {
    it(`are checked after a restart of the ${what} when their ends are reported`, async () => {
      if (what === 'machine') await node.stop();
      engine.crash('killed');
      await clock.advance(1_000);
      engine.restart();
      if (what === 'machine') node.start();
      node.assignAll();
      await clock.advance(10_000);
      assert.deepEqual(seen(), ['running', 'unchecked']);
      const changes: string[][] = [];
      node.agent!.onEngineChange(() => changes.push(seen()));
      await clock.advance(60_000);
      assert.deepEqual(changes, [['shutdown', 'checked']]);
    });
  }
});
