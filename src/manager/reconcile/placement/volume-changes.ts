import { complete } from '../../../model/encoding/codec.js';
import { isActive } from '../../../model/node/availability.js';
import { nodeDisplayName } from '../../../model/node/node-names.js';
import { explained, reason } from '../../../model/reasons/reasons.js';
import type { Mount, ServiceSpec, Task, TaskSpec, VolumeChange } from '../../../model/types.js';
import { hasTemplate } from '../../../model/validate/check.js';
import { directoryVolumeName } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { NodeExclusion, PlacementRequest } from '../../../scheduler/placement.js';
import type { Replica } from '../../../scheduler/volume-locations.js';
import type { View } from '../../../store/view.js';
import {
  type ClosedVolumes,
  closedVolumes,
  deferredNodeOf,
  holdingChangeOf,
  holdsTasks,
  replacesData,
  replicaOf,
} from '../../volumes/changes.js';
import { unrecordedProjectMountsOf } from '../../volumes/host-directories.js';
import { namedMountsOf, volumeNamesByNode } from '../../volumes/task-volumes.js';
import type { ReconcileContext } from '../context.js';
import { shouldRestart } from '../restarts/restart-attempts.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isTaskEnded } from '../slots/task-state.js';
import type { VolumeGroup, VolumePlacement } from './volumes.js';

const replicaIn = ({ service }: ServiceReconciler, slot: number): Replica => ({
  serviceName: service.Spec?.Name ?? '',
  slot,
});

/**
 * Plans the slots whose volumes are changing, and returns them: no other rule applies to those. Each gets one successor, which starts once the change is
 * done; that of a move is prepared on the new node before. If the change fails, the successor goes, and the slot gets a task where its data still is.
 */
export function followVolumeChanges(reconciler: ServiceReconciler): ReadonlySet<Slot> {
  const { view } = reconciler.context;
  const held = new Set<Slot>();
  if (reconciler.jobIteration !== undefined) return held;
  for (const slot of reconciler.slots.values()) {
    dropSuccessorsOfFailedChanges(reconciler, slot);
    const change =
      view.count('VolumeChange') > 0 && holdingChangeOf(view, replicaIn(reconciler, slot.number), slot.nodeID);
    if (!change) continue;
    held.add(slot);
    holdSlot(reconciler, slot, change);
  }
  return held;
}

function holdSlot(reconciler: ServiceReconciler, slot: Slot, { ID, Phase }: VolumeChange): void {
  const others = slot.live.filter((task) => task.VolumeChangeID !== ID && !reconciler.isNew(task));
  const hasEndedForGood = (task: Task) => isTaskEnded(task) && !shouldRestart(reconciler, task);
  if (others.length > 0 && others.every(hasEndedForGood)) {
    for (const task of [...slot.live]) reconciler.stopTask(slot, task, others.includes(task) ? 'shutdown' : 'remove');
    return;
  }
  if (others.length > 0 && !slot.live.some((task) => task.VolumeChangeID === ID)) {
    const successor = reconciler.createTask(slot, { replaces: slot.runningTask ?? others[0]! });
    Object.assign(successor, { DesiredState: 'ready', VolumeChangeID: ID });
  }
  for (const task of others) {
    if (task.NodeID === '') reconciler.stopTask(slot, task, 'remove');
    else if (Phase !== 'preparing') reconciler.stopTask(slot, task);
  }
}

function dropSuccessorsOfFailedChanges(reconciler: ServiceReconciler, slot: Slot): void {
  const isLeftOver = ({ VolumeChangeID, DesiredState }: Task) => {
    if (VolumeChangeID === undefined || DesiredState !== 'ready') return false;
    const change = reconciler.context.view.get('VolumeChange', VolumeChangeID);
    return change === undefined || change.Phase === 'failed';
  };
  for (const task of slot.live.filter(isLeftOver)) {
    reconciler.stopTask(slot, task, 'remove');
    if (slot.live.length === 0) reconciler.createTask(slot, { replaces: task });
  }
}

/** Also a node that is drained, while the data of the task is to leave it, or could not. */
export function mayUseItsNode({ view, nodes }: ReconcileContext, task: Task): boolean {
  const condition = nodes.condition(task.NodeID);
  return condition === 'usable' || (condition === 'drained' && deferredNodeOf(view, replicaOf(task)) === task.NodeID);
}

/** The change that the task was created for, while that holds it back. */
export function awaitedChangeOf(view: View, { VolumeChangeID }: Task): VolumeChange | undefined {
  const change = VolumeChangeID === undefined ? undefined : view.get('VolumeChange', VolumeChangeID);
  return change !== undefined && holdsTasks(change) ? change : undefined;
}

