import { isDesiredUp } from '../../../model/task/task-states.js';
import type {
  Network,
  Node,
  OperationInit,
  Reason,
  Service,
  Task,
  TaskSpec,
  TaskStatus,
  TransactionInit,
} from '../../../model/types.js';
import {
  bytes_max,
  operations_max,
  type PlanContents,
  type TaskChange,
  taskBytes,
  toTransactions,
} from './plan-transactions.js';

/** A task that the plan creates. Its node is chosen once all services are planned. */
export interface NewTask {
  task: Task;
  /** See PlacementRequest in src/scheduler/placement.ts. */
  preferredNodeID: string | undefined;
}

/**
 * A plan is truncated at this many Raft entries; the rest follows in the next plan. More entries would block this manager for longer: it does
 * nothing else while it plans, and plans nothing else while it commits, about 0.2 s an entry. Fewer would make large services slow: each plan
 * reads all tasks of its services, fifty times for 100,000 tasks with one entry a plan.
 */
const entries_max = 3;

/** Collects the changes of a plan, at most one for each task and service, and turns them into transactions at the end. */
export class PlanBuilder {
  /** Whether something was left out because the plan is full. */
  truncated = false;
  readonly #newTasks = new Map<string, NewTask>();
  readonly wakeTimes = new Map<string, number>();
  readonly unplaced = new Set<string>();
  readonly holds = new Map<string, Reason>();
  readonly awaitingProgress = new Set<string>();
  readonly awaitedServices = new Map<string, ReadonlySet<string>>();
  readonly #changes = new Map<string, TaskChange>();
  readonly #removed = new Map<string, Task>();
  readonly #services = new Map<string, { before: Service; after: Service }>();
  readonly #checkedServices = new Map<string, Service>();
  readonly #networks: Network[] = [];
  #volumeLocations: ReadonlyMap<string, readonly OperationInit[]> = new Map();
  readonly #checkedNodes = new Map<string, number>();
  #serviceID = '';
  #bytes = 0;
  readonly #specBytes = new Map<TaskSpec, number>(); // tasks of a service mostly share one

  /** The changes that follow are for this service. */
  beginService(serviceID: string): void {
    this.#serviceID = serviceID;
  }

  /** Whether more changes fit. If not, the plan counts as truncated. */
  hasRoom(): boolean {
    return this.#fits(this.#services.has(this.#serviceID) ? 1 : entries_max);
  }

  /** Whether the service object may still change in this plan. All changes for the service then have to fit into the first entry. */
  mayWriteService(): boolean {
    return this.#services.has(this.#serviceID) || this.#fits(1);
  }

  #fits(entries: number): boolean {
    if (this.size < entries * operations_max && this.#bytes < entries * bytes_max) return true;
    this.truncated = true;
    return false;
  }

  /** Sets fields of the task's desired state. */
  changeTask(task: Task, fields: Partial<Task>): void {
    const change = this.#changeOf(task);
    change.fields = { ...change.fields, ...fields };
  }

  /** Records why those of the tasks whose desired state is `ready` may not start yet. */
  holdTasks(tasks: readonly Task[], why: Reason): void {
    for (const task of tasks) if (task.DesiredState === 'ready') this.holds.set(task.ID, why);
  }

  /** Sets the status of a task that no worker reports on. */
  setStatus(task: Task, status: TaskStatus): void {
    this.#changeOf(task).status = status;
  }

  /** The task's node will never report on it again. */
  orphanTask(task: Task, now: number): void {
    this.setStatus(task, { ...task.Status!, State: 'orphaned', Timestamp: new Date(now).toISOString() });
  }

  /** Removes the task from the store. */
  removeTask(task: Task): void {
    this.#changes.delete(task.ID);
    this.#removed.set(task.ID, task);
  }

