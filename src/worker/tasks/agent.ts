// Turns assigned tasks into containers. In: assignments, engine events. Out: engine calls, status reports.
//
//   agent.ts            routes assignments and events to one controller per task
//   task-controller.ts  drives a task to its goal; task-step.ts decides the next step, step-loop.ts runs and retries the steps
//   task-container.ts   makes the engine calls; ../container/container-config.ts determines the container's options
//   container-reuse.ts  takes the container of an earlier task instead of creating one
//   container-disposal.ts  has the files of a container saved, and removes it
//   outside-changes.ts  tells what others did to a container from what its task did; task-end.ts says what that means for the task
//   local-restarter.ts  restarts tasks while the node has no manager; live-tasks.ts then says which serve
//   node-ports.ts       keeps the ports that lead to tasks out of the way of published ones

import * as features from '../../features/node.js';
import { Limiter } from '../../model/async/limiter.js';
import { ShoalError } from '../../model/errors.js';
import { isNetworkAttachment } from '../../model/task/network-attachment.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Assignments, AttachNetworkRequestInit, NodeDescription, Task, TaskStatus } from '../../model/types.js';
import { labelNames } from '../container/labels.js';
import { LogRotation } from '../container/log-rotation.js';
import { closeableEngine } from '../engine/closeable-engine.js';
import type { ContainerEvent, ContainerSummary } from '../engine/container.js';
import type { EngineInfo } from '../engine/engine.js';
import { EngineMonitor } from '../engine/engine-monitor.js';
import type { ClusterImages } from '../images/node-images.js';
import { AttachedContainers } from '../networks/attached-containers.js';
import type { NodeNetworks } from '../networks/node-networks.js';
import { UnmanagedContainers } from '../networks/unmanaged-containers.js';
import { nodeDescription } from '../node-description.js';
import { PortObservation } from '../readiness/port-observation.js';
import type { PortProbe } from '../readiness/port-probe.js';
import { defaultFileAccess, TaskFiles } from '../secrets/task-files.js';
import { AdaptiveConcurrency } from './adaptive-concurrency.js';
import { CleanupFailures } from './cleanup-failures.js';
import { ContainerDisposal } from './container-disposal.js';
import { ImagePulls } from './image-pulls.js';
import { LiveTaskFeed } from './live-tasks.js';
import { LocalRestarter } from './local-restarter.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from './node-feature.js';
import { NodePorts } from './node-ports.js';
import { OrphanedContainers } from './orphaned-containers.js';
import { listeningPorts } from './port-numbers.js';
import { asResumed } from './restart-status.js';
import { StatusReportBatcher } from './status-report-batcher.js';
import { TaskCheck } from './task-check.js';
import type { TaskContext } from './task-context.js';
import { TaskController } from './task-controller.js';

export interface AgentOptions extends Omit<NodeContext, 'secretsOf' | 'nodeID'> {
  /** Replace the entries of these names in src/features/node.ts: for simulations. */
  features?: Partial<Record<keyof typeof features, StartNodeFeature>> | undefined;
  /** `address`: where other nodes reach this one. Ingress ports of tasks are bound to it. */
  node: { hostname: string } & TaskContext['node'];
  /**
   * Receives status changes in batches (status-report-batcher.ts), and statuses that a full set of assignments shows to be missing at the
   * managers.
   */
  report(reports: { taskID: string; status: TaskStatus }[]): void;
  /**
   * A tmpfs directory that the engine sees under the same path. Holds the secrets and configs of tasks. Undefined: tasks that use them are
   * rejected.
   */
  tmpfsDirectory: string | undefined;
  networks: NodeNetworks;
  /** Undefined: images come from registries only. */
  images?: ClusterImages | undefined;
  /** Undefined: the ports of tasks are not observed. */
  portProbe?: PortProbe | undefined;
  volumes?: TaskContext['volumes'];
  /** Requests an address for an unmanaged container from the managers: Dispatcher.AttachNetwork. */
  attachNetwork(request: AttachNetworkRequestInit): Promise<Task>;
}

// On two cores 4 concurrent creates saturate the engine. Limits below 16 slowed down a batch of 12 containers (with 8: 1.14 x the bare
// engine, unlimited: 1.03, each +/- 0.05). So 16 is the minimum: it only keeps batches of hundreds from overloading the engine. It shrinks
// when the machine is too busy for this process.
const concurrentChanges_min = 16;
const concurrentChangesPerCPU = 2;
const concurrentInspects_max = 16;

/**
 * Makes the containers on this node's engine match the tasks assigned to it. It connects to the engine at once, but changes nothing there before the
 * first assignment. Containers keep running when the agent stops.
 */
