import { ShoalError } from '../../model/errors.js';
import type { TrashEntry } from '../../model/types.js';
import { shortTime } from '../../model/wording.js';

/** All that have the ID or the name, or else the one whose ID begins so. */
function entriesCalled(entries: readonly TrashEntry[], reference: string): TrashEntry[] {
  const exact = entries.filter(({ ID, Name }) => ID === reference || Name === reference);
  if (exact.length > 0) return exact;
  const begun = entries.filter(({ ID }) => ID.startsWith(reference));
  return begun.length === 1 ? begun : [];
}

const entriesContaining = (entries: readonly TrashEntry[], name: string): TrashEntry[] =>
  entries.filter(({ Contents }) => Contents.includes(name));

const absenceOf = (reference: string): ShoalError =>
  new ShoalError('not-found', `${reference} is not in the trash. To list what is: "shoal trash ls"`);

/** `entries`: the newest first. A name means what was last removed under it, also as a part of an entry. */
export function entryToRestore(entries: readonly TrashEntry[], reference: string): TrashEntry {
  const called = entriesCalled(entries, reference);
  const containing = entriesContaining(entries, reference);
  requireOneKind(called, reference, ({ Kind, Node }) => `${Kind} ${Node}`);
  const newest = entries.find((one) => called.includes(one) || containing.includes(one));
  if (newest === undefined) throw absenceOf(reference);
  return newest;
}

/** A name means everything of one kind that was removed under it, but never a whole entry for a part. */
export function entriesToPurge(entries: readonly TrashEntry[], reference: string): TrashEntry[] {
  const called = entriesCalled(entries, reference);
  requireOneKind(called, reference, ({ Kind }) => Kind);
  if (called.length > 0) return called;
  const [whole] = entriesContaining(entries, reference);
  if (whole === undefined) throw absenceOf(reference);
  throw new ShoalError(
    'failed-precondition',
    `${reference} is a part of the ${whole.Kind} ${whole.Name}. To delete all of that: "shoal trash empty ${whole.ID}"`,
  );
}

function requireOneKind(called: readonly TrashEntry[], name: string, kindOf: (entry: TrashEntry) => string): void {
  const newest = Array.from(Map.groupBy(called, kindOf).values(), ([first]) => first!);
  if (newest.length <= 1) return;
  const lines = newest.map(
    ({ ID, Kind, Node, RemovedAt }) => `\n  ${ID}: ${Kind}${Node && ` on ${Node}`}, removed ${shortTime(RemovedAt)}`,
  );
  throw new ShoalError('invalid-argument', `several entries are named ${name}: give one of these IDs${lines.join('')}`);
}
