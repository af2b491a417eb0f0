import { nodeDisplayName, nodeNameByID } from '../../model/node/node-names.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Node, OperationInit, Volume } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { isStillMounted, mustNotStartEmpty } from './lost-data.js';
import { removedNodes } from './removed-nodes.js';
import { currentData, type ReplicaData, volumeOfData, writeLocation } from './replica-data.js';
import { removeVolume } from './volume-operations.js';

// A machine that joins again, after `swarm leave` or a restore, is another node, and has its volumes still.

/** By id of a node that is down or removed: the node as which its machine has joined again. Without proof of that, host name and address tell. */
export function rejoinedNodes(view: View): ReadonlyMap<string, Node> {
  const machineOf = ({ Description, Status }: Node) => `${Description?.Hostname} ${Status?.Addr}`;
  const rejoined = new Map<string, Node>();
  const down = [...view.list('Node')].filter(({ Status }) => Status?.State === 'down');
  const removed = removedNodes(view.list('Volume'));
  if (down.length + removed.length === 0) return rejoined;
  const ready = new Map<string, Node>();
  for (const node of view.list('Node')) if (node.Status?.State === 'ready') ready.set(machineOf(node), node);
  for (const node of down) {
    const successor = provedSuccessor(view, node) ?? ready.get(machineOf(node));
    if (successor !== undefined) rejoined.set(node.ID, successor);
  }
  for (const node of removed) {
    const successor = [...ready.values()].find((one) => nodeDisplayName(one) === nodeDisplayName(node));
    if (successor !== undefined) rejoined.set(node.ID, successor);
  }
  return rejoined;
}

function provedSuccessor(view: View, { SuccessorID }: Node): Node | undefined {
  const successor = view.get('Node', SuccessorID ?? '');
  if (!successor?.Description) return undefined; // the join may be given up yet
  return provedSuccessor(view, successor) ?? successor;
}

/** Whether a machine has brought this volume along from its former node. A reinstalled one may have got it since, by a restore or for another replica. */
export function isBroughtAlong(view: View, found: Volume | undefined, formerNodeID: string): found is Volume {
  if (found === undefined || found.IsMissing || found.IsGivenUp) return false;
  const name = nameOfVolume(found);
  const owner = view.volumeOn(formerNodeID, name)?.Owner;
  if (owner?.ServiceName === found.Owner?.ServiceName && owner?.Slot !== found.Owner?.Slot) return false;
  return ![...view.list('VolumeChange')].some(
    (change) =>
      change.Phase === 'installing' && change.ToNodeID === found.NodeID && volumeNamesOf(change).includes(name),
  );
}

/** The node that has the data now. A machine that was installed anew has the name and the address of the former one, but not its volumes. */
export function nodeOfData(view: View, data: ReplicaData, rejoined: ReadonlyMap<string, Node>): string {
  const successor = rejoined.get(data.nodeID);
  if (successor === undefined) return data.nodeID;
  const found = volumeOfData(view, { ...data, nodeID: successor.ID });
  return isBroughtAlong(view, found, data.nodeID) ? successor.ID : data.nodeID;
}

/** Records the data and the volumes of machines that have joined again under their new nodes, so that nothing depends on the former ones. */
export function followRejoinedNodes(view: View): OperationInit[] {
  const rejoined = rejoinedNodes(view);
  if (rejoined.size === 0) return [];
  const operations: OperationInit[] = [];
  for (const data of currentData(view).values()) {
    const nodeID = nodeOfData(view, data, rejoined);
    if (nodeID !== data.nodeID && data.isLocal) operations.push(writeLocation(view, { ...data, nodeID }));
  }
  const taken = new Set<string>(); // a machine may have several former nodes
  for (const [formerID, { ID: NodeID }] of rejoined) {
    // Successors must not wait for these tasks again when the new node goes down, and no longer shows that they have ended.
    for (const { ID, Spec, Status, KeptVolumes } of view.tasksOfNode(formerID)) {
      if (isFinal(Status?.State) || !(KeptVolumes || Spec?.ContainerSpec?.Mounts.length)) continue;
      operations.push({ Action: 'observe', ID, Task: { ID, Status: { ...Status, State: 'orphaned' } } });
    }
    for (const former of view.volumesOfNode(formerID)) {
      const found = view.volumeOn(NodeID, nameOfVolume(former));
      if (!isBroughtAlong(view, found, formerID) || taken.has(found.ID)) continue;
      taken.add(found.ID);
      // The former record is from before an empty start; or, with restored managers, a move, promotion or restore.
      if ((found.Generation ?? 0) > (former.Generation ?? 0) || (former.IsGivenUp && found.Description?.Alias)) {
        operations.push(removeVolume(former));
        continue;
      }
      const { Description } = found;
      operations.push(
        removeVolume(found),
        updateIfUnchanged('Volume', {
          ...former,
          NodeID,
          Description,
          IsMissing: false,
          RemovedNodeName: undefined,
          HasReappeared: true,
        }),
      );
    }
  }
  return operations;
}

/** Whether tasks still wait for it once its node is removed. */
export const outlastsNode = (view: View, data: ReplicaData) =>
  mustNotStartEmpty(view, volumeOfData(view, data), { isNodeRemoved: true }) && isStillMounted(view, data);

/**
 * For the removal of a node. Volumes that must not start empty stay on record as missing. Other data is given up, unless its machine has joined again:
 * that may not have reported its volumes yet.
 */
export function releaseDataOfNode(view: View, nodeID: string): OperationInit[] {
  const successor = rejoinedNodes(view).get(nodeID);
  const kept = new Map<string, OperationInit>();
  const missing = new Set<Volume>();
  for (const [id, data] of currentData(view)) {
    if (data.nodeID !== nodeID || !data.isLocal) continue;
    if (outlastsNode(view, data)) {
      kept.set(id, writeLocation(view, data));
      missing.add(volumeOfData(view, data)!);
    } else if (successor) kept.set(id, writeLocation(view, { ...data, nodeID: successor.ID }));
  }
  const lost = [...view.list('VolumeLocation')].filter(({ ID, NodeID }) => NodeID === nodeID && !kept.has(ID));
  const RemovedNodeName = nodeNameByID(view, successor?.ID ?? nodeID);
  return [
    ...kept.values(),
    ...[...missing].map((volume) => updateIfUnchanged('Volume', { ...volume, IsMissing: true, RemovedNodeName })),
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