export class Agent {
  private readonly controllers = new Map<string, TaskController>();
  private readonly closeable: ReturnType<typeof closeableEngine>;
  private readonly orphans: OrphanedContainers;
  private readonly monitor: EngineMonitor;
  private readonly attached: AttachedContainers;
  /** Containers on overlay networks that are not part of a task. */
  readonly unmanagedContainers: UnmanagedContainers;
  /** The ports at which load balancers reach the tasks. */
  readonly ports: NodePorts;
  readonly liveTasks: LiveTaskFeed;
  readonly restarter: LocalRestarter;
  private readonly context: TaskContext;
  private readonly concurrency: AdaptiveConcurrency;
  private readonly listeners = new Set<() => void>();
  private readonly reports: StatusReportBatcher;
  private readonly check = new TaskCheck(() => {
    this.reports.flush();
    if (this.monitor.error === '') this.notifyListeners(); // else the end of the error follows
  });
  private info: EngineInfo | undefined;
  /** Made from `info`, once for all tasks. */
  private described: NodeDescription | undefined;
  /** The engine is available and its containers were listed since it was last lost. */
  private isEngineReady = false;
  private hasFullAssignment = false;
  private stopped = false;

  constructor(private readonly options: AgentOptions) {
    const { node, clock, random, log } = options;
    const changes = new Limiter(concurrentChanges_min);
    this.reports = new StatusReportBatcher(
      clock,
      () => changes.isBusy,
      (reports) => options.report(reports),
    );
    this.liveTasks = new LiveTaskFeed(this, clock);
    this.restarter = new LocalRestarter({
      controllers: this.controllers,
      restart: (task) => this.restartTask(task),
      clock,
      log,
    });
    this.closeable = closeableEngine(options.engine);
    const { engine } = this.closeable;
    this.ports = new NodePorts({
      node,
      listeningPorts,
      onConflict: (id) => this.controllers.get(id)?.reviewPorts(),
    });
    const secretsOf = (task: Task) => this.context.files.assigned.secretTextsOf(task);
    const started = Object.values({ ...features, ...options.features }).flatMap(
      (start) => start({ ...options, nodeID: node.id, engine, secretsOf }) ?? [],
    );
    const cleanupFailures = new CleanupFailures(options.limitations);
    this.context = {
      engine,
      node,
      description: () => {
        this.described ??= nodeDescription(node.hostname, this.info);
        return this.described;
      },
      fileAccess: () => this.info ?? defaultFileAccess,
      filtersByNftables: () => this.info?.filtersByNftables === true,
      clock,
      random,
      log,
      changeLimiter: changes,
      inspectLimiter: new Limiter(concurrentInspects_max),
      images: new ImagePulls(engine, clock, options.images),
      logRotation: new LogRotation(engine, node.id, options.limitations),
      files: new TaskFiles(options.tmpfsDirectory, log),
      networks: options.networks,
      volumes: options.volumes,
      features: started,
      ports: this.ports,
      observation: new PortObservation(options.portProbe, options.limitations),
      cleanupFailures,
      disposal: new ContainerDisposal({
        engine,
        features: started,
        changeLimiter: changes,
        cleanupFailures,
        clock,
        log,
      }),
      reportStatus: (taskID, status, isAwaited) => {
        for (const feature of this.features) feature.recordStatus?.(taskID, status);
        this.reports.add(taskID, status, isAwaited);
        this.check.recordReport(taskID, status);
        if (isFinal(status.State ?? '')) this.context.logRotation.unrotated.clear(taskID);
        if (this.controllers.has(taskID)) this.restarter.recordStatus(taskID, status);
        this.liveTasks.recordChange();
        this.saveAbandonedFiles([taskID]);
      },
      isHeldByAnother: (id, taskID) => this.hasOtherTask(taskID, (other) => other.holds(id)),
      leaveToOthers: (container, taskID) => {
        const isUsed = this.hasOtherTask(taskID, (other) => other.uses(container.id));
        if (isUsed) this.orphans.add(container);
        return isUsed;
      },
      onReleased: (taskID) => this.removeTask(taskID),
    };
    const { networks } = options;
    this.attached = new AttachedContainers({
      nodeID: node.id,
      engine,
      networks,
      attach: (request) => options.attachNetwork(request),
      reportStatus: this.context.reportStatus,
      clock,
      random,
      log,
    });
    this.unmanagedContainers = new UnmanagedContainers({ engine, networks, attached: this.attached, log });
    this.concurrency = new AdaptiveConcurrency(this.context.changeLimiter, concurrentChanges_min, clock);
    this.orphans = new OrphanedContainers(engine, log, cleanupFailures, this.context.disposal, (id) =>
      this.hasOtherTask('', (task) => task.uses(id)),
    );
    this.monitor = new EngineMonitor({
      engine,
      labels: { [labelNames.nodeID]: node.id },
      clock,
      random,
      log,
      limitations: options.limitations,
      onInfo: (info) => this.updateEngineInfo(info),
      onEvent: (event) => this.handleEvent(event),
      onContainers: (containers) => this.handleContainers(containers),
      onDown: () => this.pause(),
      onError: () => this.notifyListeners(),
    });
  }

