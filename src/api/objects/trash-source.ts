import type { OperationInit, TrashEntry } from '../../model/types.js';
import type { View } from '../../store/view.js';
import type { Api, RequestContext } from '../http/request-context.js';

export interface TrashPlan {
  operations: OperationInit[];
  warnings: string[];
}

/**
 * One feature's part of the trash. Each `view` is the caller's, and plans are proposed with the caller's rights. The feature's own controller expires
 * its entries, at the time that src/model/trash.ts gives.
 */
export interface TrashSource {
  list(view: View): TrashEntry[];
  /** Its entries that were removed with `entry` of another source, and come back with it. */
  companionsOf?(view: View, entry: TrashEntry): TrashEntry[];
  /**
   * In `view`, `get`, `byName` and `list` show what earlier sources restore in the same transaction. Throws, with what to do about it, if an entry
   * cannot be restored.
   */
  planRestore(
    api: Api,
    context: RequestContext,
    view: View,
    entries: readonly TrashEntry[],
  ): TrashPlan | Promise<TrashPlan>;
  /** `kept`: entries that cannot be deleted now; a warning says why. */
  planPurge(view: View, entries: readonly TrashEntry[]): TrashPlan & { kept?: readonly TrashEntry[] };
}
