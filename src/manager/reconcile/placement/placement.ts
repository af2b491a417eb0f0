import { isEncrypted } from '../../../model/network/encrypted-networks.js';
import { areSameReasons, type Explanation, explained, hasReason, reason } from '../../../model/reasons/reasons.js';
import { recoveryLabels } from '../../../model/recovery.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { imageReferences } from '../../../model/service/image-pin.js';
import { isBinpacked, priorityOf } from '../../../model/service/placement-labels.js';
import { isNetworkAttachment } from '../../../model/task/network-attachment.js';
import { containerName } from '../../../model/task/task-names.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { Task, TaskSpec, TaskStatus } from '../../../model/types.js';
import { computePlacement } from '../../../scheduler/compute-placement.js';
import { NodePool } from '../../../scheduler/nodes.js';
import {
  failuresUntilAvoided,
  type Placement,
  type PlacementGroup,
  type PlacementRequest,
} from '../../../scheduler/placement.js';
import { isSummed } from '../../../store/node-tasks.js';
import { mustNotStartEmpty } from '../../volumes/lost-data.js';
import { exclusivePathsOf, overlapReason } from '../../volumes/overlap.js';
import { explainLostRival, rivalsOf } from '../../volumes/sole-writer.js';
import type { ReconcileContext } from '../context.js';
import { allocateAttachments } from '../networking/network-attachments.js';
import { servesUntilRelease } from '../restarts/previous-release.js';
import { mustRelocate } from '../restarts/replace-tasks.js';
import { formerUser, nodeOfRestart, reusedContainer } from '../restarts/reuse-container.js';
import { throttleStandIns } from '../restarts/throttle-stand-ins.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { exclusiveRunHold } from '../slots/one-off.js';
import type { Slot } from '../slots/slot.js';
import { nodeBeforeStop } from '../slots/suspension.js';
import { isTaskEnded } from '../slots/task-state.js';
import { parseTime } from '../time.js';
import { canariesAwaitedBy } from '../updates/canary-slots.js';
import { nodeOfTakeover, takeoverOf } from './compose-takeover.js';
import { awaitedDependency } from './dependencies.js';
import { displaceTasks, occupantsOf, preemptorOf, withPreemptor } from './priorities.js';
import { isBeingMoved } from './rebalancing.js';
import { recentFailures } from './recent-failures.js';
import { awaitingNamespaces, namespaceTask } from './shared-namespaces.js';
import { awaitedChangeOf, type ChangeGroup, groupsWithChanges } from './volume-changes.js';
import { VolumePlacement } from './volumes.js';
import { nodeOfWrittenFile } from './written-files.js';

type Group = PlacementGroup & ChangeGroup;

/** A task that needs a node: a new one, or one that is pending. */
interface UnplacedTask {
  task: Task;
  reconciler: ServiceReconciler;
  isNew: boolean;
  /** The running task of the slot, which it will replace. */
  runningTask: Task | undefined;
  /** The task of another service whose namespaces it will share. */
  namespaceTask?: Task | undefined;
  /** The task whose container it will reuse, if it gets that one's node. */
  former?: Task | undefined;
}

/**
 * Chooses nodes for all new and pending tasks, in one batch. A task that no node can take becomes or stays `pending`, with the reason in
 * its status.
 */