  /** A full set of assignments replaces the current one; others are changes to it. */
  assign(assignments: Assignments): void {
    if (this.stopped) return;
    const { files } = this.context;
    this.liveTasks.recordChange();
    this.restarter.isEnabled = assignments.RestartsLocally ?? (!assignments.Full && this.restarter.isEnabled);
    this.context.logRotation.isEnabled = assignments.RotatesLogs === true;
    files.assigned.assign(assignments.Full, assignments.Secrets, assignments.Configs);
    for (const task of assignments.Tasks) this.assignTask(task, assignments.Full);
    for (const id of assignments.RemovedTaskIDs) {
      this.controllers.get(id)?.release();
      this.attached.releaseTask(id);
    }
    files.assigned.remove(assignments.RemovedSecretIDs, assignments.RemovedConfigIDs);
    this.saveAbandonedFiles(assignments.Tasks.map(({ ID }) => ID));
    if (!assignments.Full) return;

    const assigned = new Set(assignments.Tasks.map((task) => task.ID));
    for (const [id, controller] of this.controllers) if (!assigned.has(id)) controller.release();
    this.attached.keepOnly(assigned);
    files.keepOnly(new Set(this.controllers.keys()));
    this.hasFullAssignment = true;
    if (this.isEngineReady) this.orphans.removeAll();
    this.check.recordFullAssignment();
  }

  /** The node's description; the last known one while the engine is unavailable. Never rejects. */
  async description(): Promise<NodeDescription> {
    await this.monitor.firstAttempt;
    return this.context.description();
  }

  /** Why the engine is unavailable, for NodeReport; '' while it is available. */
  engineError(): string {
    return this.monitor.error;
  }

  /** See EngineInfo; undefined before the engine was reached. */
  get engineDirectory(): string | undefined {
    return this.info?.dataDirectory;
  }

  /** See TaskCheck. */
  get hasUncheckedTasks(): boolean {
    return this.check.isPending;
  }

  /** Calls back when `engineError`, `hasUncheckedTasks` or the description changes. Returns the unsubscribe function. */
  onEngineChange(call: () => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }

  get features(): readonly NodeFeature[] {
    return this.context.features;
  }

  /** How many tasks are assigned, and of how many it is known whether and how their containers run; undefined before the first assignment. */
  get taskAdoption(): { assigned: number; adopted: number } | undefined {
    if (!this.hasFullAssignment) return undefined;
    const controllers = [...this.controllers.values()];
    const adopted = this.isEngineReady ? controllers.filter(({ isAdopted }) => isAdopted).length : 0;
    return { assigned: controllers.length, adopted };
  }

  /** The assigned tasks with their latest statuses; undefined before the first assignment. */
  get tasks(): Task[] | undefined {
    return this.hasFullAssignment ? Array.from(this.controllers.values(), ({ current }) => current) : undefined;
  }

  /** Whether a proxy that discovers tasks may send to one of this node's. */
  get hasProxiedTasks(): boolean {
    return [...this.controllers.values()].some(({ isProxied }) => isProxied);
  }

  /** Stop grace periods of the tasks that have not ended. */
  remainingStopGraces_ms(): number[] {
    return [...this.controllers.values()].flatMap((controller) => controller.remainingStopGrace_ms ?? []);
  }

  /** For a node that leaves its cluster, and then removes all containers. Throws if files cannot be saved. */
  async saveAllFiles(): Promise<void> {
    const { engine, disposal, node } = this.context;
    for (const { id, name, labels } of await engine.list({ [labelNames.nodeID]: node.id }).catch(() => [])) {
      const failure = await disposal.trySave(id, this.controllers.get(labels[labelNames.taskID] ?? '')?.current);
      if (failure) throw new ShoalError('failed-precondition', `leaving would remove ${name}, but ${failure}`);
    }
  }

  /** Sends queued status reports immediately. */
  flushReports(): void {
    this.reports.flush();
  }

  /** After it resolves there are no more callbacks and no more engine calls. */
  async stop(): Promise<void> {
    if (this.stopped) return;
    this.stopped = true;
    this.concurrency.stop();
    this.restarter.end();
    this.liveTasks.stop();
    for (const feature of this.features) feature.stop?.();
    this.reports.stop();
    const stopped = [...this.controllers.values()].map((controller) => controller.stop());
    stopped.push(this.monitor.stop(), this.attached.stop(), this.orphans.stop());
    this.closeable.close();
    await Promise.all(stopped);
    this.context.files.close();
    this.context.cleanupFailures.clear();
  }

