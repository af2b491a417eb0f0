import { resolveReference } from '../../../api/objects/resolve-reference.js';
import { rejoinedNodes } from '../../../manager/volumes/rejoined-nodes.js';
import { nodeOrRemoved } from '../../../manager/volumes/removed-nodes.js';
import { codeOf, messageOf, ShoalError } from '../../../model/errors.js';
import { abbreviatedNodeList, nodeDisplayName } from '../../../model/node/node-names.js';
import type { Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

// A reinstalled machine is two nodes with one name: the former one had the volumes, and the new one can take them.

/** The node that has or had the volume, even if it was removed. Undefined without a reference. */
export function resolveSource(view: View, reference: string | null, volumeName: string): Node | undefined {
  const holders = [...view.volumesNamed(volumeName)]
    .flatMap(({ NodeID, IsGivenUp }) => (IsGivenUp ? [] : (nodeOrRemoved(view, NodeID) ?? [])))
    .filter((node) => node.ID === reference || nodeDisplayName(node) === reference);
  if (holders.length === 1) return holders[0];
  return reference ? resolveReference(view, 'Node', reference) : undefined;
}

/** The node that is to do some work. Undefined without a reference. */
export function resolveTarget(view: View, reference: string | null): Node | undefined {
  if (!reference) return undefined;
  const rejoined = rejoinedNodes(view);
  const nodes = [...view.list('Node')].filter(({ ID }) => !rejoined.has(ID));
  const named = nodes.filter((node) => nodeDisplayName(node) === reference);
  try {
    return view.get('Node', reference) ?? (named.length === 1 ? named[0] : resolveReference(view, 'Node', reference));
  } catch (error) {
    if (codeOf(error) !== 'not-found') throw error;
    // Owners know their servers by SSH aliases, which need not be the hostnames.
    throw new ShoalError('not-found', `${messageOf(error)}. The cluster has ${abbreviatedNodeList(nodes)}`);
  }
}
