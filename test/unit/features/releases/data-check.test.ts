import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { DataCheck } from '../../../../src/features/releases/data-check/node.js';
import type { Task } from '../../../../src/model/types.js';
import { labelNames } from '../../../../src/worker/container/labels.js';
import type { NodeContext } from '../../../../src/worker/tasks/node-feature.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe("a node's check of a failed release's data", () => {
  /** `inspected`: the phase of a container whose task has ended. */
  async function checkTaking(duration_ms: number, inspected?: string) {
    const clock = new ManualClock();
    const labels = { [labelNames.taskID]: 'web' };
    const engine = { list: async () => [{ phase: 'running', labels }], inspect: async () => ({ phase: inspected }) };
    const node = { clock, log: createLogger({ silent: true }), engine };
    const unchanged = new Promise<boolean>((resolve) => clock.after(duration_ms, () => resolve(true)));
    const check = new DataCheck(node as unknown as NodeContext, () => unchanged);
    const task = { ID: 'web', ChecksData: true, DataCheckAt: '2027-01-01T00:00:00Z' } as Task;
    check.recordStart(task);
    const result = check.isDataUnchanged(task, inspected === undefined);
    await clock.advance(duration_ms);
    return result;
  }

  it('waits for a busy engine to import the helper image', async () => assert.equal(await checkTaking(45_000), true));

  it('checks a container that has exited, also while the engine still lists it as running', async () => {
    assert.deepEqual([await checkTaking(1_000, 'exited'), await checkTaking(1_000, 'running')], [true, false]);
  });

  it('compares with the files at the start, however long the task has run, until the check is withdrawn', async () => {
    const clock = new ManualClock();
    const labels = { [labelNames.taskID]: 'web' };
    const engine = { list: async () => [{ labels }], inspect: async () => ({ phase: 'exited' }) };
    const check = new DataCheck(
      { clock, engine } as unknown as NodeContext,
      async (_, since_ms, digest) => digest === `at ${since_ms}`,
      async (_, since_ms) => `at ${await since_ms}`,
    );
    const task = { ID: 'web', ChecksData: true, Status: { State: 'running' } } as Task;
    check.recordCreation(task);
    await clock.advance(10_000);
    check.recordStart(task);
    await clock.advance(240_000);
    assert.deepEqual(
      [await check.isDataUnchanged(task), await check.isDataUnchanged({ ...task, ChecksData: false })],
      [true, false],
    );
  });

  it("holds back only a task that waits for its predecessor, and only while the helper's image is imported", async () => {
    const clock = new ManualClock();
    const provide = () => new Promise<void>((resolve) => clock.after(20_000, resolve));
    const check = new DataCheck({ clock } as unknown as NodeContext, async () => true, undefined, provide);
    const admitted: string[] = [];
    for (const DesiredState of ['ready', 'running'])
      void check
        .admitsCreation({ ChecksData: true, DesiredState } as Task, new AbortController().signal)
        .then(() => admitted.push(DesiredState));
    await clock.advance(19_000);
    assert.deepEqual(admitted, ['running']);
    await clock.advance(2_000);
    assert.deepEqual(admitted, ['running', 'ready']);
  });

  it('assumes a change if the engine hangs', async () => assert.equal(await checkTaking(600_000), false));
});
