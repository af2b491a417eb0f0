import { isDeepStrictEqual } from 'node:util';
import { diskTroubleOf } from '../../../model/node/disks.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { lacksHttpPort, routeSettingsOf, servicesWithOtherUrlPorts } from '../../../model/service/http-backends.js';
import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { priorityOf } from '../../../model/service/placement-labels.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import { awaitsPorts, lacksNeededPort } from '../../../model/task/readiness.js';
import { isDesiredUp, isFinal } from '../../../model/task/task-states.js';
import type { Cluster, Node, Service, Task, Volume, VolumeChange } from '../../../model/types.js';
import { unpinnedLabel } from '../../../model/volume/host-mounts.js';
import { isHeldBack } from '../../../model/volume/overlap.js';
import type { Change, View } from '../../../store/view.js';
import { namespaceServicesOf } from '../../reconcile/placement/shared-namespaces.js';
import { earliestOf, type Plan } from '../../reconcile/plan/plan.js';
import { allServiceIDs } from '../../reconcile/reconcile.js';

/**
 * Which services are to be planned next. Only saves work: what is decided about a service follows from the state alone, and a new
 * leader starts with all of them.
 */
export class ReconcileQueue {
  #all = true;
  #due = new Set<string>();
  /** The last plan had no room for them. */
  #deferred: ReadonlySet<string> = new Set();
  /** See Plan. */
  readonly #unplaced = new Set<string>();
  readonly #awaitingProgress = new Set<string>();
  readonly #awaitedServices = new Map<string, ReadonlySet<string>>();
  readonly #wakeTimes = new Map<string, number>();
  /** Nodes that had room for all their tasks when last checked, and have not changed since. New tasks are only placed where there is room. */
  readonly #nodesWithinCapacity = new Set<string>();
  /** A queue for a state that needs no plan: only later changes make services due. */
  static upToDate(view: View): ReconcileQueue {
    const queue = new ReconcileQueue();
    queue.#all = false;
    for (const { NodeID, ServiceID } of view.list('Task')) if (NodeID === '') queue.#unplaced.add(ServiceID);
    for (const one of view.list('Service')) {
      const dependencies = dependenciesOf(one.Spec?.Labels ?? {}).map(({ service }) => service);
      const awaited = [...dependencies, ...namespaceServicesOf(view, one)];
      if (awaited.length > 0) queue.#awaitedServices.set(one.ID, new Set(awaited));
    }
    for (const { ID } of view.list('Service')) queue.#awaitingProgress.add(ID); // any of them may be in the middle of an update
    return queue;
  }

  add(services: Iterable<string>): void {
    for (const id of services) this.#due.add(id);
  }

  /** Removes and returns what is due at `now`: ids of services, `'all'`, or undefined for nothing. */
  take(now: number): Set<string> | 'all' | undefined {
    for (const [id, at] of this.#wakeTimes) {
      if (at > now) continue;
      this.#wakeTimes.delete(id);
      this.#due.add(id);
    }
    const due = this.#due;
    for (const id of this.#deferred) {
      due.delete(id);
      due.add(id); // last: a service that takes many plans does not keep the others waiting
    }
    this.#due = new Set();
    this.#deferred = new Set();
    if (this.#all) {
      this.#all = false;
      return 'all';
    }
    return due.size === 0 ? undefined : due;
  }

  /** Nodes whose tasks `reconcile` need not count. */
  get nodesWithinCapacity(): ReadonlySet<string> {
    return this.#nodesWithinCapacity;
  }

  /** Removes and returns one of the services that are due at `now`. */
  takeOne(now: number, view: View): Set<string> | undefined {
    let due = this.take(now);
    if (due === 'all') due = allServiceIDs(view);
    const [first, ...rest] = due ?? [];
    this.add(rest);
    return first === undefined ? undefined : new Set([first]);
  }

