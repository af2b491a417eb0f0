import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import { complete } from '../../model/encoding/codec.js';
import { featureLevelOf } from '../../model/feature-level.js';
import type { Random } from '../../model/random.js';
import { hasReason } from '../../model/reasons/reasons.js';
import { isFinal, stateOrder } from '../../model/task/task-states.js';
import type { OperationInit, Service, Task, TaskState, UpdateConfig } from '../../model/types.js';
import { hostMountsOf } from '../../model/volume/host-mounts.js';
import { RejectionError } from '../../store/rejection.js';
import { Store } from '../../store/store.js';
import { encodeTransaction } from '../../store/transaction-codec.js';
import type { Commit, View } from '../../store/view.js';
import type { Controller } from '../controllers/controller.js';
import { createControllers } from '../controllers/leader-controllers.js';
import { ControllerSchedule } from '../controllers/schedule.js';
import { kindsOf } from '../volumes/host-directories.js';
import { storePaths } from '../volumes/path-reports.js';

// An update of thousands of tasks, one at a time, is simulated step by step only so far: every step scans all of them.
const steps_max = 60;
const scannedTasks_max = 100_000; // some 2 µs each
/** After that the rest is simulated in one step; this many more plans are enough for any service. */
const batchedSteps_max = 200;

/**
 * A copy of the cluster in which time passes at once: the leader's controllers plan, workers do as assigned, and every task that is started
 * runs (a job's to its end).
 */
export class ClusterSimulation {
  readonly store: Store;
  /** Steps taken: plans that started, placed or stopped something. */
  steps = 0;
  /** The step from which on updates and jobs ignored their limits, to finish in one step; 0: none. */
  batchedFromStep = 0;
  truncated = false;
  /** Services that a plan was about. */
  readonly plannedServices = new Set<string>();
  /** Tasks that were created or changed, in their latest state: also those that are removed since. */
  readonly changedTasks = new Map<string, Task>();
  /** The step at which a task was created or placed, and the one at which it was to stop. */
  readonly startedAt = new Map<string, number>();
  readonly stoppedAt = new Map<string, number>();
  /** Those of them whose successor was to start only then: the same step of an update as the successor's creation. */
  readonly stoppedFirst = new Set<string>();
  /** By the task it replaces. */
  readonly #successors = new Map<string, string>();
  /** Tasks of jobs that ran before the change. They end only when nothing else is left to happen, so that it shows when the change stops one. */
  readonly #longRuns = new Map<string, 'running' | 'ending'>();
  readonly #schedule: ControllerSchedule;
  readonly #random: Random;
  /** The simulated time. */
  now: number;
  #activeTasks = new Set<string>();
  #scannedTasks = 0;
  /** A task that waits for a node counts again when it is placed. */
  #starts = 0;

