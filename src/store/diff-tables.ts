import { isDeepStrictEqual } from 'node:util';
import { yieldToEventLoop } from '../model/async/yield-to-event-loop.js';
import { objectKinds } from './kinds.js';
import type { ObjectTables } from './tables.js';
import type { Change } from './view.js';

const objectsPerTurn = 500;

/**
 * The changes that turn `tables` into `next`. Equal objects are shared by both afterwards, so that a restored store needs no second
 * copy. Neither may be written to meanwhile.
 */
export async function diffTables(tables: ObjectTables, next: ObjectTables): Promise<Change[]> {
  const changes: Change[] = [];
  let compared = 0;
  for (const kind of objectKinds) {
    for (const before of tables.list(kind)) {
      if (next.get(kind, before.ID) === undefined) changes.push({ kind, id: before.ID, before });
    }
    for (const after of next.list(kind)) {
      const before = tables.get(kind, after.ID);
      if (before !== undefined && isDeepStrictEqual(before, after)) next.put(kind, before);
      else changes.push({ kind, id: after.ID, ...(before && { before }), after });
      if (++compared % objectsPerTurn === 0) await yieldToEventLoop();
    }
  }
  return changes;
}
