import { checkNodeState, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { leftoversFor } from '../../../manager/volumes/implicit-mounts.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { isCopyReported, isPromotable } from '../../../manager/volumes/standby.js';
import { stackLabel } from '../../../model/service/stack-label.js';
import { trashExpiryOf } from '../../../model/trash.js';
import type { OperationInit, Volume, VolumeCopy } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { mayRun } from './group.js';
import { removeWork, workIDOf } from './progress.js';

const retry_ms = 10_000;

/**
 * The next step for a copy: its node sets it aside, and removes it once it has expired or is discarded. `isDue`: whether that time has come, in
 * milliseconds since 1970; if not, the controller wakes for it.
 */
export function tendCopy(view: View, copy: VolumeCopy, isDue: (at_ms: number) => boolean): OperationInit[] {
  const { ID, NodeID, Stack, Volumes, IsInPlace, IsDiscarded, ExpiresAt } = copy;
  const Action = IsInPlace ? 'set-aside' : 'remove';
  const work = view.get('VolumeWork', workIDOf(copy, Action));
  const forget: OperationInit[] = [removeCopy(copy), ...(work ? [removeWork(work)] : [])];
  const update = (fields: Partial<VolumeCopy>) => updateIfUnchanged('VolumeCopy', { ...copy, ...fields });
  if (view.get('Node', NodeID) === undefined) return forget;
  const rejoined = view.get('Node', NodeID)?.Status?.State === 'down' ? rejoinedNodes(view).get(NodeID) : undefined;
  // A machine that was reinstalled has not brought it along.
  if (rejoined !== undefined && (!isPromotable(copy) || isCopyReported(view, copy, rejoined.ID)))
    return [update({ NodeID: rejoined.ID }), ...(work ? [removeWork(work)] : [])];
  if (copy.Retired?.IsHeld)
    return !IsDiscarded && isDue(Date.parse(ExpiresAt)) && !awaitsNextTask(view, copy)
      ? [update({ IsDiscarded: true })]
      : [];
  if (!IsInPlace && !IsDiscarded) {
    const hasExpired = ExpiresAt !== '' && isDue(Date.parse(ExpiresAt));
    return hasExpired && !mayBeNeeded(view, copy) ? discardUnneededCopy(view, copy) : [];
  }
  if (work === undefined && IsInPlace && postponesRemoval(view, copy)) return [];
  // The copy is written too, so that a simultaneous restore of it conflicts.
  if (work === undefined)
    return [
      ...(copy.Retired ? [update({})] : []),
      { Action: 'create', VolumeWork: { ID: workIDOf(copy, Action), Action, NodeID, Stack, Volumes, CopyID: ID } },
    ];
  const { State, Err = '', HadData } = work.Status ?? {};
  if (State === 'failed') {
    if (copy.Error !== Err) return [update({ Error: Err })];
    return isDue(Date.parse(work.UpdatedAt) + retry_ms) ? [removeWork(work)] : [];
  }
  if (State !== 'done') return [];
  if (!IsInPlace) return forget;
  // Its time in the trash begins now: before, nobody could restore it, and a process on its node may have written to it.
  const setAside = { IsInPlace: false, ExpiresAt: ExpiresAt && trashExpiryOf(work.UpdatedAt), Error: '' };
  return [update({ ...setAside, IsDiscarded: IsDiscarded || !HadData }), removeWork(work)];
}

/** Forgets it, and leaves its volumes as they are. */
export const removeCopy = ({ ID, Version }: VolumeCopy): OperationInit => ({
  Action: 'remove',
  Kind: 'VolumeCopy',
  ID,
  ExpectedVersion: Version!.Index,
});

/** A global service may be stopped, or its node drained, for longer than the trash keeps anything. */
export function awaitsNextTask(view: View, { Retired, NodeID, Volumes }: VolumeCopy): boolean {
  const ServiceID = view.byName('Service', Retired!.ServiceName)?.ID ?? '';
  return leftoversFor(view, { ServiceID, NodeID }).some(({ Source }) => Source === Volumes[0]!.Name);
}

/** The tasks of removed services may still write to the volume, or create it again. A node that is down gets no order, so a restore can leave it in place. */
function postponesRemoval(view: View, { Retired, NodeID, Stack }: VolumeCopy): boolean {
  if (!Retired) return false;
  if (!isOnReadyNode(view, { NodeID })) return true;
  return [...view.tasksOfNode(NodeID)]
    .filter((task) => mayRun(task) && (task.ServiceLabels[stackLabel] ?? '') === Stack)
    .some(({ DesiredState, ServiceID }) => DesiredState === 'remove' || !view.get('Service', ServiceID));
}

/** A copy is unneeded only while the nodes with its data are as the plan saw them, and a report may be committed before the plan. */
export function discardUnneededCopy(view: View, copy: VolumeCopy, newer: readonly VolumeCopy[] = []): OperationInit[] {
  const volumes = volumeNamesOf(copy).flatMap((name) => volumeAtHand(view, copy, name) ?? []);
  const nodeIDs = new Set([copy.SourceNodeID, ...[copy, ...newer, ...volumes].map(({ NodeID }) => NodeID)]);
  const nodes = [...nodeIDs].flatMap((id) => view.get('Node', id) ?? []);
  return [updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true }), ...nodes.map(checkNodeState)];
}

/** Any other node would remove a discarded copy only on its return, when that may be the last one. */
export const isOnReadyNode = (view: View, { NodeID }: Pick<VolumeCopy, 'NodeID'>): boolean =>
  view.get('Node', NodeID)?.Status?.State === 'ready';

/** Of an expired copy. A retired volume is meant to be deleted, so it does not wait for its node. */
function mayBeNeeded(view: View, copy: VolumeCopy): boolean {
  const isPromoted = changesUnderWay(view).some(({ CopyID }) => CopyID === copy.ID);
  return (!copy.Retired && !isOnReadyNode(view, copy)) || mayBeTheLast(view, copy) || isPromoted;
}

/** Whether no node that is up has one of its volumes. */
export function mayBeTheLast(view: View, copy: VolumeCopy): boolean {
  if (copy.Retired) return false; // it is, and is meant to be deleted
  if (copy.HeirNodeID !== '' && view.get('Node', copy.HeirNodeID) === undefined) return true;
  return volumeNamesOf(copy).some((name) => volumeAtHand(view, copy, name) === undefined);
}

/** A volume of the copy on a node that is up. While the heir has one, others of its name are those of other replicas. */
function volumeAtHand(view: View, copy: VolumeCopy, name: string): Volume | undefined {
  const isAtHand = ({ NodeID, IsMissing, IsGivenUp, IsUnwritten }: Volume) =>
    !IsMissing && !IsGivenUp && !IsUnwritten && view.get('Node', NodeID)?.Status?.State === 'ready';
  const inherited = view.volumeOn(copy.HeirNodeID, name);
  return (inherited?.IsGivenUp === false ? [inherited] : [...view.volumesNamed(name)]).find(isAtHand);
}
