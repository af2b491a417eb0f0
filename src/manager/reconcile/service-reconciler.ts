import { complete } from '../../model/encoding/codec.js';
import { newID } from '../../model/ids.js';
import { constraintMatcher } from '../../model/node/constraints.js';
import type { LabelledPorts } from '../../model/service/http-backends.js';
import { currentIterationOf, isOfIteration } from '../../model/service/job-iterations.js';
import { isGlobal, isJob } from '../../model/service/service-mode.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import type { RestartPolicy } from '../../model/task/restart-policy.js';
import { restartTotalOf } from '../../model/task/restart-total.js';
import type { Node, ProbeRequest, Service, Task, TaskSpec } from '../../model/types.js';
import type { ReconcileContext } from './context.js';
import { changedHttpPorts, newHttpPorts } from './networking/http-ports.js';
import { visitorRequestsOf } from './networking/visitor-requests.js';
import type { ClusterNodes } from './placement/cluster-nodes.js';
import { isBeingMoved } from './placement/rebalancing.js';
import { recentFailures } from './placement/recent-failures.js';
import type { PlanBuilder } from './plan/plan-builder.js';
import { historyLimitOf, isUpdating, restartPolicyOf, type UpdatePolicy, updatePolicyOf } from './policy.js';
import { modelOfRestart, versionToRestart } from './restarts/last-working.js';
import { restartsOfNewTask } from './restarts/restart-counts.js';
import { routedPortsOf } from './routed-ports.js';
import { groupBySlot, mayStillRun, Slot } from './slots/slot.js';
import { isOlder, isTaskEnded } from './slots/task-state.js';
import { canariesAwaitedBy } from './updates/canary-slots.js';
import { ExpectedPorts } from './updates/expected-ports.js';
import { SpecMatch } from './updates/spec-match.js';

/**
 * Plans for one service: its policies, its slots as the plan leaves them, and the operations that change them. The rules that decide what
 * to change are functions in slots/, restarts/ and updates/; each takes the reconciler first.
 */
export class ServiceReconciler {
  readonly context: ReconcileContext;
  /** As the plan leaves it. */
  service: Service;
  /** Spec of new tasks. */
  readonly taskTemplate: TaskSpec;
  /** One task a node. */
  readonly isGlobal: boolean;
  /** Of a job only. A job starts over with a new iteration when it is updated. */
  readonly jobIteration: number | undefined;
  readonly slots: Map<string, Slot>;
  /** Tasks with the desired state `remove`: they hold no slot. */
  readonly beingRemoved: readonly Task[];
  /** Of a job only. */
  readonly fromOtherIterations: readonly Task[];
  readonly restartPolicy: RestartPolicy;
  readonly specMatch: SpecMatch;
  /** Whether a node satisfies the constraints of new tasks. */
  readonly matchesConstraints: (node: Node) => boolean;
  /** Tasks kept for each slot. */
  readonly historyLimit: number;
  /** Whether new tasks are the first of an update that had none to replace. */
  isTrial = false;
  readonly expectedPorts = new ExpectedPorts(this);
  readonly httpPorts: LabelledPorts;
  readonly visitorRequests: ProbeRequest[];
  readonly #newTasks = new Set<Task>();

  /** `jobIteration`: of a run that goes on beside the latest one. */
  constructor(context: ReconcileContext, service: Service, jobIteration?: number) {
    const cluster = context.view.cluster()?.Spec;
    this.context = context;
    this.service = service;
    this.taskTemplate = taskTemplateOf(service, cluster?.TaskDefaults?.LogDriver ?? null);
    this.httpPorts = routedPortsOf(service, context.view.cluster());
    this.visitorRequests = visitorRequestsOf(context, service, this.httpPorts);
    const mode = service.Spec?.Mode;
    this.isGlobal = isGlobal(mode);
    this.jobIteration = isJob(mode) ? (jobIteration ?? currentIterationOf(service)) : undefined;
    const tasks = [...context.view.tasksOfService(service.ID)];
    this.fromOtherIterations = tasks.filter((task) => !isOfIteration(task, this.jobIteration));
    const { slots, removing } = groupBySlot(
      this.fromOtherIterations.length === 0 ? tasks : tasks.filter((task) => isOfIteration(task, this.jobIteration)),
      this.isGlobal,
      context.nodes,
    );
    this.slots = slots;
    this.beingRemoved = removing;
    this.restartPolicy = restartPolicyOf(service);
    this.specMatch = new SpecMatch(
      service,
      this.taskTemplate,
      context.nodes,
      (task) => canariesAwaitedBy(this.service, task.Slot) !== undefined,
    );
    this.matchesConstraints = constraintMatcher(this.taskTemplate.Placement?.Constraints ?? []);
    this.historyLimit = historyLimitOf(cluster?.Orchestration?.TaskHistoryRetentionLimit);
  }