  /** `view`: the cluster as it is, of which nothing changes. `now`: milliseconds since 1970. */
  constructor(view: View, now: number, random: Random) {
    this.store = Store.copyOf(view);
    this.#random = random;
    this.now = now;
    // Only what follows from the change is planned. Which managers take part in Raft does not change.
    const controllers = createControllers({ raftStatus: () => undefined, upToDate: view });
    this.#schedule = new ControllerSchedule(controllers, false);
    this.store.watch((commit) => this.#recordCommit(commit));
  }

  /** Makes a change as the API does. Throws as the store would reject it. */
  change(operations: readonly OperationInit[]): void {
    this.#commit(operations, 'api');
  }

  /** Runs until nothing follows from the changes any more. */
  async settle(): Promise<void> {
    for (let plans = 0; ; plans++) {
      const hasPlanned = this.plan();
      const hasMoved = this.#reportHostPaths() || this.#advanceTasks();
      if (!hasPlanned && !hasMoved) {
        const wake = this.#schedule.nextWakeAt({ withPeriodic: false });
        if (wake !== undefined) this.now = Math.max(this.now, wake);
        else if (!this.#endLongRuns()) return;
      }
      const steps = this.batchedFromStep === 0 ? plans : plans - steps_max;
      if (this.batchedFromStep === 0 && (steps >= steps_max || this.#scannedTasks > scannedTasks_max))
        this.#finishInOneStep();
      else if (steps >= batchedSteps_max) {
        this.truncated = true;
        return;
      }
      await yieldToEventLoop();
    }
  }

  /** Has every controller that is due plan once. Whether there was anything to plan. */
  plan(): boolean {
    const planned = new Set<Controller>();
    let hasPlanned = false;
    for (;;) {
      const controller = this.#schedule.next(this.now);
      if (controller === undefined || planned.has(controller)) return hasPlanned;
      planned.add(controller);
      hasPlanned = this.#plan(controller) || hasPlanned;
    }
  }

  #plan(controller: Controller): boolean {
    const { transactions, wakeAt, services } = controller.plan(this.store, this.now, this.#random);
    this.#schedule.recordPlan(controller, wakeAt);
    for (const id of services ?? []) {
      const isNew = !this.plannedServices.has(id);
      this.plannedServices.add(id);
      for (const task of this.store.tasksOfService(id)) {
        this.#scannedTasks++;
        if (isNew) this.#activeTasks.add(task.ID);
      }
    }
    if (transactions.length === 0) return services !== undefined;
    this.steps++;
    const before = this.#progress;
    for (const { Operations } of transactions) this.#commit(Operations ?? [], 'reconcile');
    if (this.#progress === before) this.steps--; // only restated what there is, or went on with what was begun
    return true;
  }

  get #progress(): number {
    return this.#starts + this.stoppedAt.size - this.stoppedFirst.size;
  }

  /** Nodes inspect a host path sooner than they start a task. Whether any reported. */
  #reportHostPaths(): boolean {
    const tasks = [...this.#activeTasks].flatMap((id) => this.store.get('Task', id) ?? []);
    const operations = unknownPathReports(this.store, tasks);
    if (operations.length > 0) this.#commit(operations, 'dispatcher');
    return operations.length > 0;
  }

  /** Takes every task as far as its worker may. Whether any moved. */
  #advanceTasks(): boolean {
    const moving = this.#activeTasks;
    this.#activeTasks = new Set();
    const operations: OperationInit[] = [];
    for (const id of moving) {
      const task = this.store.get('Task', id);
      const State = task === undefined ? undefined : this.#nextState(task);
      if (State === undefined) continue;
      const Timestamp = new Date(this.now).toISOString();
      operations.push({ Action: 'observe', Task: { ID: id, Status: { ...task!.Status, State, Timestamp } } });
    }
    if (operations.length > 0) this.#commit(operations, 'dispatcher');
    return operations.length > 0;
  }

  #nextState(task: Task): TaskState | undefined {
    const state = task.Status?.State ?? '';
    const worker = this.store.get('Node', task.NodeID)?.Status?.State;
    if (isFinal(state) || worker !== 'ready') return undefined;
    if (stateOrder(task.DesiredState) >= stateOrder('shutdown')) return 'shutdown';
    if (task.DesiredState === 'ready') return stateOrder(state) < stateOrder('ready') ? 'ready' : undefined;
    if (state !== 'running') return 'running';
    if (task.DesiredState !== 'complete') return undefined;
    if (this.changedTasks.has(task.ID) || this.#longRuns.has(task.ID)) {
      return this.#longRuns.get(task.ID) === 'running' ? undefined : 'complete';
    }
    this.#longRuns.set(task.ID, 'running');
    return undefined;
  }

  /** Whether there were any. */
  #endLongRuns(): boolean {
    const running = [...this.#longRuns].filter(([, state]) => state === 'running');
    for (const [id] of running) {
      this.#longRuns.set(id, 'ending');
      this.#activeTasks.add(id);
    }
    return running.length > 0;
  }

  /** From now on updates and jobs have no limit of tasks at a time. */
  #finishInOneStep(): void {
    this.batchedFromStep = this.steps + 1;
    for (const id of this.plannedServices) {
      const service = this.store.get('Service', id);
      if (service !== undefined) this.#commit([{ Action: 'update', ID: id, Service: withoutPacing(service) }], 'api');
    }
  }

  #commit(operations: readonly OperationInit[], origin: string): void {
    applyOperations(this.store, operations, origin, this.now);
  }