export function placeTasks(context: ReconcileContext, reconcilers: readonly ServiceReconciler[]): void {
  const unplacedTasks = new Map<string, UnplacedTask>();
  const groups: Group[] = [];
  const volumes = new VolumePlacement(context);
  for (const reconciler of reconcilers) groups.push(...groupsOf(reconciler, unplacedTasks, volumes));
  if (groups.length === 0) return;
  const { placed, unplaced, awaitingRoom } = placeGroups(context, groups, volumes);
  const nodeIDs = new Set<string>();
  for (const [id, place] of placed) {
    const unplacedTask = unplacedTasks.get(id)!;
    const { task, reconciler, runningTask } = unplacedTask;
    const rivals = rivalsOf(context.view, { ...task, NodeID: place.nodeID });
    const lostRival = explainLostRival(context.view, rivals);
    if (lostRival) {
      context.plan.awaitServices(task.ServiceID, [task.ServiceName]);
      leavePending(context, unplacedTask, lostRival, false);
      continue;
    }
    const attachments = allocateAttachments(task, context.view, context.addresses);
    if ('why' in attachments) {
      const stopsFirst = runningTask !== undefined && attachments.isResolvedBy(runningTask);
      leavePending(context, unplacedTask, attachments.why, stopsFirst);
      continue;
    }
    nodeIDs.add(place.nodeID);
    // Set even if the update order is stop-first now: it may change, and both tasks cannot run.
    const stopFirstReason =
      runningTask === undefined
        ? ''
        : overlapReason(context.view, { ...task, NodeID: place.nodeID }, runningTask) ||
          (place.stopFirst?.text ?? (unplacedTask.former === runningTask ? 'it may reuse its container' : ''));
    const status = assignedStatus(context, reconciler.updatePolicy.startFirst ? stopFirstReason : '');
    const ReusedContainerID = reusedContainer(unplacedTask.former, place, unplacedTask.namespaceTask);
    const ExpectedVolumes = volumes.expectedVolumes(reconciler, task, place.nodeID);
    const isRecoverable = (name: string) => mustNotStartEmpty(context.view, context.view.volumeOn(place.nodeID, name));
    const kept = volumes.keptVolumes(task, place.nodeID);
    const withData = volumes.volumesWithData(task, place.nodeID, ExpectedVolumes);
    const paths = volumes.hostPathsOf(reconciler)?.expectedPaths(task, place.nodeID) ?? [];
    // Such a move is given up: see moveTask.
    const movesNowhere = runningTask?.NodeID === place.nodeID && isBeingMoved(runningTask);
    const placement = {
      NodeID: place.nodeID,
      AssignedGenericResources: place.generic,
      NetworksAttachments: attachments,
      ...(ReusedContainerID && { ReusedContainerID }),
      ...(ExpectedVolumes.length > 0 && { ExpectedVolumes }),
      ...(ExpectedVolumes.some(isRecoverable) && { MustNotStartEmpty: true }),
      ...(paths.length > 0 && { ExpectedPaths: { Paths: paths } }),
      ...exclusivePathsOf(context.view, task, place.nodeID, kept.length > 0),
      ...(withData.length > 0 && { VolumesWithData: { Volumes: withData } }),
      ...(kept.length > 0 && { KeptVolumes: { Mounts: kept } }),
      ...((movesNowhere || takeoverOf(reconciler) || rivals.length > 0) && { DesiredState: 'ready' as const }),
      ...(stopFirstReason !== '' && { StopFirstReason: stopFirstReason, DesiredState: 'ready' as const }),
      ...(unplacedTask.namespaceTask && { NamespaceContainer: containerName(unplacedTask.namespaceTask) }),
      ...(place.displaces && { AwaitedTaskIDs: place.displaces.map(({ ID }) => ID), DesiredState: 'ready' as const }),
    };
    if (place.displaces) displaceTasks(reconciler, place.displaces);
    if (unplacedTask.isNew) Object.assign(task, placement, { Status: status });
    else {
      context.plan.changeTask(task, placement);
      context.plan.setStatus(task, status);
    }
  }
  for (const [id, why] of unplaced) {
    const unplacedTask = unplacedTasks.get(id)!;
    const { task, reconciler, runningTask } = unplacedTask;
    if (awaitingRoom.has(id) && awaitsNodeUntil(task) > context.now) reconciler.wakeAt(awaitsNodeUntil(task));
    const stopsFirst = runningTask !== undefined && !awaitingRoom.has(id) && mustRelocate(reconciler, runningTask);
    leavePending(context, unplacedTask, withPreemptor(context, task, why), stopsFirst);
  }
  for (const nodeID of nodeIDs) context.plan.checkNode(context.view.get('Node', nodeID)!);
}

