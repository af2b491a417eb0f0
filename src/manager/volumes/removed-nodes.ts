import { complete } from '../../model/encoding/codec.js';
import { reason } from '../../model/reasons/reasons.js';
import type { Node, Volume } from '../../model/types.js';
import type { View } from '../../store/view.js';

// Volumes that must not start empty outlast `node rm`. Placement, promotions and restores treat their node as one that is down.

/** Stand-ins for the removed nodes that some of the volumes were on. */
export function removedNodes(volumes: Iterable<Volume>): Node[] {
  const names = new Map<string, string>();
  for (const { NodeID, RemovedNodeName } of volumes) if (RemovedNodeName) names.set(NodeID, RemovedNodeName);
  const Status = { State: 'down' as const, Reasons: [reason('node-removed', {})] };
  return [...names].map(([ID, Hostname]) => complete('Node', { ID, Description: { Hostname }, Status }));
}

export function nodeOrRemoved(view: View, id: string): Node | undefined {
  return view.get('Node', id) ?? removedNodes(view.volumesOfNode(id))[0];
}