/** `reopenedNodeID`: a node that is drained or paused, and takes these tasks all the same. */
export type ChangeGroup = VolumeGroup & { reopenedNodeID?: string };

/** The requests, grouped by what volumes and their moves allow. */
export function groupsWithChanges(
  reconciler: ServiceReconciler,
  spec: TaskSpec,
  requests: readonly PlacementRequest[],
  volumes: VolumePlacement,
): ChangeGroup[] {
  const { view } = reconciler.context;
  if (view.count('VolumeChange') + view.count('VolumeCopy') === 0) return volumes.groupsOf(reconciler, spec, requests);
  const closed = closedVolumes(view);
  const implicit = volumes.implicitMounts.get(reconciler.service.Spec?.Name ?? '') ?? [];
  const mounts = [...namedMountsOf(spec), ...implicit, ...unrecordedMountsOf(reconciler.service.Spec!)];
  const judged = requests.map((request) => {
    const replica = replicaIn(reconciler, request.slot ?? 0);
    const task = reconciler.slots.get(String(replica.slot))?.live.find(({ ID }) => ID === request.id);
    const deferred = view.get('Node', deferredNodeOf(view, replica) ?? '');
    const awaited = task && awaitedChangeOf(view, task);
    return {
      request,
      to: awaited?.ToNodeID,
      reopened: deferred && !isActive(deferred) ? deferred.ID : undefined,
      exclusions: awaited ? untilInstalled(view, awaited) : closedNodesFor(view, closed, mounts, replica),
    };
  });
  const keyOf = ({ to, reopened, exclusions }: (typeof judged)[number]) =>
    JSON.stringify([to, reopened, exclusions.map(({ why }) => why)]);
  return [...Map.groupBy(judged, keyOf).values()].flatMap((alike): ChangeGroup[] => {
    const { to, reopened, exclusions } = alike[0]!;
    const only = to ?? reopened;
    const some = alike.map(({ request }) => ({ ...request, targetNodeID: request.targetNodeID || only }));
    if (to !== undefined) return [{ requests: some, exclusions }];
    return volumes.groupsOf(reconciler, spec, some).map((group) => ({
      ...group,
      exclusions: [...exclusions, ...(group.exclusions ?? [])],
      ...(reopened !== undefined && { reopenedNodeID: reopened }),
    }));
  });
}

/** The engine fills an empty volume from the image when it creates a container, which must not happen during the swap. A move waits for that first. */
function untilInstalled(view: View, change: VolumeChange): NodeExclusion[] {
  return replacesData(change) ? exclusionOf(view, change.ToNodeID, volumeNamesOf(change)[0]!, change.Kind) : [];
}

/** No record locates these project directories, but they too go to the trash and come back, each by itself or with a parent. */
function unrecordedMountsOf(spec: ServiceSpec): Mount[] {
  return unrecordedProjectMountsOf(spec)
    .flatMap(({ path }) => path.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/')))
    .map((path) => complete('Mount', { Source: directoryVolumeName(path) }));
}

function closedNodesFor(view: View, closed: ClosedVolumes[], mounts: Mount[], replica: Replica): NodeExclusion[] {
  return mounts.flatMap(({ Source }) => {
    const nameOn = volumeNamesByNode(view, Source, replica);
    return closed.flatMap(({ nodeID, names, kind }) => {
      const volume = nameOn(nodeID ?? '');
      if (names.includes(volume)) return exclusionOf(view, nodeID, volume, kind);
      // A template may give each node a name of its own.
      const nodeIDs = nodeID === undefined && hasTemplate(Source) ? Array.from(view.list('Node'), ({ ID }) => ID) : [];
      return nodeIDs.flatMap((id) => (names.includes(nameOn(id)) ? exclusionOf(view, id, nameOn(id), kind) : []));
    });
  });
}

function exclusionOf(view: View, nodeID: string | undefined, volume: string, kind: string): NodeExclusion[] {
  const node = view.get('Node', nodeID ?? '');
  if (node === undefined && nodeID !== undefined) return [];
  const text = `the volume ${volume}${node ? ` on ${nodeDisplayName(node)}` : ''} is part of a ${kind}`;
  const nodeIDs = new Set((node ? [node] : [...view.list('Node')]).map(({ ID }) => ID));
  return [{ nodeIDs, why: explained(text, reason('volume-moving', { volume }, node ? [node] : [])) }];
}