/** Groups that may use a node which is closed to all others have a pool of their own, and take room on that node alone. */
function placeGroups(context: ReconcileContext, groups: readonly Group[], volumes: VolumePlacement): Placement {
  const locations = groups.some((group) => group.volumes !== undefined) ? volumes.locations() : undefined;
  const usual = groups.filter(({ reopenedNodeID }) => reopenedNodeID === undefined);
  const placement = computePlacement(nodePoolOf(context), usual, locations, occupantsOf(context));
  if (usual.length === groups.length) return placement;
  const others = groups.filter(({ reopenedNodeID }) => reopenedNodeID !== undefined);
  const pool = nodePoolOf(context, new Set(others.map(({ reopenedNodeID }) => reopenedNodeID)));
  const { placed, unplaced } = computePlacement(pool, others, locations);
  for (const [id, place] of placed) placement.placed.set(id, place);
  for (const [id, why] of unplaced) placement.unplaced.set(id, why);
  return placement;
}

/** One group for each spec: new tasks share the service's template, pending ones may have an older spec. */
function groupsOf(
  reconciler: ServiceReconciler,
  unplacedTasks: Map<string, UnplacedTask>,
  volumes: VolumePlacement,
): Group[] {
  const bySpec = new Map<TaskSpec, PlacementRequest[]>();
  let waitsFor: Explanation | false | undefined; // most services have no unplaced task
  let isOneOff = false;
  throttleStandIns(reconciler);
  for (const slot of reconciler.slots.values()) {
    for (const task of slot.live) {
      const newTask = reconciler.plan.newTask(task.ID);
      const isPending = task.NodeID === '' && !isFinal(task.Status?.State ?? '') && task.Spec !== null;
      if (newTask === undefined && (!isPending || slot.awaitsAdoption)) continue;
      const { runningTask } = slot;
      const unplacedTask: UnplacedTask = { task, reconciler, isNew: newTask !== undefined, runningTask };
      isOneOff = Boolean(task.OneOff);
      waitsFor ??=
        recoveryHold(reconciler) ?? (takeoverOf(reconciler) ? false : awaitedDependency(reconciler)) ?? false;
      // What the new version waits for does not hold up tasks of the stable one.
      const isHeld =
        waitsFor &&
        !canariesAwaitedBy(reconciler.service, slot.number) &&
        (!servesUntilRelease(reconciler, task) || recoveryHold(reconciler));
      const obstacle = isHeld
        ? waitsFor
        : (slot.throttled ??
          exclusiveRunHold(reconciler.context, task) ??
          volumes.hostPathsOf(reconciler)?.awaitedReports(task));
      if (obstacle) {
        leavePending(reconciler.context, unplacedTask, obstacle, false);
        continue;
      }
      const isCurrent = task.SpecVersion === reconciler.service.SpecVersion;
      const spec = isCurrent ? reconciler.taskTemplate : task.Spec!;
      const shared = namespaceService(spec.ContainerSpec?.OptionLabels ?? {});
      if (shared !== undefined) {
        if (!awaitedChangeOf(reconciler.context.view, task))
          unplacedTask.namespaceTask = namespaceTask(reconciler, shared, slot);
        if (unplacedTask.namespaceTask === undefined) {
          leavePending(reconciler.context, unplacedTask, awaitingNamespaces(shared), false);
          continue;
        }
      }
      unplacedTask.former = formerUser(reconciler, slot, task);
      unplacedTasks.set(task.ID, unplacedTask);
      bySpec.getOrInsert(spec, []).push({
        id: task.ID,
        slot: slot.number,
        targetNodeID: reconciler.isGlobal
          ? slot.nodeID
          : (unplacedTask.namespaceTask?.NodeID ??
            nodeOfTakeover(reconciler, slot.number) ??
            nodeOfWrittenFile(reconciler, task)),
        preferredNodeID: newTask?.preferredNodeID ?? nodeBeforeStop(reconciler, slot),
        sidecars: sidecarSpecsOf(reconciler, slot),
        findFormerNodeID: () => nodeWithImage(slot, spec),
        findHomeNodeID: (isAvoided) => nodeOfRestart(slot, unplacedTask.former, isAvoided),
        replaces: runningTask ?? (newTask && slot.stopping.findLast((one) => !isBeingMoved(one))), // that is not waited for
        startFirst: startsFirst(reconciler, task, runningTask)
          ? { awaitsDownNodes: awaitsNodeUntil(task) > reconciler.now }
          : undefined,
      });
    }
  }
  if (bySpec.size === 0) return [];
  const occupancy = occupancyOf(reconciler);
  return [...bySpec].flatMap(([spec, requests]) =>
    groupsWithChanges(reconciler, spec, requests, volumes).map((group) => ({
      serviceID: reconciler.service.ID,
      spec,
      ...group,
      isBinpacked: isBinpacked(reconciler.service),
      priority: priorityOf(reconciler.service.Spec),
      ...occupancy,
      ...(isOneOff && { priority: Number.MIN_SAFE_INTEGER }), // it displaces no task
    })),
  );
}

