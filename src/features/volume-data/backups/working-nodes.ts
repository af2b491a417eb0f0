import { nodeNameByID } from '../../../model/node/node-names.js';
import type { View } from '../../../store/view.js';

export const whyNodeUnfit = (view: View, nodeID: string): string | undefined =>
  view.get('Node', nodeID)?.Status?.State === 'ready' ? undefined : `${nodeNameByID(view, nodeID)} is down`;

/** The node, or a manager if it is down and the work can be done anywhere. Managers have the secrets anyway. */
export function fitNodeID(view: View, nodeID: string, isBound: boolean): string {
  const managers = isBound ? [] : [...view.list('Node')].filter(({ Spec }) => Spec?.Role === 'manager');
  return [nodeID, ...managers.map(({ ID }) => ID)].find((id) => !whyNodeUnfit(view, id)) ?? nodeID;
}
