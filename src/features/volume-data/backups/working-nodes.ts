import { nodeNameByID } from '../../../model/node/node-names.js';
import type { View } from '../../../store/view.js';

export const whyNodeUnfit = (view: View, nodeID: string): string | undefined =>
  view.get('Node', nodeID)?.Status?.State === 'ready' ? undefined : `${nodeNameByID(view, nodeID)} is down`;

export const isManager = (view: View, nodeID: string): boolean => view.get('Node', nodeID)?.Spec?.Role === 'manager';

export const fitManagerID = (view: View): string | undefined =>
  [...view.list('Node')].find(({ ID }) => isManager(view, ID) && !whyNodeUnfit(view, ID))?.ID;

/** The node, or a manager if it is down and the work can be done anywhere. Managers have the secrets anyway. */
export function fitNodeID(view: View, nodeID: string, isBound: boolean): string {
  return isBound || !whyNodeUnfit(view, nodeID) ? nodeID : (fitManagerID(view) ?? nodeID);
}