  // ---------------------------------------------------------------- tasks

  private assignTask(task: Task, isFull: boolean): void {
    if (task.NodeID !== this.options.node.id) {
      this.options.log.error('ignoring a task that is assigned to another node', { task: task.ID, node: task.NodeID });
      return;
    }
    if (isNetworkAttachment(task)) {
      this.attached.assignTask(task, isFull);
      return;
    }
    const controller = this.controllers.get(task.ID);
    if (controller !== undefined) {
      controller.update(task);
      if (isFinal(task.Status?.State ?? '')) this.check.remove(task.ID);
      if (isFull) controller.reporter.reportAgain(task.Status);
      return;
    }
    // Before the first container list anything may exist. Afterwards a container that is not among the orphans does not exist, unless the
    // managers know of one.
    const container = this.orphans.claim(task.ID);
    const mayExist =
      !this.isEngineReady || container !== undefined || (task.Status?.ContainerStatus?.ContainerID ?? '') !== '';
    const start = { known: mayExist ? ('unknown' as const) : undefined, paused: !this.isEngineReady };
    for (const feature of this.context.features) feature.add?.(task);
    this.check.add(task);
    this.restarter.recordStatus(task.ID, task.Status);
    this.controllers.set(task.ID, new TaskController(asResumed(task), this.context, start));
  }

  private restartTask(task: Task): void {
    void this.controllers.get(task.ID)?.stop();
    this.controllers.set(
      task.ID,
      new TaskController(task, this.context, { known: 'unknown', paused: false, isRestart: true }),
    );
  }

  private removeTask(taskID: string): void {
    this.context.logRotation.unrotated.clear(taskID);
    this.context.disposal.forget(this.controllers.get(taskID)!.current);
    this.controllers.delete(taskID);
    this.check.remove(taskID);
    this.restarter.remove(taskID);
    this.ports.release(taskID);
    for (const feature of this.context.features) feature.remove?.(taskID);
    this.context.files.removeFiles(taskID);
    this.context.networks.releaseTask(taskID);
    if (this.hasFullAssignment && this.isEngineReady) this.orphans.removeAll();
  }

  /** The task history keeps a container for days, and any prune takes it. So its files are saved as soon as no task is to start it again. */
  private saveAbandonedFiles(taskIDs: Iterable<string>): void {
    for (const taskID of this.isEngineReady ? taskIDs : []) {
      const controller = this.controllers.get(taskID);
      if (!controller?.isOver) continue;
      const isNeeded = (id: string) => this.hasOtherTask('', (other) => !other.isOver && other.uses(id));
      this.context.disposal.saveAfterEnd(controller.current, isNeeded);
    }
  }

  private hasOtherTask(taskID: string, matches: (controller: TaskController) => boolean): boolean {
    return this.controllers.entries().some(([id, controller]) => id !== taskID && matches(controller));
  }

  // ---------------------------------------------------------------- the engine

  private updateEngineInfo(info: EngineInfo): void {
    this.restarter.recordEngineConnection();
    this.context.logRotation.recordEngineConnection();
    this.options.networks.engineVersion = info.version;
    this.concurrency.setMax(Math.max(concurrentChanges_min, info.cpus * concurrentChangesPerCPU));
    const before = JSON.stringify(this.info);
    this.info = info;
    this.described = undefined;
    if (JSON.stringify(info) !== before) this.notifyListeners();
  }

  private handleEvent(event: ContainerEvent): void {
    if (this.stopped) return;
    const controller = this.controllers.get(event.labels[labelNames.taskID] ?? '');
    if (controller === undefined) this.orphans.handleEvent(event);
    else controller.handleEvent(event);
  }

  private handleContainers(containers: readonly ContainerSummary[]): void {
    if (this.stopped) return;
    const ofTask = new Map(containers.map((container) => [container.labels[labelNames.taskID] ?? '', container]));
    this.isEngineReady = true;
    this.orphans.replace(containers.filter(({ labels }) => !this.controllers.has(labels[labelNames.taskID] ?? '')));
    for (const [id, controller] of this.controllers) controller.compareWithList(ofTask.get(id));
    if (this.hasFullAssignment) this.orphans.removeAll();
    this.check.recordContainers(containers);
    this.saveAbandonedFiles(this.controllers.keys());
  }

  private pause(): void {
    this.isEngineReady = false;
    this.check.recordEngineDown();
    for (const controller of this.controllers.values()) controller.pause();
  }

  // ---------------------------------------------------------------- notifications

  private notifyListeners(): void {
    if (this.stopped) return;
    this.liveTasks.recordChange();
    for (const call of [...this.listeners]) call();
  }
}