function sidecarSpecsOf({ context, service }: ServiceReconciler, slot: Slot): TaskSpec[] | undefined {
  const [main, ...sidecars] = context.units.unitOf(service.Spec?.Name ?? '', slot.number);
  return main?.service.ID === service.ID ? sidecars.map((one) => one.service.Spec!.TaskTemplate!) : undefined;
}

function recoveryHold({ service }: ServiceReconciler): Explanation | undefined {
  const why = recoveryLabels.hold.read(service.Spec?.Labels);
  return why ? explained(`held by the label ${recoveryLabels.hold}: ${why}`, reason('recovery-hold', {})) : undefined;
}

function startsFirst(reconciler: ServiceReconciler, task: Task, runningTask: Task | undefined): boolean {
  return runningTask !== undefined && reconciler.startsFirst(runningTask) && task.StopFirstReason === '';
}

/**
 * With start-first a successor may need a node that is down. It waits this long for the node to come back, before the running task is
 * stopped to make room.
 */
const nodeReturnTimeout_ms = 60_000;

function awaitsNodeUntil(task: Task): number {
  return (parseTime(task.CreatedAt) ?? 0) + nodeReturnTimeout_ms;
}

/** How many tasks of the service each node has: those that stay, those that may still run but will leave, and recent failures. A node that flaps counts as one where tasks fail. */
export function occupancyOf(reconciler: ServiceReconciler): Pick<PlacementGroup, 'running' | 'leaving' | 'failures'> {
  const running = new Map<string, number>();
  const leaving = new Map<string, number>();
  const failures = new Map<string, number>();
  const count = (map: Map<string, number>, nodeID: string) => map.set(nodeID, (map.get(nodeID) ?? 0) + 1);
  for (const slot of reconciler.slots.values()) {
    const stays = slot.live.at(-1);
    if (stays !== undefined && stays.NodeID !== '') count(running, stays.NodeID);
    for (const task of slot.live) if (task !== stays && task.NodeID !== '') count(leaving, task.NodeID);
    for (const task of slot.stopping) count(leaving, task.NodeID);
    const last = slot.newest;
    if (last === undefined) continue;
    for (const { NodeID } of recentFailures(last, reconciler.service.SpecVersion, reconciler.now))
      count(failures, NodeID);
  }
  for (const task of reconciler.beingRemoved) if (task.NodeID !== '' && !isTaskEnded(task)) count(leaving, task.NodeID);
  for (const nodeID of reconciler.nodes.flapping(reconciler.now))
    failures.set(nodeID, (failures.get(nodeID) ?? 0) + failuresUntilAvoided);
  return { running, leaving, failures };
}

