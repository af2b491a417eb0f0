import type { ReconcileContext } from '../../manager/reconcile/context.js';
import { nodePoolOf, occupancyOf } from '../../manager/reconcile/placement/placement.js';
import { isBeingMoved } from '../../manager/reconcile/placement/rebalancing.js';
import { VolumePlacement } from '../../manager/reconcile/placement/volumes.js';
import { ServiceReconciler } from '../../manager/reconcile/service-reconciler.js';
import type { Slot } from '../../manager/reconcile/slots/slot.js';
import { isOlder } from '../../manager/reconcile/slots/task-state.js';
import { parseTime } from '../../manager/reconcile/time.js';
import { isSuccessor } from '../../manager/reconcile/updates/rolling-update.js';
import { hasDataOnNode } from '../../manager/volumes/service-data.js';
import { isOneOf } from '../../model/collections.js';
import { explained, reason } from '../../model/reasons/reasons.js';
import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { isBinpacked } from '../../model/service/placement-labels.js';
import { isAttachedToHost } from '../../model/service/service-networks.js';
import { isTaskReady } from '../../model/task/readiness.js';
import { hasExited } from '../../model/task/restart-policy.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Service, Task } from '../../model/types.js';
import { computePlacement } from '../../scheduler/compute-placement.js';
import type { Candidate, NodePool } from '../../scheduler/nodes.js';
import type { PlacementGroup } from '../../scheduler/placement.js';
import { spreadOf } from '../../scheduler/spread.js';
import type { View } from '../../store/view.js';
import { rebalancingLabels } from './labels.js';

/** A task that has run for less may be one of many that just came back. */
const settled_ms = 3_000;

/** After a task did not start elsewhere, its service stays as it is for so long. */
const retry_ms = 600_000;

export interface Moves {
  tasks: readonly Task[];
  /** Services that need no further move until a node changes. */
  settled: readonly string[];
  /** By service: when the update delay after its last move is over, in milliseconds since 1970. */
  delayed: ReadonlyMap<string, number>;
}

/**
 * Chooses up to `count` tasks that would be placed on another node if they were placed now: the placement that new tasks get decides, so that both
 * always agree. Each move makes the cluster more even, so that they come to an end. Nodes that are `onProbation` neither get nor lose a task.
 */
export function chooseMoves(
  context: ReconcileContext,
  services: Iterable<Service>,
  count: number,
  onProbation: ReadonlySet<string> = new Set(),
): Moves {
  const { view } = context;
  const nodePool = nodePoolOf(context);
  for (const { NodeID } of movingTasks(view)) nodePool.get(NodeID)!.tasks--;
  const shared = sharedServices(view);
  const volumes = new VolumePlacement(context);
  const tasks: Task[] = [];
  const settled: string[] = [];
  const delayed = new Map<string, number>();
  for (const service of services) {
    if (tasks.length >= count) break;
    if (!mayMove(service) || shared.has(service.Spec?.Name ?? '')) {
      settled.push(service.ID);
      continue;
    }
    const reconciler = new ServiceReconciler(context, service);
    const { updatePolicy } = reconciler;
    const slots = [...reconciler.slots.values()];
    const successors = slots.flatMap(({ live }) => live.filter(isSuccessor));
    const isBusy =
      slots.some(({ live }) => live.length > 1 || live.some(isBeingMoved)) ||
      successors.some((task) => task.NodeID !== '' && !isTaskReady(task));
    if (isBusy) continue;
    if (slots.some((slot) => hasFailedLately(slot, context.now))) {
      settled.push(service.ID);
      continue;
    }
    const startedAt = successors.reduce((last, { Status }) => Math.max(last, parseTime(Status?.RunningAt) ?? 0), 0);
    if (startedAt <= context.now && startedAt + updatePolicy.delay_ms > context.now) {
      delayed.set(service.ID, startedAt + updatePolicy.delay_ms);
      continue;
    }
    // Evenness is not worth the last task that serves.
    const spare =
      service.Spec?.UpdateConfig?.Order === 'stop-first' ? slots.filter((slot) => slot.runningTask).length - 1 : count;
    const limit = Math.min(count - tasks.length, updatePolicy.parallelism, spare);
    const moved = new ServiceMoves(reconciler, nodePool, volumes, onProbation).choose(limit);
    if (moved === 'settled') settled.push(service.ID);
    else tasks.push(...moved);
  }
  return { tasks, settled, delayed };
}

export function movingTasks(view: View): Task[] {
  const itemized = [...view.list('Node')].flatMap(({ ID }) => [...view.allocationOf(ID).itemized]);
  return itemized.filter((task) => isBeingMoved(task) && isDesiredUp(task));
}

/** Services whose namespaces others share: all would have to move at once. */
function sharedServices(view: View): ReadonlySet<string> {
  return new Set([...view.list('Service')].flatMap(({ Spec }) => namespaceService(Spec?.Labels ?? {}) ?? []));
}

