import { changeChecks } from '../../features/change-checks.js';
import type { OperationInit } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { Caller } from '../access/caller.js';

/** Throws if a feature refuses the change. `view`: the caller's. Authorize the change first: a refusal may describe the objects that it names. */
export function checkChange(
  { kind, name }: Caller,
  view: View,
  operations: readonly OperationInit[],
  now_ms: number,
): void {
  for (const check of changeChecks) check(view, operations, now_ms, kind === 'token' ? name : '');
}
