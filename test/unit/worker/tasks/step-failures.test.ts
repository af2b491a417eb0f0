import assert from 'node:assert/strict';
import { type ErrorCode, ShoalError } from '../../../../src/model/errors.js';
import { factsOf, reasonCodeOf } from '../../../../src/model/reasons/reasons.js';
import { optionLabel } from '../../../../src/model/service/container-options/container-options.js';
import type { ContainerSpecInit, TaskInit } from '../../../../src/model/types.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('a step of a task that keeps failing', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    engine.registry = new Set(['remote']);
    node = new WorkerNode(engine, clock);
    await restart();
  });
  afterEach(() => node.stop());

  async function restart(): Promise<void> {
    await node.stop();
    node.start();
    node.assignAll();
    await clock.advance(10_000);
  }

  /** Returns the function that ends the fault. */
  function fail(call: keyof SimulatedEngine, code: ErrorCode) {
    Object.assign(engine, { [call]: () => Promise.reject(new ShoalError(code, 'broken')) });
    return () => {
      delete engine[call];
      return clock.advance(40_000);
    };
  }

  async function run(spec: ContainerSpecInit = {}, init: TaskInit = {}): Promise<string> {
    const id = node.assign(assignedTask(1, node.id, spec, init));
    await clock.advance(10_000);
    return id;
  }

  const shown = (id: string) => [node.state(id), node.status(id).Err];
  const limitations = () =>
    node.limitations
      .list()
      .map(({ Code, Reason }) => `${Code} ${Reason}`)
      .join();

  const OptionLabels = { [optionLabel('post_start')]: '[{"command":["true"]}]' };
  for (const [call, step, spec] of [
    ['pull', 'create', { Image: 'remote' }],
    ['create', 'create', {}],
    ['start', 'start', {}],
    ['inspect', 'inspect', {}],
    ['run', 'post-start', { OptionLabels }],
  ] as const)
    it(`shows the error of the engine's ${call} until that succeeds`, async () => {
      const fix = fail(call, 'unavailable');
      const id = await run(spec);
      assert.match(node.status(id).Err, /^cannot .*: broken$/);
      assert.deepEqual(factsOf(node.status(id), 'step-retried'), { step });
      const reports = node.history.get(id)!.length;
      await clock.advance(60_000);
      assert.equal(node.history.get(id)!.length, reports, 'the same error is reported once');
      await fix();
      assert.deepEqual(shown(id), ['running', '']);
    });

  it('is told from a slow post-start hook, which has a reason but no error', async () => {
    let finish = () => {};
    engine.run = () =>
      new Promise((resolve) => {
        finish = () => resolve({ exitCode: 0, output: '' });
      });
    const id = await run({ OptionLabels });
    const waiting = [...shown(id), factsOf(node.status(id), 'checks-awaited')];
    finish();
    assert.deepEqual(waiting, ['starting', '', { checks: 'post-start' }]);
    await clock.advance(10_000);
    assert.deepEqual([node.state(id), node.status(id).Reasons], ['running', []]);
  });

  it('is told from a health check, which alone is awaited once the post-start hook has run', async () => {
    const id = await run({ OptionLabels, Healthcheck: { Test: ['CMD', 'true'] } });
    assert.deepEqual(factsOf(node.status(id), 'checks-awaited'), { checks: 'health' });
  });

  it('shows a network that does not arrive', async () => {
    const id = await run({}, { NetworksAttachments: [{ Network: { ID: 'net' } }] });
    assert.match(node.status(id).Err, /^cannot create its container: network net has not been announced/);
  });

  it('shows a stop in the task, and a removal as a limitation of the node', async () => {
    const id = await run();
    const [fixStop, fixRemoval] = [fail('stop', 'internal'), fail('remove', 'internal')];
    node.setDesiredState(id, 'shutdown');
    await clock.advance(10_000);
    assert.deepEqual(shown(id), ['running', 'cannot stop its container: broken']);
    await fixStop();
    assert.deepEqual(shown(id), ['shutdown', '']);
    node.unassign(id);
    await clock.advance(10_000);
    assert.match(limitations(), /^container-cleanup web\.1\.\w+: cannot remove its container: broken$/);
    await restart();
    assert.match(limitations(), /^container-cleanup web\.1\.\w+: broken$/);
    await fixRemoval();
    assert.deepEqual([limitations(), engine.containers.size], ['', 0]);
  });

  it('fails a starting task whose container cannot be inspected, and removes that', async () => {
    fail('inspect', 'internal');
    const id = await run();
    await clock.advance(20_000);
    assert.deepEqual([node.state(id), reasonCodeOf(node.status(id))], ['failed', 'container-damaged']);
    node.unassign(id);
    await clock.advance(1_000);
    assert.equal(engine.containers.size, 0);
  });

  it('leaves a running task alone whose container cannot be inspected', async () => {
    const id = await run();
    const fix = fail('inspect', 'internal');
    await restart();
    assert.deepEqual(shown(id), ['running', 'cannot inspect its container: broken']);
    await fix();
    assert.deepEqual(shown(id), ['running', '']);
  });
});
