import assert from 'node:assert/strict';
import type { Node, Reason, Service, Task } from '../../../../src/model/types.js';
import type { Change, Commit } from '../../../../src/store/view.js';

/** A status that says why something waits, has failed or is paused. */
type Told = readonly [sentence: string, reasons: readonly Reason[]];

/** Whatever begins to wait, fails or is paused says why as data. */
export function checkReasons({ index, changes }: Commit): void {
  for (const { kind, id, before, after } of changes) {
    const known = new Set(toldBy(kind, before).map(([sentence]) => sentence));
    for (const [sentence, reasons] of toldBy(kind, after))
      assert.ok(
        reasons.length > 0 || known.has(sentence),
        `entry ${index}: ${kind} ${id} has no reason for: ${sentence}`,
      );
  }
}

function toldBy(kind: Change['kind'], object: unknown): Told[] {
  if (object === undefined) return [];
  if (kind === 'Task') {
    const { Status } = object as Task;
    return Status?.Err ? [[Status.Err, Status.Reasons]] : [];
  }
  if (kind === 'Node') return inStates([(object as Node).Status], 'down');
  if (kind !== 'Service') return [];
  const { UpdateStatus, CanaryStatus, ScaleStatus, ScheduleStatus } = object as Service;
  return [
    ...inStates([UpdateStatus], 'paused', 'rollback_paused'),
    ...inStates([CanaryStatus], 'passed', 'failed'),
    ...inStates([ScaleStatus], 'idle', 'at-maximum', 'unmeasured'),
    ...inStates(ScheduleStatus?.Runs ?? [], 'failed', 'skipped', 'missed'),
  ];
}

function inStates(
  statuses: readonly ({ State: string; Message: string; Reasons: Reason[] } | null)[],
  ...states: string[]
): Told[] {
  return statuses.flatMap((one) =>
    one && states.includes(one.State) ? [[`${one.State}: ${one.Message}`, one.Reasons] as const] : [],
  );
}