  #recordCommit(commit: Commit): void {
    this.#schedule.recordCommit(commit, this.store);
    for (const change of commit.changes) {
      if (change.kind !== 'Task') continue;
      this.#recordTaskChange(change.before as Task | undefined, change.after as Task | undefined);
    }
  }

  #recordTaskChange(before: Task | undefined, after: Task | undefined): void {
    const { ID: id } = (after ?? before)!;
    if (after !== undefined) {
      this.#activeTasks.add(id);
      this.changedTasks.set(id, after);
      if (before === undefined || before.NodeID !== after.NodeID) {
        if (after.ReplacesTaskID !== '') this.#successors.set(after.ReplacesTaskID, id);
        this.startedAt.set(id, this.steps);
        this.#starts++;
      }
    }
    const wasUp = before !== undefined && stateOrder(before.DesiredState) < stateOrder('shutdown');
    const isUp = after !== undefined && stateOrder(after.DesiredState) < stateOrder('shutdown');
    if (!wasUp || isUp || isFinal(before.Status?.State ?? '')) return;
    this.stoppedAt.set(id, this.steps);
    const successor = this.store.get('Task', this.#successors.get(id) ?? '');
    if (successor?.DesiredState === 'ready') this.stoppedFirst.add(id);
  }
}

function withoutPacing(service: Service): Service {
  const spec = service.Spec;
  const all = (config: UpdateConfig | null) => complete('UpdateConfig', { ...config, Parallelism: 0, Delay: 0 });
  const job = spec?.Mode?.ReplicatedJob;
  return {
    ...service,
    Spec: spec && {
      ...spec,
      UpdateConfig: all(spec.UpdateConfig),
      RollbackConfig: all(spec.RollbackConfig),
      Mode: job ? { ...spec.Mode!, ReplicatedJob: { ...job, MaxConcurrent: job.TotalCompletions } } : spec.Mode,
    },
  };
}

/** Throws as the store would reject the change. `now`: milliseconds since 1970. */
export function checkOperations(view: View, operations: readonly OperationInit[], now: number): void {
  applyOperations(Store.copyOf(view), operations, 'api', now);
}

/** Applies them as one transaction, or throws as the cluster would reject it. */
export function applyOperations(store: Store, operations: readonly OperationInit[], origin: string, now: number): void {
  const transaction = { Operations: [...operations], Origin: origin, Time: new Date(now).toISOString() };
  const verdict = store.apply(store.index + 1, encodeTransaction(transaction, featureLevelOf(store.cluster())));
  if (!verdict.ok) throw new RejectionError(verdict);
}

/**
 * The reports of new host paths that the tasks wait for. A dry run asks no node, so each says that the content is unknown. A path that some node has
 * reported is left out: a file there would count as present on the others.
 */
export function unknownPathReports(view: View, tasks: readonly Task[]): OperationInit[] {
  const waiting = tasks.filter(({ Status }) => hasReason(Status, 'host-paths-awaited'));
  const mounted = new Set(waiting.flatMap(({ Spec }) => hostMountsOf(Spec).map(({ path }) => path)));
  const paths = [...mounted].filter((path) => [...kindsOf(view, path)].every((kind) => kind === undefined));
  if (paths.length === 0) return [];
  const unknown = paths.map((Path) => ({ Path, Kind: 'unknown' as const }));
  return [...view.list('Node')]
    .filter((node) => node.Status?.State === 'ready')
    .map((node) => storePaths(view, node, [...(view.get('NodePaths', node.ID)?.Paths ?? []), ...unknown]));
}