  /** Has the task's node stop it. A task without a node is removed at once. */
  stopTask(task: Task, desired: 'shutdown' | 'remove'): void {
    if (task.NodeID === '') this.removeTask(task);
    else this.changeTask(task, { DesiredState: desired, ...(task.DesiredState === 'ready' && { WasHeld: true }) });
  }

  addTask(newTask: NewTask): void {
    this.#countBytes(newTask.task);
    this.#newTasks.set(newTask.task.ID, newTask);
  }

  newTask(id: string): NewTask | undefined {
    return this.#newTasks.get(id);
  }

  writeService(before: Service, after: Service): void {
    this.#services.set(before.ID, { before: this.#services.get(before.ID)?.before ?? before, after });
  }

  writeNetwork(after: Network): void {
    this.#networks.push(after);
  }

  /** What is written together with the removal of a task, by its id. */
  writeVolumeLocations(operations: ReadonlyMap<string, readonly OperationInit[]>): void {
    this.#volumeLocations = operations;
  }

  /** Of stored tasks that the plan changes or removes. */
  get changedTaskIDs(): ReadonlySet<string> {
    return new Set([...this.#changes.keys(), ...this.#removed.keys()]);
  }

  get removedTasks(): Iterable<Task> {
    return this.#removed.values();
  }

  /** The service is planned again when one of the others, by name, or a task of theirs changes. */
  awaitServices(serviceID: string, names: Iterable<string>): void {
    this.awaitedServices.set(serviceID, new Set([...(this.awaitedServices.get(serviceID) ?? []), ...names]));
  }

  /** The plan is rejected if the service has changed by the time it is committed. */
  checkService(service: Service): void {
    this.#checkedServices.set(service.ID, service);
  }

  /** The same of a node. */
  checkNode({ ID, Version }: Node): void {
    this.#checkedNodes.set(ID, Version?.Index ?? 0);
  }

  wakeAt(serviceID: string, at: number): void {
    this.wakeTimes.set(serviceID, Math.min(at, this.wakeTimes.get(serviceID) ?? at));
  }

  /** Whether the task is to run once the plan is applied. */
  willBeDesiredUp(task: Task): boolean {
    if (this.#removed.size > 0 && this.#removed.has(task.ID)) return false;
    const DesiredState = this.#changes.size === 0 ? undefined : this.#changes.get(task.ID)?.fields.DesiredState;
    return isDesiredUp(DesiredState === undefined ? task : { DesiredState, Status: task.Status });
  }

  /** Whether the task has to make room for another one, by this plan or an earlier one. */
  willBePreempted(task: Task): boolean {
    return (this.#changes.get(task.ID)?.fields.PreemptedBy ?? task.PreemptedBy) !== '';
  }

  /** How many tasks the plan changes. */
  get size(): number {
    return this.#newTasks.size + this.#changes.size + this.#removed.size;
  }

  /** One transaction for each Raft entry, in order; none when nothing changes. */
  transactions(now: number): TransactionInit[] {
    const contents: PlanContents = {
      services: [...this.#services.values()],
      networks: this.#networks,
      volumeLocations: this.#volumeLocations,
      removed: [...this.#removed.values()],
      changes: [...this.#changes.values()],
      newTasks: Array.from(this.#newTasks.values(), ({ task }) => task),
      checkedServices: this.#checkedServices,
      checkedNodes: this.#checkedNodes,
      specBytes: (spec) => this.#specBytes.get(spec) ?? 0,
    };
    return toTransactions(contents, now);
  }

  #countBytes(task: Task): void {
    const { Spec } = task;
    this.#bytes += taskBytes(task);
    if (Spec === null || this.#specBytes.has(Spec)) return;
    const bytes = JSON.stringify(Spec).length;
    this.#specBytes.set(Spec, bytes);
    this.#bytes += bytes;
  }

  #changeOf(task: Task): TaskChange {
    return this.#changes.getOrInsertComputed(task.ID, () => {
      this.#countBytes(task);
      return { task, fields: {} };
    });
  }
}
