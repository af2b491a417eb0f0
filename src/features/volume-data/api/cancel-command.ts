import { nodeReference } from '../../../model/node/node-names.js';
import type { VolumeChange } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { wordsOf } from '../move-words.js';

/** The command that cancels this change, and no other replica's. `--from` cannot name a node that was removed. */
export function cancelCommand(view: View, change: VolumeChange, volumeName: string): string {
  const from = view.get('Node', change.FromNodeID);
  const subject = from ? `--from ${nodeReference(view, from)} ${volumeName}` : change.ID;
  return `shoal volume ${wordsOf(change).command} --cancel ${subject}`;
}
