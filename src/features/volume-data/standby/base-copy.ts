import { isPromotable, newestFirst } from '../../../manager/volumes/standby.js';
import type { View } from '../../../store/view.js';
import { hasOneOf } from './standby-objects.js';

/**
 * The copy on the target from which a transfer of these volumes takes unchanged blocks: the newest of their standbys, and of what a move or
 * promotion has left there. '' if there is none. Every block is compared, so a poor choice only costs time.
 */
export function baseCopyID(view: View, names: readonly string[], sourceID: string, targetID: string): string {
  const bases = [...view.list('VolumeCopy')]
    .filter((copy) => copy.NodeID === targetID && isPromotable(copy) && hasOneOf(names, copy))
    .filter(({ SourceNodeID, HeirNodeID }) => SourceNodeID === sourceID || HeirNodeID === sourceID);
  return newestFirst(bases)[0]?.ID ?? '';
}
