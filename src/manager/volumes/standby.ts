import { compareCodeUnits } from '../../model/text.js';
import type { VolumeCopy } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { volumeNamesOf } from './changes.js';

/** The complete standby copies of a node's volume, the newest first. */
export function standbysOf(view: View, sourceNodeID: string, volumeName: string): VolumeCopy[] {
  return [...view.list('VolumeCopy')]
    .filter((copy) => copy.Purpose === 'standby' && copy.SourceNodeID === sourceNodeID)
    .filter((copy) => copy.StateAt !== '' && !copy.IsDiscarded && volumeNamesOf(copy).includes(volumeName))
    .sort((a, b) => compareCodeUnits(b.StateAt, a.StateAt));
}