  /** Of the update or rollback in progress, or of the next one. */
  get updatePolicy(): UpdatePolicy {
    return updatePolicyOf(this.service);
  }

  /** The desired state of a task that is not held back. */
  get targetState(): 'running' | 'complete' {
    return this.jobIteration === undefined ? 'running' : 'complete';
  }

  get plan(): PlanBuilder {
    return this.context.plan;
  }

  get nodes(): ClusterNodes {
    return this.context.nodes;
  }

  /** Milliseconds since 1970. */
  get now(): number {
    return this.context.now;
  }

  /** Whether the next step depends on a task starting to run: in a rolling update, or where a slot has a successor or a task that may be adopted. */
  get awaitsProgress(): boolean {
    if (isUpdating(this.service.UpdateStatus)) return true;
    for (const { live, awaitsAdoption } of this.slots.values()) if (live.length > 1 || awaitsAdoption) return true;
    return false;
  }

  /** Whether the successor of the running task starts before that one stops. That of a moved one does unless the service names an order. */
  startsFirst(runningTask: Task | undefined): boolean {
    if (this.updatePolicy.startFirst) return true;
    if (this.taskTemplate.LeaseMilliseconds !== undefined) return false;
    return runningTask !== undefined && isBeingMoved(runningTask) && !this.service.Spec?.UpdateConfig?.Order;
  }

  /** Whether this plan creates the task. */
  isNew(task: Task): boolean {
    return this.#newTasks.size > 0 && this.#newTasks.has(task);
  }

  /** Has the service reconciled again at `at` (milliseconds since 1970) even if nothing changes. */
  wakeAt(at: number): void {
    this.plan.wakeAt(this.service.ID, at);
  }

  writeService(fields: Partial<Service>): void {
    const after = { ...this.service, ...fields };
    this.plan.writeService(this.service, after);
    this.service = after;
  }

  getOrCreateSlot(key: string, number: number, nodeID: string): Slot {
    return this.slots.getOrInsertComputed(key, () => new Slot(key, number, nodeID));
  }

  /** Stops a live task of the slot. Tasks that this plan creates in the slot start only after it has stopped. */
  stopTask(slot: Slot, task: Task, desired: 'shutdown' | 'remove' = 'shutdown'): void {
    slot.live.splice(slot.live.indexOf(task), 1);
    const list = mayStillRun(task, this.nodes) ? slot.stopping : slot.ended;
    const at = list.findIndex((other) => isOlder(task, other));
    list.splice(at < 0 ? list.length : at, 0, task);
    if (isBeingMoved(task) && !this.startsFirst(task)) this.plan.changeTask(task, { Rebalancing: 'left' });
    this.plan.stopTask(task, desired);
    if (list === slot.stopping) for (const other of slot.live) if (this.isNew(other)) other.DesiredState = 'ready';
  }

