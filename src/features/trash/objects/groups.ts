import { trashExpiryOf } from '../../../model/trash.js';
import type { OperationInit, TrashEntry, TrashedObject } from '../../../model/types.js';
import type { ObjectTypes } from '../../../store/kinds.js';
import { type TrashedKind, trashedKinds } from '../../../store/trashed-objects.js';
import type { View } from '../../../store/view.js';

// Clients remove a stack object by object, and tell nobody that they do. So the trash stores single objects, and a removed stack is a group of them:
// its last service, the services that went just before, and whatever it still had then.

/** Between the removals of two services of one stack. Long enough for somebody who removes them by hand. */
const pause_ms_max = 5 * 60_000;

/** The objects of one entry of the trash, in the order of their removal. */
export interface TrashGroup {
  entry: TrashEntry;
  objects: readonly TrashedObject[];
}

export const trashedKindOf = (trashed: TrashedObject): TrashedKind => trashedKinds.find((kind) => trashed[kind])!;

export const originalOf = (trashed: TrashedObject): ObjectTypes[TrashedKind] => trashed[trashedKindOf(trashed)]!;

export function trashedNameOf(trashed: TrashedObject): string {
  const original = originalOf(trashed);
  return 'Spec' in original ? original.Spec!.Name : original.ID;
}

/** The oldest first. */
export function trashGroupsOf(view: View): TrashGroup[] {
  const byStack = Map.groupBy(view.list('TrashedObject'), ({ Stack }) => Stack);
  const lastIndexOf = ({ objects }: TrashGroup) => objects.at(-1)!.Version!.Index;
  return [...byStack.values()].flatMap(groupsOfStack).sort((a, b) => lastIndexOf(a) - lastIndexOf(b));
}

function groupsOfStack(all: readonly TrashedObject[]): TrashGroup[] {
  const removals: { last: TrashedObject; objects: TrashedObject[] }[] = [];
  for (const [at, trashed] of all.entries()) {
    if (!trashed.IsStackEmpty) continue;
    const latest = removals.at(-1);
    const isLeftOver = latest && !trashed.Service && originalOf(trashed).CreatedAt <= latest.last.CreatedAt;
    if (isLeftOver) latest.objects.push(trashed);
    else if (trashed.Service || trashed.Deployment) removals.push({ last: trashed, objects: removedWith(all, at) });
  }
  const grouped = new Set(removals.flatMap(({ objects }) => objects));
  return [
    ...removals.map(({ last, objects }) => groupOf(last, 'stack', last.Stack, objects)),
    ...all
      .filter((one) => !grouped.has(one))
      .map((one) => groupOf(one, one.GitSource ? 'git' : trashedKindOf(one).toLowerCase(), trashedNameOf(one), [one])),
  ];
}

/** The object at `end` and the services before it, back to a pause, or to the stack's last change. */
function removedWith(all: readonly TrashedObject[], end: number): TrashedObject[] {
  const objects = [all[end]!];
  const changedAt = ({ Service }: TrashedObject) => Service?.LastChange?.At ?? Service?.CreatedAt ?? '';
  for (let at = end - 1; at >= 0; at--) {
    const one = all[at]!;
    const pause_ms = Date.parse(objects[0]!.CreatedAt) - Date.parse(one.CreatedAt);
    if (one.IsStackEmpty || one.IsPruned || pause_ms > pause_ms_max) break;
    if (objects.some((later) => changedAt(later) > one.CreatedAt)) break;
    if (one.Service) objects.unshift(one);
  }
  return objects;
}

function groupOf(named: TrashedObject, Kind: string, Name: string, objects: TrashedObject[]): TrashGroup {
  const entry = {
    ID: named.ID,
    Name,
    Kind,
    Stack: named.Stack,
    Node: '',
    SizeBytes: objects.reduce((sum, { SizeBytes }) => sum + SizeBytes, 0),
    RemovedAt: named.CreatedAt,
    ExpiresAt: trashExpiryOf(objects.at(-1)!.CreatedAt),
    Contents: Kind === 'stack' ? objects.filter(({ Deployment }) => !Deployment).map(trashedNameOf) : [],
  };
  return { entry, objects };
}

export function removeTrashed({ ID, Version }: TrashedObject): OperationInit {
  return { Action: 'remove', Kind: 'TrashedObject', ID, ExpectedVersion: Version!.Index };
}