/** All nodes, with the tasks that they have once the plan is applied. `reopened`: ids of nodes that count as active. */
export function nodePoolOf(context: ReconcileContext, reopened?: ReadonlySet<string | undefined>): NodePool {
  const encrypted = [...context.view.list('Network')].filter(isEncrypted);
  const pool = new NodePool(
    [...context.view.list('Node')].map((node) =>
      reopened?.has(node.ID) ? { ...node, Spec: { ...node.Spec!, Availability: 'active' } } : node,
    ),
    new Set(encrypted.map(({ ID }) => ID)),
  );
  const { view, plan } = context;
  for (const candidate of pool.candidates) {
    const allocation = view.allocationOf(candidate.node.ID);
    candidate.accountSum(allocation);
    if (allocation.itemized.size === 0) continue;
    for (const task of allocation.itemized)
      if (!isNetworkAttachment(task)) pool.account(task, plan.willBeDesiredUp(task));
  }
  for (const id of plan.changedTaskIDs) {
    const task = view.get('Task', id);
    if (task && isSummed(task) && !plan.willBeDesiredUp(task)) pool.get(task.NodeID)?.accountStop(task);
  }
  return pool;
}

/** Records why a task has no node. `stopsFirst`: it can get one only after the slot's running task has stopped. */
function leavePending(
  context: ReconcileContext,
  { task, reconciler, isNew, runningTask }: UnplacedTask,
  why: Explanation,
  stopsFirst: boolean,
): void {
  context.plan.unplaced.add(reconciler.service.ID);
  const PredecessorPreemptedBy = preemptorOf(context.view, task);
  if (isNew) {
    Object.assign(task, { Status: pendingStatus(context, why), PredecessorPreemptedBy });
    if (runningTask !== undefined) task.DesiredState = 'ready';
    if (stopsFirst) task.StopFirstReason = why.text;
    return;
  }
  keepPending(context, task, why);
  if (task.PredecessorPreemptedBy !== PredecessorPreemptedBy) context.plan.changeTask(task, { PredecessorPreemptedBy });
  if (stopsFirst && task.StopFirstReason === '') context.plan.changeTask(task, { StopFirstReason: why.text });
}

/** Of a task that has a node. */
export function assignedStatus(context: ReconcileContext, stopFirstReason = ''): TaskStatus {
  const why = stopFirstReason === '' ? '' : `; it starts once the previous task has stopped: ${stopFirstReason}`;
  return { ...emptyStatus(context), State: 'assigned', Message: `scheduler assigned task to node${why}` };
}

/** Records why a stored task cannot get a node or an address, if that is news. */
export function keepPending(context: ReconcileContext, task: Task, why: Explanation): void {
  if (task.Status?.Err !== why.text || !areSameReasons(task.Status.Reasons, why.reasons))
    context.plan.setStatus(task, pendingStatus(context, why));
}

function pendingStatus(context: ReconcileContext, { text, reasons }: Explanation): TaskStatus {
  return { ...emptyStatus(context), State: 'pending', Message: 'pending task scheduling', Err: text, Reasons: reasons };
}

function emptyStatus(context: ReconcileContext): Omit<TaskStatus, 'State'> {
  return {
    Timestamp: new Date(context.now).toISOString(),
    Message: '',
    Err: '',
    Reasons: [],
    ContainerStatus: null,
    PortStatus: null,
    Addresses: [],
    AppliedBy: '',
    AppliedAt: '',
    RunningAt: '',
  };
}

/** The node on which a task of the slot last had the images of this spec. */
function nodeWithImage({ ended, stopping, live }: Slot, spec: TaskSpec): string | undefined {
  const hasImages = (task: Task) =>
    hadImage(task) && imageReferences(task.Spec).join() === imageReferences(spec).join();
  return (live.findLast(hasImages) ?? stopping.findLast(hasImages) ?? ended.findLast(hasImages))?.NodeID;
}

/** On a disk without any space, failed creations push the task that ran out of the history. */
const hadImage = ({ Status }: Task) =>
  Boolean(Status?.RunningAt || Status?.ContainerStatus?.ContainerID) || hasReason(Status, 'create-failed');
