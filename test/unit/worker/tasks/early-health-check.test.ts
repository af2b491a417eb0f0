import assert from 'node:assert/strict';
import { ShoalError } from '../../../../src/model/errors.js';
import { healthCheckOf } from '../../../../src/worker/engine/container-health.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('the early health check of a successor', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  let id: string;
  let checks: number;
  afterEach(() => node.stop());

  /** `command` decides the engine's own checks, and `exitCode` the early ones. */
  function start(command: string, exitCode: () => number, ChecksHealthEarly = true): void {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    checks = 0;
    engine.run = async () => {
      checks += 1;
      return { exitCode: exitCode(), output: '' };
    };
    node = new WorkerNode(engine, clock);
    node.start();
    node.assignAll();
    id = node.assign(assignedTask(1, node.id, { Healthcheck: { Test: ['CMD', command] } }, { ChecksHealthEarly }));
  }

  async function stateAfter(time_s: number) {
    await clock.advance(time_s * 1000);
    return node.state(id);
  }

  it('lets the task run as soon as it passes, and then ends', async () => {
    start('true', () => (checks < 5 ? 1 : 0));
    assert.deepEqual(
      [await stateAfter(4), await stateAfter(2), await stateAfter(100), checks],
      ['starting', 'running', 'running', 5],
    );
  });

  for (const [exitCode, state] of ['running', 'starting'].entries()) {
    it(`leaves it to the engine when the task is unhealthy, after exit code ${exitCode}`, async () => {
      start('false', () => exitCode);
      assert.deepEqual([await stateAfter(89), await stateAfter(3)], [state, 'failed']);
      const before = checks;
      await clock.advance(100_000);
      assert.equal(checks, before);
    });
  }

  it('is not repeated after a timeout', async () => {
    start('true', () => {
      throw new ShoalError('unavailable', 'timed out');
    });
    assert.deepEqual([await stateAfter(29), await stateAfter(2), checks], ['starting', 'running', 1]);
  });

  it('does not run unless the manager asks for it', async () => {
    start('true', () => 0, false);
    assert.deepEqual([await stateAfter(29), checks], ['starting', 0]);
  });
});

describe('the command of a health check', () => {
  it("runs in the image's shell, if it needs one", () => {
    const commandOf = (Test: string[], Shell?: string[]) => healthCheckOf({ Healthcheck: { Test }, Shell })?.command;
    assert.deepEqual(commandOf(['CMD', 'a', 'b'], ['bash', '-c']), ['a', 'b']);
    assert.deepEqual(commandOf(['CMD-SHELL', 'a b'], ['bash', '-c']), ['bash', '-c', 'a b']);
    assert.deepEqual(commandOf(['CMD-SHELL', 'a b']), ['/bin/sh', '-c', 'a b']);
    assert.equal(commandOf(['NONE']), undefined);
  });
});
