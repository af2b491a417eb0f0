import { compareCodeUnits } from '../../model/text.js';
import type { OperationInit, VolumeCopy } from '../../model/types.js';
import { copyVolumeName, isOldCopy, volumeNamesOf } from '../../model/volume/copies.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';

export const isStandby = ({ Purpose, IsDiscarded }: VolumeCopy): boolean => Purpose === 'standby' && !IsDiscarded;

export const standbysIn = (view: View): VolumeCopy[] => [...view.list('VolumeCopy')].filter(isStandby);

export const newestFirst = (copies: readonly VolumeCopy[]): VolumeCopy[] =>
  [...copies].sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));

/** When it was last complete; '' if managers know of no such time. */
export const lastStateOf = ({ StateAt, MissingStateAt }: VolumeCopy): string => StateAt || MissingStateAt;

/** It may be the only data of its time, so it is kept until its owner removes it. Without a known time, it may be newer than any other. */
export function outdateStandby(copy: VolumeCopy): OperationInit {
  const StateAt = lastStateOf(copy);
  const state = { StateAt, MissingStateAt: '', ...(StateAt === '' && { MayBeNewer: true }) };
  return updateIfUnchanged('VolumeCopy', { ...copy, ...state, Purpose: 'outdated', ExpiresAt: '', Error: '' });
}

/** The complete standby copies of a node's volume, the newest first. */
export function standbysOf(view: View, sourceNodeID: string, volumeName: string): VolumeCopy[] {
  const complete = standbysIn(view).filter((copy) => copy.SourceNodeID === sourceNodeID && copy.StateAt !== '');
  return newestFirst(complete.filter((copy) => volumeNamesOf(copy).includes(volumeName)));
}

/** A copy stays on record when its volumes are gone: a disk that is missing may come back. */
export function isCopyReported(view: View, { ID, Volumes }: VolumeCopy, nodeID: string): boolean {
  return (view.all ?? view).volumeOn(nodeID, copyVolumeName(ID, Volumes[0]?.Name)) !== undefined;
}

/** Whether it is complete, and set aside. */
export const isPromotable = (copy: VolumeCopy): boolean =>
  !copy.IsInPlace && !copy.IsDiscarded && (isOldCopy(copy) || (isStandby(copy) && copy.StateAt !== ''));

/**
 * The copies to continue from if the node has lost the volume, the newest first. A standby becomes `outdated` when its volume disappears or its node is
 * removed, so that it is never renewed from an empty one; it still counts for as long as nothing has taken the volume's place.
 */
export function copiesToContinueFrom(view: View, nodeID: string, name: string): VolumeCopy[] {
  const standbys = standbysOf(view, nodeID, name);
  const all = view.all ?? view;
  const isGone = all.volumeOn(nodeID, name)?.IsMissing ?? [...all.volumesNamed(name)].every((one) => one.IsGivenUp);
  if (standbys.length > 0 || !isGone) return standbys;
  const promotable = [...view.list('VolumeCopy')].filter((copy) => copy.SourceNodeID === nodeID && isPromotable(copy));
  return newestFirst(promotable.filter((copy) => volumeNamesOf(copy).includes(name)));
}
