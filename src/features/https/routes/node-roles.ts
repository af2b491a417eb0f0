import type { HttpRole, Node } from '../../../model/types.js';
import { httpNodeLabels } from '../labels.js';

/** Managers hold all keys already. Other nodes get them only by their label, which they cannot set themselves. */
export function httpRoleOf({ Spec }: Pick<Node, 'Spec'>): HttpRole {
  return httpNodeLabels.role.read(Spec?.Labels) ?? (Spec?.Role === 'manager' ? 'proxy' : 'forward');
}

export const isReadyProxy = (node: Node) => node.Status?.State === 'ready' && httpRoleOf(node) === 'proxy';
