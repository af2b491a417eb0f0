import { abbreviatedNodeList } from '../../model/node/node-names.js';
import { explained, reason } from '../../model/reasons/reasons.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Node, OperationInit, Task, Volume } from '../../model/types.js';
import { isImplicitName } from '../../model/volume/aliases.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { NodeExclusion } from '../../scheduler/placement.js';
import type { View } from '../../store/view.js';
import { updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import { replicaOf } from './changes.js';
import { waitsOnLoss } from './lost-data.js';
import { rejoinedNodes } from './rejoined-nodes.js';
import { currentData, volumeOfData, volumesWithCurrentData } from './replica-data.js';
import { withHostPaths } from './shown-text.js';
import { hasUnreportedVolumes, namedVolumesOf } from './task-volumes.js';

// A node that was down during a promotion or a restore cannot know that its data is outdated, and neither can managers from an earlier backup. Only
// the node with the newer generation knows, so tasks wait until all nodes that may have one have reported.

/** The `VolumeCheck` of a node whose volumes have never been in the store. */
export const firstReport = 'first';

/** The nodes whose first report is about to come. */
export const nodesBeforeFirstReport = (view: View): Node[] =>
  [...view.list('Node')].filter(
    (node) => node.VolumeCheck === firstReport && node.Status?.State === 'ready' && !hasUnreportedVolumes(node),
  );

/** For a state from a backup. `nodeWrites`: the other operations of that transaction on nodes, which the result includes. */
export function requestVolumeChecks(view: View, nodeWrites: readonly OperationInit[]): OperationInit[] {
  const writes = new Map(nodeWrites.map((write) => [write.ID, { ...write, Node: { ...write.Node } }]));
  const copyNodeIDs = new Set([...view.list('VolumeCopy')].map(({ NodeID }) => NodeID));
  for (const write of writes.values()) if (write.Action === 'create') write.Node.VolumeCheck = 'required';
  for (const node of view.list('Node')) {
    const isPresumedLost = node.Spec?.Role === 'manager' || node.Status?.State === 'down';
    const VolumeCheck = node.VolumeCheck ?? (isPresumedLost && !copyNodeIDs.has(node.ID) ? 'optional' : 'required');
    writes.set(node.ID, {
      Action: 'update',
      ID: node.ID,
      Node: { ...(writes.get(node.ID)?.Node ?? node), VolumeCheck },
    });
  }
  const local = [...currentData(view).values()].filter(({ isLocal }) => isLocal);
  return [
    ...writes.values(),
    ...[...volumesWithCurrentData(view, local)].map((one) =>
      updateIfUnchanged('Volume', { ...one, IsUnconfirmed: true }),
    ),
  ];
}

/** The nodes whose report of their volumes tasks wait for. */
export function uncheckedNodes(view: View): Node[] {
  if (!waitsOnLoss(view)) return [];
  const nodes = [...view.list('Node')].filter(
    (one) => one.VolumeCheck === 'required' && one.Spec?.Availability !== 'drain',
  );
  const rejoined = nodes.length === 0 ? undefined : rejoinedNodes(view);
  return nodes.filter(({ ID }) => !rejoined?.has(ID));
}

/** The nodes that must report before the volume counts as current. None while a task runs with it: waiting would prevent nothing. */
function nodesToConfirm(view: View, volume: Volume | undefined): Node[] {
  if (!volume?.IsUnconfirmed || volume.IsGivenUp || !waitsOnLoss(view)) return [];
  const own = view.get('Node', volume.NodeID);
  const others = uncheckedNodes(view).filter(({ ID }) => ID !== volume.NodeID);
  if (own?.Status?.State !== 'ready') return others;
  if (own.VolumeCheck) return [own, ...others];
  const runsWithIt = (task: Task) =>
    isDesiredUp(task) &&
    task.Status?.State === 'running' &&
    (isImplicitName(nameOfVolume(volume))
      ? task.ServiceName === volume.Owner?.ServiceName
      : namedVolumesOf(view, task).some((one) => one.volume?.ID === volume.ID));
  return others.length === 0 || [...view.tasksOfNode(own.ID)].some(runsWithIt) ? [] : others;
}

/** Keeps tasks from a volume that may be outdated, and says why. */
export function unconfirmedExclusion(view: View, volume: Volume | undefined): NodeExclusion | undefined {
  const nodes = nodesToConfirm(view, volume);
  if (volume === undefined || nodes.length === 0) return undefined;
  const [name, own] = [nameOfVolume(volume), rejoinedNodes(view).get(volume.NodeID)?.ID ?? volume.NodeID];
  const text = `the managers were restored from a backup, and ${abbreviatedNodeList(nodes)} may have newer data of the volume ${withHostPaths(view, name)}`;
  return { nodeIDs: new Set([own]), why: explained(text, reason('volume-unconfirmed', { volume: name }, nodes)) };
}

/** The ids of the tasks for whose data restored managers have found a later generation on another node. */
export function supersededTaskIDs(view: View): ReadonlySet<string> {
  const ids = new Set<string>();
  const found = [...view.list('Volume')].filter(({ IsUnconfirmed, Generation }) => IsUnconfirmed && Generation);
  for (const location of found.length === 0 ? [] : view.list('VolumeLocation')) {
    const { ServiceName, Slot, NodeID, TaskIndex } = location;
    const data = { replica: replicaOf(location), source: location.Volume, nodeID: NodeID };
    for (const task of view.tasksOfService(view.byName('Service', ServiceName)?.ID ?? '')) {
      const isElsewhere = task.Slot === Slot && isDesiredUp(task) && ![NodeID, ''].includes(task.NodeID);
      if (isElsewhere && task.CreatedIndex <= TaskIndex && found.includes(volumeOfData(view, data)!)) ids.add(task.ID);
    }
  }
  return ids;
}