  /** Records when the services of a plan are due again. Call it before the plan is committed, so that changes in the meantime are not missed. */
  recordPlan(taken: Set<string> | 'all', plan: Plan): void {
    for (const noted of [this.#unplaced, this.#awaitingProgress, this.#awaitedServices, this.#wakeTimes]) {
      if (taken === 'all') noted.clear();
      else for (const id of taken) noted.delete(id);
    }
    for (const id of plan.unplaced) this.#unplaced.add(id);
    for (const id of plan.awaitingProgress) this.#awaitingProgress.add(id);
    for (const [id, names] of plan.awaitedServices) this.#awaitedServices.set(id, names);
    for (const [id, at] of plan.wakeTimes) this.#wakeTimes.set(id, at);
    for (const id of plan.nodesWithinCapacity) this.#nodesWithinCapacity.add(id);
    this.#deferred = plan.deferred;
  }

  /** When the next service is due even if nothing changes. */
  nextWakeAt(): number | undefined {
    return earliestOf(this.#wakeTimes.values());
  }

  /** Whether anything is due after the change. */
  recordChange({ kind, id, before, after }: Change, view: View): boolean {
    if (kind === 'Volume' && (after as Volume | undefined)?.SupersededBy)
      this.#addServicesOnNode((after as Volume).NodeID, view);
    if (kind === 'NodePaths') this.add([...view.tasksOfNode(id)].filter(isHeldBack).map(({ ServiceID }) => ServiceID));
    if (kind === 'Cluster') this.add(servicesWithOtherUrlPorts(before as Cluster, after as Cluster));
    if (kind === 'ComposeTakeover') this.add(view.get(kind, id)?.ServiceIDs ?? []);
    if (kind === 'Service') {
      this.#due.add(id);
      this.#addDependents(((after ?? before) as Service).Spec?.Name ?? '');
      if (before && after && claimsOf(before as Service) !== claimsOf(after as Service)) this.add(this.#unplaced);
    } else if (kind === 'Task') this.#recordTaskChange(before as Task | undefined, after as Task | undefined, view);
    else if (kind === 'Node') this.#recordNodeChange(id, before as Node | undefined, after as Node | undefined, view);
    else if (kind === 'VolumeChange') {
      const { Uses } = (after ?? before) as VolumeChange;
      this.add([...Uses.flatMap((use) => view.byName('Service', use.ServiceName)?.ID ?? []), ...this.#unplaced]);
    } else if (
      kind === 'NodePaths' ||
      (kind === 'Lease' && !after) ||
      kind === 'VolumeCopy' ||
      kind === 'VolumeLocation' ||
      (kind === 'Volume' && !((after ?? before) as Volume).Description?.Anonymous)
    )
      this.add(this.#unplaced); // a volume that a task waited for may be there, or given up
    else if (kind === 'Cluster' && planningFields(before as Cluster) !== planningFields(after as Cluster)) {
      this.#all = true;
    } else if (
      kind === 'Cluster' &&
      !isDeepStrictEqual((before as Cluster)?.MassSilence, (after as Cluster)?.MassSilence)
    )
      this.add(this.#unplaced);
    return this.#all || this.#due.size > 0;
  }

  #recordTaskChange(before: Task | undefined, after: Task | undefined, view: View): void {
    const { ServiceID, ServiceName } = (after ?? before)!;
    const hasStarted = before?.Status?.ContainerStatus?.PID !== after?.Status?.ContainerStatus?.PID;
    const hasOtherState =
      before?.Status?.State !== after?.Status?.State || before?.DesiredState !== after?.DesiredState;
    const hasOtherPorts = before?.Status?.Listening?.Ports.length !== after?.Status?.Listening?.Ports.length;
    if (hasStarted || hasOtherState || hasOtherPorts || (after && isHeldBack(after))) this.#addDependents(ServiceName);
    const unplaced = [before, after].find((task) => task?.NodeID === '');
    const shared = unplaced && namespaceService(unplaced.Spec?.ContainerSpec?.OptionLabels ?? {});
    const lender = shared && view.byName('Service', shared);
    if (lender) this.#due.add(lender.ID); // it may have to come to this task's data, or no longer
    if (affectsPlan(before, after, this.#awaitingProgress.has(ServiceID))) this.#due.add(ServiceID);
    if (view.get('Service', ServiceID)?.CanaryStatus?.TaskIDs.includes((after ?? before)!.ID)) this.#due.add(ServiceID);
    if (before?.SparedAs !== undefined && after !== undefined && after.SparedAs === undefined) {
      // Others may have waited for its room, and the node may have come back smaller.
      this.add(this.#unplaced);
      if (isDesiredUp(after) && this.#nodesWithinCapacity.delete(after.NodeID))
        this.#addServicesOnNode(after.NodeID, view);
    }
    const occupied = before !== undefined && !isFinal(before.Status?.State ?? '');
    const freed = occupied && (after === undefined || isFinal(after.Status?.State ?? ''));
    if (!freed) return;
    this.add(this.#unplaced);
    if (!this.#nodesWithinCapacity.has(before.NodeID)) this.#addServicesOnNode(before.NodeID, view); // for others there may be room now
  }

  /** A changed node concerns the services with tasks on it, those with tasks that no node has room for, and global ones. */
  #recordNodeChange(id: string, before: Node | undefined, after: Node | undefined, view: View): void {
    if (before?.Status?.HasUncheckedTasks && !after?.Status?.HasUncheckedTasks)
      for (const task of view.tasksOfNode(id)) if (task.SparedAs !== undefined) this.#due.add(task.ServiceID);
    if (
      before !== undefined &&
      after !== undefined &&
      isDeepStrictEqual(placementFields(before), placementFields(after))
    )
      return;
    this.#nodesWithinCapacity.delete(id);
    this.#addServicesOnNode(id, view);
    this.add(this.#unplaced);
    for (const { ID, Spec } of view.list('Service')) {
      if (isGlobal(Spec?.Mode)) this.#due.add(ID);
    }
  }

  /** Services that wait for this one. */
  #addDependents(name: string): void {
    for (const [id, names] of this.#awaitedServices) if (names.has(name)) this.#due.add(id);
  }

  #addServicesOnNode(nodeID: string, view: View): void {
    for (const task of view.tasksOfNode(nodeID)) this.#due.add(task.ServiceID);
  }
}

/**
 * Whether a changed task requires a new plan for its service. Most status reports do not: otherwise a service would be planned several times a
 * second while its tasks start.
 */
function affectsPlan(before: Task | undefined, after: Task | undefined, awaitingProgress: boolean): boolean {
  if (before === undefined || after === undefined || before.Version?.Index !== after.Version?.Index) return true;
  if (after.SparedAs !== undefined) return true; // its stand-in may be waiting for it to serve
  const [was, is] = [before.Status?.State ?? '', after.Status?.State ?? ''] as const;
  if (isFinal(was) !== isFinal(is) || lacksHttpPort(before) !== lacksHttpPort(after)) return true;
  if (after.Status?.LocalRestarts) return true; // an update may have failed, or waits for it to be healthy again
  if (after.Http?.Ports.some(({ FormerPort }) => FormerPort !== 0) && lacksNeededPort(after)) return true;
  if (is === 'pending' && hasReason(after.Status, 'address-in-use')) return true; // a spared task may have to give it up
  if (hasReason(after.Status, 'unmanaged-predecessor')) return true; // it may be held needlessly
  if (awaitingProgress && (awaitsPorts(before) || isHeldBack(after) || hasReason(after.Status, 'lease-held')))
    return true;
  // A repeated update has no status until a plan finds that its task does not listen.
  if (after.Readiness?.IsRequired && awaitsPorts(after)) return true;
  // Its successor is judged by what it reports.
  if (after.Probe?.IsReference || (awaitingProgress && before.Status?.Listening?.IsUnused)) return true;
  const awaited = after.DesiredState === 'ready' ? 'ready' : 'running';
  // An update also waits for a task that replaces none, such as an added replica, if that must listen.
  const holdsUpdate = after.ReplacesTaskID !== '' || after.IsTrial || after.Readiness?.IsRequired === true;
  return awaitingProgress && is === awaited && was !== awaited && holdsUpdate;
}

/** What decides whether others wait for the service's volumes, and whether they may displace its tasks. */
function claimsOf({ Spec }: Service): string {
  return [
    volumePlacementOf(Spec?.Labels ?? {}) !== 'ignore',
    Spec?.Labels[unpinnedLabel.name],
    priorityOf(Spec),
    Spec?.TaskTemplate?.RestartPolicy?.Condition === 'none',
  ].join();
}

/** The fields that determine whether tasks may be placed on a node, and stay there. */
function placementFields(node: Node): unknown {
  const { TLSInfo: _, Http: __, ...description } = node.Description ?? {};
  return [node.Spec, description, node.Status?.State, node.Status?.Addr, diskTroubleOf(node), node.VolumeCheck];
}

function planningFields(cluster: Cluster | undefined): string {
  const { Orchestration, TaskDefaults, Labels } = cluster?.Spec ?? {};
  return JSON.stringify([Orchestration, TaskDefaults, Labels, routeSettingsOf(cluster)]);
}
