import { compareCodeUnits } from '../../model/text.js';
import type { VolumeCopy } from '../../model/types.js';
import { copyVolumeName, volumeNamesOf } from '../../model/volume/copies.js';
import type { View } from '../../store/view.js';

/** The complete standby copies of a node's volume, the newest first. */
export function standbysOf(view: View, sourceNodeID: string, volumeName: string): VolumeCopy[] {
  return [...view.list('VolumeCopy')]
    .filter((copy) => copy.Purpose === 'standby' && copy.SourceNodeID === sourceNodeID)
    .filter((copy) => copy.StateAt !== '' && !copy.IsDiscarded && volumeNamesOf(copy).includes(volumeName))
    .sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));
}

const promotablePurposes: readonly string[] = ['moved', 'replaced', 'outdated', 'standby'];

/** A copy stays on record when its volumes are gone: a disk that is missing may come back. */
export function isCopyReported(view: View, { ID, Volumes }: VolumeCopy, nodeID: string): boolean {
  return (view.all ?? view).volumeOn(nodeID, copyVolumeName(ID, Volumes[0]?.Name)) !== undefined;
}

/** Whether it is complete, and set aside. */
export function isPromotable({ Purpose, StateAt, IsInPlace, IsDiscarded }: VolumeCopy): boolean {
  return (
    promotablePurposes.includes(Purpose) && !IsInPlace && !IsDiscarded && (Purpose !== 'standby' || StateAt !== '')
  );
}

/**
 * The copies to continue from if the node has lost the volume, the newest first. A standby becomes `outdated` when its volume disappears or its node is
 * removed, so that it is never renewed from an empty one; it still counts for as long as nothing has taken the volume's place.
 */
export function copiesToContinueFrom(view: View, nodeID: string, name: string): VolumeCopy[] {
  const standbys = standbysOf(view, nodeID, name);
  const all = view.all ?? view;
  const isGone = all.volumeOn(nodeID, name)?.IsMissing ?? [...all.volumesNamed(name)].every((one) => one.IsGivenUp);
  if (standbys.length > 0 || !isGone) return standbys;
  return [...view.list('VolumeCopy')]
    .filter((copy) => copy.SourceNodeID === nodeID && isPromotable(copy) && volumeNamesOf(copy).includes(name))
    .sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));
}
