import { levelOf, supportedLevelOf, versionOfLevel } from '../../../model/feature-level.js';
import { nodeDisplayName, nodeNameByID } from '../../../model/node/node-names.js';
import type { View } from '../../../store/view.js';

/** Undefined if the node has the feature. One of 0.3.0 neither judges, checks nor verifies snapshots, and its retention spares none. */
export function whyTooOld(
  view: View,
  nodeID: string,
  feature: 'volume-recovery' | 'direct-backups' = 'volume-recovery',
): string | undefined {
  const [node, level] = [view.get('Node', nodeID), levelOf(feature)];
  if (node === undefined || supportedLevelOf(node) >= level) return undefined;
  return `${nodeDisplayName(node)} needs Shoal ${versionOfLevel(level)} or newer`;
}

/** Also if it is down. */
export const whyNodeUnfit: typeof whyTooOld = (view, nodeID, feature) =>
  view.get('Node', nodeID)?.Status?.State === 'ready'
    ? whyTooOld(view, nodeID, feature)
    : `${nodeNameByID(view, nodeID)} is down`;

/** The node, or a manager if it is unfit and the work can be done anywhere. Managers have the secrets anyway. */
export function fitNodeID(view: View, nodeID: string, isBound: boolean, feature?: 'direct-backups'): string {
  const managers = isBound ? [] : [...view.list('Node')].filter(({ Spec }) => Spec?.Role === 'manager');
  return [nodeID, ...managers.map(({ ID }) => ID)].find((id) => !whyNodeUnfit(view, id, feature)) ?? nodeID;
}
