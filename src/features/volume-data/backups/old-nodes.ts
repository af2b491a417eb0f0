import { levelOf, supportedLevelOf, versionOfLevel } from '../../../model/feature-level.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import type { View } from '../../../store/view.js';

/** A node of 0.3.0 neither judges, checks nor verifies snapshots, and its retention spares none. Undefined for other nodes. */
export function whyTooOld(view: View, nodeID: string): string | undefined {
  const [node, level] = [view.get('Node', nodeID), levelOf('volume-recovery')];
  if (node === undefined || supportedLevelOf(node) >= level) return undefined;
  return `${nodeDisplayName(node)} needs Shoal ${versionOfLevel(level)} or newer`;
}
