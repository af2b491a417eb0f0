import type { TrashSource } from '../../../api/objects/trash-source.js';
import type { TrashEntry, TrashedObject } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { removeTrashed, trashGroupsOf } from './groups.js';
import { planObjectRestore } from './restore.js';

/** Removed stacks, services, secrets, configs, networks, git sources and receivers. */
export const objectTrash: TrashSource = {
  list: (view) => trashGroupsOf(view).map(({ entry }) => entry),
  planRestore: (api, context, view, [entry]) =>
    planObjectRestore(api, context, view, { entry: entry!, objects: objectsIn(view, [entry!]) }),
  planPurge: (view, entries) => ({ operations: objectsIn(view, entries).map(removeTrashed), warnings: [] }),
};

function objectsIn(view: View, entries: readonly TrashEntry[]): TrashedObject[] {
  const ids = new Set(entries.map(({ ID }) => ID));
  return trashGroupsOf(view).flatMap(({ entry, objects }) => (ids.has(entry.ID) ? objects : []));
}