  /**
   * Creates a task in the slot. It starts at once, except
   *  - after the restart delay where it restarts another (`startAfter`, milliseconds since 1970; `isCounted`: as an attempt, already);
   *  - after tasks of the slot that are still stopping: at most two run at once, and two only with the update order start-first;
   *  - while another task runs and the order is stop-first: then its node only prepares image and container, and releaseReadyTasks
   *    stops the other one once that is done.
   *
   * It has the version of `model`, by default the last that worked in the slot; with null, the service's present one.
   */
  createTask(
    slot: Slot,
    options: { replaces?: Task; startAfter?: number; isCounted?: boolean; model?: Task | null } = {},
  ): Task {
    const { now, service } = this;
    const isPreparedFirst = slot.runningTask !== undefined && !this.startsFirst(slot.runningTask);
    const waits = options.startAfter !== undefined || slot.stopping.length > 0 || isPreparedFirst;
    const createdAt = new Date(now).toISOString();
    const canaries = canariesAwaitedBy(service, slot.number);
    const { model = modelOfRestart(this, slot, options.replaces) } = options;
    const SpecVersion = model?.SpecVersion ?? canaries?.StableSpecVersion ?? service.SpecVersion;
    const task: Task = {
      ID: newID(this.context.random),
      Version: null,
      CreatedAt: createdAt,
      UpdatedAt: createdAt,
      Name: `${service.Spec?.Name ?? ''}.${this.isGlobal ? slot.nodeID : slot.number}`,
      Labels: {},
      Spec: canaries?.StableSpec ?? this.taskTemplate,
      ServiceID: service.ID,
      Slot: slot.number,
      NodeID: '',
      AssignedGenericResources: [],
      Status: null,
      DesiredState: waits ? 'ready' : this.targetState,
      NetworksAttachments: [],
      JobIteration: this.jobIteration === undefined ? null : { Index: this.jobIteration },
      ServiceName: service.Spec?.Name ?? '',
      ServiceLabels: service.Spec?.Labels ?? {},
      SpecVersion,
      StartAfter: options.startAfter === undefined ? '' : new Date(options.startAfter).toISOString(),
      ReplacesTaskID: options.replaces?.ID ?? '',
      TargetNodeID: slot.nodeID,
      CreatedIndex: this.context.view.index + 1, // higher than that of any existing task; the store sets the real one
      RegistryAuth: '',
      Failures: options.replaces === undefined ? [] : recentFailures(options.replaces, SpecVersion, now),
      Restarts: restartsOfNewTask(this, slot, SpecVersion, options.startAfter !== undefined && !options.isCounted),
      StopFirstReason: '',
      NamespaceContainer: '',
      Rebalancing: '',
      PreemptedBy: '',
      PredecessorPreemptedBy: '',
      AwaitedTaskIDs: [],
      ExpectedVolumes: [],
      IsTrial: this.isTrial,
      ...((canaries && this.#httpPortsOfVersion(SpecVersion)) ?? newHttpPorts(this.httpPorts)),
    };
    const restartTotal = this.#restartTotalAfter(options.replaces ?? slot.newest, options.replaces !== undefined);
    if (restartTotal > 0) task.RestartTotal = restartTotal;
    const readiness = this.expectedPorts.ofNewTask(task, slot);
    if (readiness !== undefined) task.Readiness = readiness;
    if (this.visitorRequests.length > 0) task.Probe = complete('TaskProbe', { Requests: this.visitorRequests });
    if (model) Object.assign(task, versionToRestart(model));
    slot.live.push(task);
    this.#newTasks.add(task);
    this.plan.addTask({
      task,
      preferredNodeID:
        options.startAfter === undefined && options.replaces !== undefined && !isBeingMoved(options.replaces)
          ? options.replaces.NodeID
          : undefined,
    });
    return task;
  }

  /** An update, or another run of a job, starts at zero. A task that is moved has not ended, and only passes its count on. */
  #restartTotalAfter(previous: Task | undefined, isReplaced: boolean): number {
    if (previous === undefined || previous.JobIteration?.Index !== this.jobIteration) return 0;
    const total = restartTotalOf(previous) + Number(isReplaced && isTaskEnded(previous));
    return total > 0 && this.specMatch.isUpToDate(previous) ? total : 0;
  }

  /** Gives the slot's live tasks the ports of the service's HTTP routes. */
  updateHttpPorts({ live }: Slot): void {
    for (const task of live) {
      const change = this.isNew(task) ? undefined : this.httpPortsChangeOf(task);
      if (change !== undefined) this.plan.changeTask(task, change);
    }
  }

  httpPortsChangeOf(task: Task): Pick<Task, 'Http'> | undefined {
    return changedHttpPorts(task, this.httpPorts, () => this.specMatch.hasPresentSpec(task));
  }

  /** Those of the newest task of that spec; undefined if it has none. */
  #httpPortsOfVersion(specVersion: number): Pick<Task, 'Http'> | undefined {
    if (this.httpPorts.size === 0) return undefined;
    let newest: Task | undefined;
    for (const task of this.context.view.tasksOfService(this.service.ID)) {
      if (task.SpecVersion === specVersion && (newest === undefined || isOlder(newest, task))) newest = task;
    }
    return newest?.Http ? { Http: newest.Http } : undefined;
  }
}

/** The spec that a new task of the service gets. */
export function taskTemplateOf(service: Service, defaultLogDriver: TaskSpec['LogDriver']): TaskSpec {
  const template = service.Spec?.TaskTemplate ?? complete('TaskSpec', {});
  return {
    ...template,
    Networks: [...networkAttachmentsOf(service.Spec)],
    LogDriver: template.LogDriver ?? defaultLogDriver,
    EndpointPorts: service.Endpoint?.Ports ?? [],
  };
}
