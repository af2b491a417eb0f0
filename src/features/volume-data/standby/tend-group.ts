import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { lastStateOf, newestFirst, outdateStandby } from '../../../manager/volumes/standby.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { OperationInit, VolumeCopy, VolumeWork } from '../../../model/types.js';
import { isDirectoryName } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { discardUnneededCopy, isOnReadyNode } from '../changes/old-copies.js';
import { removeWork } from '../changes/progress.js';
import { misfitOf } from './copy-nodes.js';
import { orderLackingCopy } from './new-copies.js';
import type { KeptGroup, Planning } from './planning.js';
import { orderRound } from './rounds.js';
import { hasFailed, isComplete, updateCopy } from './standby-objects.js';

/** The next step for the copies of volumes that are current data on a node that is up. */
export function tendGroup(planning: Planning, group: KeptGroup): OperationInit[] {
  if (group.copies === 0) {
    // Nothing replaces these, so each follows its volumes as a standby until its node can remove it.
    const removable = group.standbys.filter((copy) => isOnReadyNode(planning.view, copy));
    return [...group.keeps.map(removeWork), ...removable.flatMap((copy) => discardUnneededCopy(planning.view, copy))];
  }
  const running = group.keeps.filter((work) => !hasFailed(work));
  const ended = running.flatMap((work) => endOf(planning, group, work) ?? []);
  if (ended.length > 0) return ended;

  const workOf = (copy: VolumeCopy) => running.find(({ CopyID }) => CopyID === copy.ID);
  const fed = newestFirst(group.standbys.filter(workOf));
  const fitting = fed.filter((copy) => !misfitOf(planning, group, planning.view.get('Node', copy.NodeID)!));
  const counted = fitting.slice(0, group.copies);
  const good = counted.filter(isComplete);
  // One on a node that is to lose it stays fresh until there are enough others.
  const spare = fed.filter((copy) => !counted.includes(copy) && (!isComplete(copy) || good.length === group.copies));
  if (spare.length > 0) return spare.map((copy) => removeWork(workOf(copy)!));

  const former = group.standbys.filter((copy) => !fed.includes(copy));
  return [
    ...running.flatMap((work) => orderRound(planning, group, work)),
    ...former.flatMap((copy) => retire(planning, copy, good, group.copies)),
    ...orderLackingCopy(planning, group, counted),
  ];
}

/** For work that cannot go on. Its copy stays as it is. */
function endOf({ view }: Planning, group: KeptGroup, work: VolumeWork): OperationInit | undefined {
  const copy = group.standbys.find(({ ID }) => ID === work.CopyID);
  const peer = view.get('Node', work.PeerNodeID);
  if (peer === undefined || copy?.NodeID !== peer.ID || !isDeepStrictEqual(volumeNamesOf(work), group.names))
    return removeWork(work);
  if (peer.Status?.State !== 'down') return undefined;
  const Status = { ...work.Status, State: 'failed' as const, Err: `${nodeNameByID(view, peer.ID)} is down` };
  return updateIfUnchanged('VolumeWork', { ...work, Status });
}

/** For a copy that nothing feeds any more. */
function retire(
  { view, now }: Planning,
  copy: VolumeCopy,
  good: readonly VolumeCopy[],
  wanted: number,
): OperationInit[] {
  if (lastStateOf(copy) === '') return discardUnneededCopy(view, copy);
  const newer = good.filter(({ StateAt }) => StateAt >= lastStateOf(copy));
  if (newer.length < wanted && !newer.some(({ NodeID }) => NodeID === copy.NodeID)) return [];
  // A volume that is removed and created again between two reports of its node looks like the same.
  // So does a host directory whose disk is not mounted, and its task may have written to it since.
  const emptySize = volumeNamesOf(copy).some(isDirectoryName) ? copy.Size / 2 : 0;
  const isEmptied = isComplete(copy) && copy.Size > 0 && newer.every(({ Size }) => Size <= emptySize);
  if (isEmptied) return [outdateStandby(copy)];
  if (!isComplete(copy) || isOnReadyNode(view, copy)) return discardUnneededCopy(view, copy, newer);
  // As an expired old copy it is neither waited for nor promoted automatically, and goes on its node's return unless it is the last one.
  const ExpiresAt = new Date(now).toISOString();
  return [updateCopy(copy, { Purpose: 'replaced', SourceNodeID: '', HeirNodeID: copy.SourceNodeID, ExpiresAt })];
}