/** Whether the service's tasks can be replaced elsewhere without an interruption. */
function mayMove({ Spec, UpdateStatus }: Service): boolean {
  const replicas = Spec?.Mode?.Replicated?.Replicas ?? 0;
  const template = Spec?.TaskTemplate;
  if (!Spec || replicas === 0 || !template?.ContainerSpec || rebalancingLabels.service.read(Spec.Labels) === 'off')
    return false;
  if (isBinpacked({ Spec })) return false;
  // With one replica, two would run for a moment: only where updates do that, too.
  const startsFirst = Spec.UpdateConfig?.Order === 'start-first' && template.LeaseMilliseconds === undefined;
  if (replicas === 1 && !startsFirst) return false;
  if (template.RestartPolicy?.Condition === 'none') return false;
  if (isOneOf(UpdateStatus?.State, ['updating', 'paused', 'rollback_started', 'rollback_paused'])) return false;
  if (Spec.EndpointSpec?.Ports.some(({ PublishMode }) => PublishMode === 'host')) return false;
  if (isAttachedToHost(Spec)) return false;
  return namespaceService(Spec.Labels) === undefined;
}

/** Whether the successor of a moved task did not start elsewhere, or ended there. A later change of the nodes may have mended that. */
function hasFailedLately(slot: Slot, now: number): boolean {
  const tasks = [...slot.tasks()];
  return tasks.some(
    ({ ID, Rebalancing, UpdatedAt }) =>
      Rebalancing !== '' &&
      now - (parseTime(UpdatedAt) ?? 0) < retry_ms &&
      (Rebalancing === 'failed' || tasks.some((other) => other.ReplacesTaskID === ID && hasExited(other))),
  );
}

class ServiceMoves {
  readonly #running: Map<string, number>;
  readonly #group: Omit<PlacementGroup, 'running' | 'requests'>;
  readonly #hasSpread: boolean;

  constructor(
    private readonly reconciler: ServiceReconciler,
    private readonly nodePool: NodePool,
    private readonly volumes: VolumePlacement,
    private readonly onProbation: ReadonlySet<string>,
  ) {
    const { running, leaving, failures } = occupancyOf(reconciler);
    this.#running = new Map(running);
    this.#group = { serviceID: reconciler.service.ID, spec: reconciler.taskTemplate, leaving, failures };
    this.#hasSpread = spreadOf(reconciler.taskTemplate) !== undefined;
  }

  /** `settled`: none is better off elsewhere. */
  choose(count: number): Task[] | 'settled' {
    const { now, nodes, context } = this.reconciler;
    let movable = [...this.reconciler.slots.values()].flatMap(({ runningTask }) => {
      const isMovable =
        runningTask !== undefined &&
        nodes.condition(runningTask.NodeID) === 'usable' &&
        !this.onProbation.has(runningTask.NodeID);
      return isMovable && runningTask.Rebalancing === '' && !hasDataOnNode(context.view, runningTask)
        ? [runningTask]
        : [];
    });
    const chosen: Task[] = [];
    while (chosen.length < count && movable.length > 0) {
      // The youngest first: those came while a node was away, and have the least in caches and connections.
      movable.sort((a, b) => this.#loadOf(b) - this.#loadOf(a) || (isOlder(a, b) ? 1 : -1));
      const task = movable.shift()!;
      if (now - (parseTime(task.Status?.RunningAt) ?? 0) < settled_ms) return chosen;
      if (this.#move(task)) chosen.push(task);
      // All tasks have the same choice of nodes. So if one stays, those on its node do, and without preferences all on less loaded nodes.
      else if (this.#hasSpread) movable = movable.filter(({ NodeID }) => NodeID !== task.NodeID);
      else break;
    }
    return chosen.length === 0 ? 'settled' : chosen;
  }

  /** Tasks of the service on its node, then all tasks there. */
  #loadOf({ NodeID }: Task): number {
    return (this.#running.get(NodeID) ?? 0) * 2 ** 21 + (this.nodePool.get(NodeID)?.tasks ?? 0);
  }

  /** Places the task as if it were new. Whether it gets a better node than its own; then it counts there. */
  #move(task: Task): boolean {
    const home = this.nodePool.get(task.NodeID)!;
    const others = (this.#running.get(task.NodeID) ?? 1) - 1;
    home.unreserve(task);
    home.tasks--;
    this.#running.set(task.NodeID, others);
    const request = { id: task.ID, slot: task.Slot, ...(this.#hasSpread && { preferredNodeID: task.NodeID }) };
    const exclusions = this.volumes.exclusionsOf(this.reconciler, this.#group.spec, task.Slot);
    if (this.onProbation.size > 0)
      exclusions.push({ nodeIDs: this.onProbation, why: explained('on probation', reason('node-unavailable', {})) });
    const { placed } = computePlacement(this.nodePool, [
      { ...this.#group, running: this.#running, requests: [request], exclusions },
    ]);
    const place = placed.get(task.ID);
    const target = place && this.nodePool.get(place.nodeID);
    home.reserve(task); // until it has stopped
    if (target !== undefined && target !== home && (this.#hasSpread || this.#isBetter(target, home))) {
      this.#running.set(target.node.ID, (this.#running.get(target.node.ID) ?? 0) + 1);
      return true;
    }
    if (target !== undefined) {
      target.unreserve({ ...task, AssignedGenericResources: place!.generic });
      target.tasks--;
    }
    home.tasks++;
    this.#running.set(task.NodeID, others + 1);
    return false;
  }

  /** Whether the task, which is counted at the target already, makes the cluster more even there than at its former node. */
  #isBetter(target: Candidate, home: Candidate): boolean {
    const ofService = (this.#running.get(target.node.ID) ?? 0) - (this.#running.get(home.node.ID) ?? 0);
    return ofService < 0 || (ofService === 0 && target.tasks - 1 < home.tasks);
  }
}
