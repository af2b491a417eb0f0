import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Node, NodePathsInit, OperationInit } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';

/** The operation that replaces the node's list of host paths. */
export function storePaths(view: View, node: Node, Paths: NodePathsInit['Paths']): OperationInit {
  const stored = view.get('NodePaths', node.ID);
  const NodePaths = { ...stored, ID: node.ID, NodeName: nodeDisplayName(node), Paths };
  return stored ? updateIfUnchanged('NodePaths', NodePaths) : { Action: 'create', NodePaths };
}
