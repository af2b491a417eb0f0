import assert from 'node:assert/strict';
import type { Plan } from '../../../src/manager/reconcile/plan/plan.js';
import { isDesiredUp, isFinal } from '../../../src/model/task/task-states.js';
import type { View } from '../../../src/store/view.js';

/** `plan` has found nothing to do, so every task that lacks a node or may not start is waiting. */
export function assertWaitsHaveReasons(view: View, { holds }: Plan): void {
  for (const task of view.list('Task')) {
    const { ID, NodeID, DesiredState, Status } = task;
    if (!isDesiredUp(task) || isFinal(Status?.State) || holds.has(ID)) continue;
    const isExplained = NodeID === '' ? Status?.Reasons.length : DesiredState !== 'ready';
    assert.ok(isExplained, `task ${ID} (${Status?.State}, desired ${DesiredState}) waits without a reason`);
  }
}
