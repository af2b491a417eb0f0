import { isEnabled } from '../../model/feature-level.js';
import type { Node, OperationInit } from '../../model/types.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { currentData, type ReplicaData, volumeOfData, writeLocation } from './replica-data.js';
import { reportsVolumes } from './task-volumes.js';
import { removeVolume } from './volume-operations.js';

// A machine that joins again, after `swarm leave` or a restore, is another node, and has its volumes still.

/** By id of a node that is down: the node as which its machine has joined again. Without proof of that, host name and address tell. */
export function rejoinedNodes(view: View): ReadonlyMap<string, Node> {
  const machineOf = ({ Description, Status }: Node) => `${Description?.Hostname} ${Status?.Addr}`;
  const rejoined = new Map<string, Node>();
  const down = [...view.list('Node')].filter(({ Status }) => Status?.State === 'down');
  if (down.length === 0) return rejoined;
  const ready = new Map<string, Node>();
  for (const node of view.list('Node')) if (node.Status?.State === 'ready') ready.set(machineOf(node), node);
  for (const node of down) {
    const successor = provedSuccessor(view, node) ?? ready.get(machineOf(node));
    if (successor !== undefined) rejoined.set(node.ID, successor);
  }
  return rejoined;
}

function provedSuccessor(view: View, { SuccessorID }: Node): Node | undefined {
  const successor = view.get('Node', SuccessorID ?? '');
  if (!successor?.Description) return undefined; // the join may be given up yet
  return provedSuccessor(view, successor) ?? successor;
}

/** The node that has the data now. A machine that was installed anew has the name and the address of the former one, but not its volumes. */
export function nodeOfData(view: View, data: ReplicaData, rejoined: ReadonlyMap<string, Node>): string {
  const successor = rejoined.get(data.nodeID);
  if (successor === undefined) return data.nodeID;
  const hasVolume = !reportsVolumes(view, successor) || volumeOfData(view, { ...data, nodeID: successor.ID });
  return hasVolume ? successor.ID : data.nodeID;
}

/** Records the data and the volumes of machines that have joined again under their new nodes, so that nothing depends on the former ones. */
export function followRejoinedNodes(view: View): OperationInit[] {
  const rejoined = rejoinedNodes(view);
  if (rejoined.size === 0 || !isEnabled('volume-locations', view.cluster())) return [];
  const operations: OperationInit[] = [];
  for (const data of currentData(view).values()) {
    const nodeID = nodeOfData(view, data, rejoined);
    if (nodeID !== data.nodeID && data.isLocal) operations.push(writeLocation(view, { ...data, nodeID }));
  }
  const taken = new Set<string>(); // a machine may have several former nodes
  for (const [formerID, { ID: NodeID }] of rejoined) {
    for (const former of view.volumesOfNode(formerID)) {
      const found = view.volumeOn(NodeID, nameOfVolume(former));
      if (found === undefined || found.IsMissing || taken.has(found.ID)) continue;
      taken.add(found.ID);
      const { Description } = found;
      operations.push(
        removeVolume(found),
        updateIfUnchanged('Volume', { ...former, NodeID, Description, IsMissing: false }),
      );
    }
  }
  return operations;
}

/** For the removal of a node. Its data is given up, unless its machine has joined again: that may not have reported its volumes yet. */
export function releaseDataOfNode(view: View, nodeID: string): OperationInit[] {
  const successor = isEnabled('volume-locations', view.cluster()) ? rejoinedNodes(view).get(nodeID) : undefined;
  const kept = successor && [...currentData(view)].filter(([, data]) => data.nodeID === nodeID && data.isLocal);
  const keptIDs = new Set(kept?.map(([id]) => id));
  const lost = [...view.list('VolumeLocation')].filter(({ ID, NodeID }) => NodeID === nodeID && !keptIDs.has(ID));
  return [
    ...(kept ?? []).map(([, data]) => writeLocation(view, { ...data, nodeID: successor!.ID })),
    ...lost.map(({ ID }) => ({ Action: 'remove', Kind: 'VolumeLocation', ID })),
  ];
}

/** The volumes with the current data of replicas that only the node has, each with the names of their services. Global services have data on every node. */
export function dataOnlyOn(view: View, nodeID: string): ReadonlyMap<string, readonly string[]> {
  const volumes = new Map<string, readonly string[]>();
  const rejoined = rejoinedNodes(view);
  for (const data of currentData(view).values()) {
    const { replica, source, isLocal } = data;
    if (!isLocal || replica.slot === 0 || nodeOfData(view, data, rejoined) !== nodeID) continue;
    volumes.set(source, [...new Set([...(volumes.get(source) ?? []), replica.serviceName])].sort());
  }
  return volumes;
}
