import assert from 'node:assert/strict';
import { createLogger } from 'winston';
import { DataCheck } from '../../../../src/features/releases/data-check/node.js';
import type { Task } from '../../../../src/model/types.js';
import type { NodeContext } from '../../../../src/worker/tasks/node-feature.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

describe("a node's check of a failed release's data", () => {
  async function checkTaking(duration_ms: number) {
    const clock = new ManualClock();
    const node = { clock, log: createLogger({ silent: true }), engine: { list: async () => [{ phase: 'running' }] } };
    const unchanged = new Promise<boolean>((resolve) => clock.after(duration_ms, () => resolve(true)));
    const check = new DataCheck(node as unknown as NodeContext, () => unchanged);
    const task = { ID: 'web', ChecksData: true, DataCheckAt: '2027-01-01T00:00:00Z' } as Task;
    check.recordStart(task);
    const result = check.isDataUnchanged(task, true);
    await clock.advance(duration_ms);
    return result;
  }

  it('waits for a busy engine to import the helper image', async () => assert.equal(await checkTaking(45_000), true));

  it('assumes a change if the engine hangs', async () => assert.equal(await checkTaking(600_000), false));
});
