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

  it('assumes a change if the engine hangs', async () => assert.equal(await checkTaking(600_000), false));
});
