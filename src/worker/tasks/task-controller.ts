import { timestamp } from '../../model/async/clock.js';
import { isOneOf } from '../../model/collections.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { type Explanation, explained, hasReason, reason } from '../../model/reasons/reasons.js';
import { discoveryTimeByLabels_ms } from '../../model/service/proxy-discovery.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { containerName } from '../../model/task/task-names.js';
import { isFinal, isLaterState, stateOrder } from '../../model/task/task-states.js';
import type { Task, TaskState, TaskStatus } from '../../model/types.js';
import type { Container, ContainerEvent, ContainerSummary } from '../engine/container.js';
import { TaskReadiness } from '../readiness/task-readiness.js';
import { isConsistentWith, matchesSummary } from './container-agreement.js';
import { RequestedDataCheck } from './data-check.js';
import { OutsideChanges } from './outside-changes.js';
import { asReported } from './restart-status.js';
import { StatusReporter } from './status-reporter.js';
import { StepLoop } from './step-loop.js';
import { TaskContainer } from './task-container.js';
import type { TaskContext } from './task-context.js';
import { endByError, explainError, explainFailedStart, interruption, type TaskEnd } from './task-end.js';
import { TaskEvidence } from './task-evidence.js';
import { buildTaskStatus, hasNewInformation, initialStatus } from './task-status.js';
import {
  goalOf,
  type KnownContainer,
  laterGoal,
  nextTaskStep,
  shouldRun,
  type TaskGoal,
  type TaskStep,
} from './task-step.js';

/**
 * Drives one task from accepted to its end, one step at a time (task-step.ts decides which). It relies on what the engine shows, never on
 * what it remembers having done: after a call without an answer it inspects the container.
 */
export class TaskController {
  readonly reporter: StatusReporter;
  private readonly taskContainer: TaskContainer;
  private readonly evidence: TaskEvidence;
  private readonly dataCheck: RequestedDataCheck;
  private readonly outside: OutsideChanges;
  private readonly readiness: TaskReadiness;
  private readonly loop: StepLoop;
  /** As the managers sent it last. */
  private assigned: Task;
  private goal: TaskGoal;
  private known: KnownContainer;
  /** Why the task cannot continue. */
  private failure: Explanation | undefined;
  private hasRunHooks = false;
  private mustReviewPorts = false;
  /** Checks for events that arrived since the last inspect, or the wait before `running`, began. If one fails, the inspected state is older than the event. */
  private eventsDuringInspect: ((found: Container | undefined) => boolean)[] = [];
  private readonly startAborted = new AbortController();

  /** `known`: undefined if the task cannot have a container yet. `paused`: the engine is unavailable. `isRestart`: see LocalRestarter. */
  constructor(
    private task: Task,
    private readonly context: TaskContext,
    start: { known: KnownContainer; paused: boolean; isRestart?: boolean },
  ) {
    this.taskContainer = new TaskContainer(task, context, start.isRestart);
    this.assigned = task;
    this.evidence = new TaskEvidence(task, context, this.taskContainer);
    this.outside = new OutsideChanges(task, context);
    this.readiness = new TaskReadiness(task, context, {
      onListening: (listening) => this.reporter.reportListening(listening),
      onProgress: (why) => this.reportProgress(why),
      onVerdict: () => this.loop.start(),
      onFailed: (why) => this.interrupt(why),
    });
    this.reporter = new StatusReporter(task.ID, task.Status ?? initialStatus, context);
    this.dataCheck = new RequestedDataCheck(context, this.reporter, () => this.interrupt(interruption('rollback')));
    this.loop = new StepLoop(task.ID, context, start.paused, {
      choose: () => this.chooseStep(),
      run: (step) => this.runStep(step),
      handleError: (step, error) => this.handleStepError(step, error),
      showFailure: (lasting) => this.showStepFailure(lasting),
      clearFailure: (wasShown) => this.clearStepFailure(wasShown),
    });
    this.goal = goalOf(task);
    if (!shouldRun(this.goal)) this.beginToEnd();
    this.known = start.known;
    if (!isFinal(this.status.State)) context.ports.add(task);
    this.loop.start();
  }

  private get status(): TaskStatus {
    return this.reporter.status;
  }

  /** The stop grace period of the container, or the time for which proxies may keep it if that is longer; undefined once the task has ended. */
  get remainingStopGrace_ms(): number | undefined {
    if (isFinal(this.status.State)) return undefined;
    return Math.max(stopGracePeriod_ms(this.task.Spec), discoveryTimeByLabels_ms(this.task.ServiceLabels));
  }

  /** Whether the task runs, and proxies that discover tasks may send to it. */
  get isProxied(): boolean {
    return this.status.State === 'running' && discoveryTimeByLabels_ms(this.task.ServiceLabels) > 0;
  }

  /** The task with its latest status, which the managers may not have. */
  get current(): Task {
    const DesiredState = shouldRun(this.goal) ? this.assigned.DesiredState : 'shutdown';
    return { ...this.assigned, DesiredState, Status: asReported(this.status) };
  }

  /** Whether the task has ended, the managers are not known to have heard so, and nothing is left to do for its container. */
  get isAtRest(): boolean {
    return this.loop.isIdle && isFinal(this.status.State) && !isFinal(this.assigned.Status?.State ?? '');
  }

  /** Whether its container is gone, and only managers can give a new one its anonymous volumes. */
  get hasLostVolumes(): boolean {
    return this.known === undefined && this.taskContainer.hasOwnVolumes;
  }

  /** Whether the task has or had the container, or is to reuse it. */
  uses(containerID: string): boolean {
    return (this.taskContainer.id || this.task.ReusedContainerID) === containerID;
  }

  /** Whether the task has ended, and will not be restarted here. */
  get isOver(): boolean {
    return isFinal(this.status.State) && !shouldRun(this.goal);
  }

  /** Whether the task has the container, and has not ended. */
  holds(containerID: string): boolean {
    return this.taskContainer.id === containerID && !isFinal(this.status.State);
  }

  // ---------------------------------------------------------------- inputs

  interrupt(why: Explanation): void {
    this.failure ??= why;
    this.loop.start();
  }

  update(task: Task): void {
    this.assigned = task;
    if (task.Status && isFinal(task.Status.State) && isLaterState(task.Status.State, this.status.State)) {
      this.reporter.status = task.Status; // ended by the managers: what still runs must stop
      this.context.files.removeFiles(task.ID);
    }
    if (this.taskContainer.setHttpPorts(task)) this.mustReviewPorts = true;
    this.updateChecks();
    if (this.task.VolumesWithData && !task.VolumesWithData) this.task = task; // it may start empty
    this.setGoal(goalOf(task));
    if (task.DataCheckAt) void this.dataCheck.stopIfUnchanged(this.current, this.startAborted.signal);
  }

  /** The task is no longer assigned: its container must be removed. */
  release(): void {
    this.setGoal('unassigned');
  }

  handleEvent(event: ContainerEvent): void {
    this.outside.recordEvent(event);
    if (event.kind === 'kill') return;
    if (this.loop.isRunning) this.eventsDuringInspect.push((found) => isConsistentWith(found, event));
    const container = this.known;
    if (container === undefined || container === 'unknown' || container.id !== event.id) return;
    if (event.kind === 'start' && container.phase !== 'running' && !this.loop.isRunning) this.known = 'unknown';
    if (event.kind === 'health') this.known = { ...container, health: event.health };
    if (event.kind === 'die') {
      this.known = { ...container, phase: 'exited', started: true, exitCode: event.exitCode, health: '', pid: 0 };
    }
    if (event.kind === 'destroy') this.known = undefined;
    this.loop.start();
  }

  /** Whether it is known if and how its container runs. */
  get isAdopted(): boolean {
    return this.known !== 'unknown';
  }

  /** Compares with a full container list. If the summary differs from the known state, the container is inspected. */
  compareWithList(summary: ContainerSummary | undefined): void {
    if (this.loop.isRunning) this.eventsDuringInspect.push((found) => matchesSummary(found, summary));
    else if (!matchesSummary(this.known, summary)) this.known = 'unknown';
    this.loop.resume();
  }

  /** A service wants one of the ports that lead to this task. */
  reviewPorts(): void {
    this.mustReviewPorts = true;
    this.loop.start();
  }

  /** The engine is unavailable: do nothing until the next container list. */
  pause(): void {
    this.loop.pause();
  }

  /** Stops the controller and leaves the container running. Resolves when no call is in progress. */
  async stop(): Promise<void> {
    this.loop.end();
    this.startAborted.abort();
    this.readiness.end();
    await this.loop.finished;
  }

  // ---------------------------------------------------------------- steps

  private setGoal(goal: TaskGoal): void {
    this.goal = laterGoal(this.goal, goal);
    if (!shouldRun(this.goal)) this.beginToEnd();
    this.loop.start();
  }

  private updateChecks(): void {
    const task = this.taskContainer.imagePorts.addTo(this.assigned);
    if (this.readiness.update(task)) this.mustReviewPorts = true;
  }

  private beginToEnd(): void {
    this.readiness.end();
    this.startAborted.abort();
    const isRemoved = this.goal === 'removed' || this.goal === 'unassigned';
    for (const feature of this.context.features) feature.recordEnding?.(this.task.ID, isRemoved);
  }

  private checkHealth(): void {
    const { known } = this;
    if (known === undefined || known === 'unknown' || this.failure) return;
    const isTolerated = this.status.State !== 'running' && this.readiness.toleratesFailures;
    const isUnhealthy = known.health === 'unhealthy' && !isTolerated;
    if (isUnhealthy && this.outside.mayBeStopping) return;
    this.failure = isUnhealthy
      ? explained('task: unhealthy container', reason('unhealthy', {}))
      : this.taskContainer.mismatch(known);
  }

  private chooseStep(): TaskStep {
    this.checkHealth();
    if (this.mustReviewPorts && this.status.State === 'running') {
      this.mustReviewPorts = false;
      this.known = 'unknown';
    }
    if (this.awaitsPostStartHooks()) return 'post-start';
    const known = this.readiness.revise(this.known, this.status.State);
    return this.outside.revise(nextTaskStep(this.status.State, this.goal, known, this.failure?.text ?? ''), this.known);
  }

  /** After a restart of the agent they run again, as nobody knows whether they had ended. */
  private awaitsPostStartHooks(): boolean {
    if (this.hasRunHooks || this.status.State !== 'starting' || this.failure || !shouldRun(this.goal)) return false;
    const isRunning = this.known !== 'unknown' && this.known?.phase === 'running';
    return isRunning && this.taskContainer.hasPostStartHooks;
  }

  private async runStep(step: TaskStep): Promise<void> {
    if (this.outside.wouldRepeat(step, this.status.State)) return this.interrupt(interruption('start'));
    switch (step) {
      case 'report-accepted':
        return this.reportState('accepted');
      case 'report-preparing':
        return this.reportState('preparing');
      case 'report-ready':
        return this.reportState('ready');
      case 'report-starting':
        return this.reportState('starting');
      case 'report-running':
        return this.reportRunning();
      case 'report-shutdown':
        return this.reportEnd({ state: 'shutdown' });
      case 'report-failed':
        return this.reportEnd(endByError(this.failure!, stateOrder(this.status.State) >= stateOrder('starting')));
      case 'report-lost':
      case 'report-exited':
        return this.reportContainerEnd(this.known === 'unknown' ? undefined : this.known);
      case 'inspect':
        return this.inspect();
      case 'create':
        return this.create();
      case 'start':
        return this.start(this.existingContainer());
      case 'post-start':
        await this.taskContainer.runPostStartHooks(this.existingContainer(), this.startAborted.signal);
        this.hasRunHooks = true;
        this.known = 'unknown'; // it may have ended meanwhile
        return;
      case 'stop':
        this.beginToEnd();
        if (this.failure) this.reporter.clearAddresses();
        if (this.failure && endByError(this.failure, true).state === 'failed') await this.evidence.collect();
        if (!shouldRun(this.goal)) await this.context.disposal.prepareStop(this.taskContainer.id, this.assigned);
        if (this.known === undefined) return; // removed meanwhile
        await this.taskContainer.stop(this.existingContainer());
        if (this.goal === 'removed') await this.taskContainer.prepareRemoval();
        // Its event may not have arrived yet.
        if (this.known !== undefined && this.existingContainer().phase === 'running') this.known = 'unknown';
        return;
      case 'remove':
        if (shouldRun(this.goal)) await this.taskContainer.discard(this.existingContainer());
        else await this.taskContainer.remove(this.existingContainer(), this.current);
        this.known = undefined;
        return;
      case 'release':
        this.loop.end();
        return this.context.onReleased(this.task.ID);
      case 'wait':
        return;
    }
  }

  private async create(): Promise<void> {
    const { signal } = this.startAborted;
    if (!(await this.isAdmitted('admitsCreation', signal))) return;
    const created = await this.taskContainer.create(signal, (why) => this.reportProgress(why));
    this.known = created === 'reused' ? 'unknown' : created;
    this.outside.recordCreation(created === 'reused');
    if (created) for (const feature of this.context.features) feature.recordCreation?.(this.assigned);
  }

  /** After a feature has made the task wait, nothing is started: the next step looks at the container again. */
  private async start(container: Container): Promise<void> {
    const { signal } = this.startAborted;
    this.taskContainer.restoreFiles(container);
    if (await this.isAdmitted('admits', signal)) {
      this.outside.recordStart();
      for (const feature of this.context.features) feature.recordStart?.(this.task);
      await this.taskContainer.start(container, signal);
    }
    this.known = 'unknown';
  }

  private async isAdmitted(check: 'admits' | 'admitsCreation', signal: AbortSignal): Promise<boolean> {
    for (const feature of this.context.features) {
      if ((await feature[check]?.(this.task, signal, (why) => this.reportProgress(why))) === false) return false;
    }
    return true;
  }

  /** Returns whether to continue immediately; otherwise the step is retried after a delay. */
  private handleStepError(step: TaskStep, error: unknown): boolean {
    this.taskContainer.recordError(error);
    const refused = codeOf(error) !== 'unavailable';
    if (refused && (step === 'create' || step === 'start')) {
      if (!this.outside.forgives(step, error))
        this.failure = step === 'start' ? explainFailedStart(error) : explainError(error, reason('create-failed', {}));
      if (step === 'start' || !this.failure) this.known = 'unknown';
      return true;
    }
    this.known = 'unknown'; // the call may have taken effect
    if (step === 'post-start' && refused) this.failure = explainError(error, reason('hook-failed', {}));
    const isCancellable = step === 'create' || step === 'post-start'; // a pull, or a hook
    return (step === 'post-start' && refused) || (isCancellable && this.startAborted.signal.aborted);
  }

  private showStepFailure(lasting: Explanation): void {
    this.reporter.reportWait(lasting);
    if (isFinal(this.status.State) || this.goal === 'removed' || this.goal === 'unassigned')
      this.context.cleanupFailures.set(containerName(this.task), lasting.text);
  }

  private clearStepFailure(wasShown: boolean): void {
    if (wasShown) this.context.cleanupFailures.set(containerName(this.task), undefined);
    if (hasReason(this.status, 'step-retried')) this.reporter.reportWait(this.routineWait(this.status.State));
  }

  /** The engine refuses to inspect a container whose files are damaged, but lists it. That is enough to end the task, unless it still serves. */
  private async findUninspectable(error: unknown): Promise<Container | undefined> {
    const isEnding = this.failure !== undefined || isFinal(this.status.State) || !shouldRun(this.goal);
    if (codeOf(error) === 'unavailable' || !(isEnding || this.loop.lastingFailure)) throw error;
    this.taskContainer.recordError(error);
    const listed = await this.taskContainer.findInList();
    if (isEnding) return listed;
    if (listed?.phase === 'running' && this.status.State === 'running') throw error;
    this.failure = explained(`cannot inspect its container: ${messageOf(error)}`, reason('container-damaged', {}));
    return listed;
  }

  private async inspect(): Promise<void> {
    let found: Container | undefined;
    let isListedOnly = false;
    try {
      found = await this.taskContainer.inspect(() => {
        this.eventsDuringInspect = [];
      });
    } catch (error) {
      found = await this.findUninspectable(error);
      isListedOnly = true;
    }
    for (const feature of this.context.features) feature.recordInspected?.(this.task.ID);
    this.known = this.eventsDuringInspect.every((agree) => agree(found)) ? found : 'unknown';
    this.checkHealth();
    if (this.known === 'unknown' || this.known?.phase !== 'running' || this.failure || isListedOnly) return;
    const { State: state } = this.status;
    this.updateChecks();
    this.readiness.begin(this.known);
    if (isOneOf(this.known.health, ['starting', 'unhealthy']))
      void this.evidence.watchHealth(this.reporter, this.startAborted.signal);
    // Adopted, or its ports changed; or other services wait for its start, and not for its health.
    const mayHaveNews =
      state === 'running' ? await this.forwardPorts() : state === 'starting' && this.readiness.isAwaited(this.known);
    const lasting = this.loop.lastingFailure;
    if (mayHaveNews && hasNewInformation(this.statusAt(state, lasting), this.status)) this.reportState(state, lasting);
  }

  /** Has the kernel lead to the container whatever the next report will name. Resolves with whether the task still runs. */
  private async forwardPorts(): Promise<boolean> {
    this.eventsDuringInspect = [];
    try {
      const container = this.existingContainer();
      await this.taskContainer.forwardPorts(container);
      await this.readiness.observePorts(container, this.status.State === 'running');
      if (this.status.State === 'starting') await this.awaitVolumeReport(container);
    } catch (error) {
      if (shouldRun(this.goal)) this.failure = explainError(error, reason('ports-unavailable', {}));
      return false;
    }
    const { known } = this;
    if (known === 'unknown') return false;
    // The engine may have restarted meanwhile, and lost the container without an event.
    if (!this.eventsDuringInspect.every((agree) => agree(known))) this.known = 'unknown';
    return this.known === known && known?.phase === 'running' && !this.loop.hasEnded && !isFinal(this.status.State);
  }

  /** A task that counts as running may be replaced or removed at once, and managers keep only the anonymous volumes that they know. */
  private async awaitVolumeReport({ volumeNames = [] }: Container): Promise<void> {
    if (this.task.OneOff) return; // its own are never kept
    await this.context.volumes?.awaitReport(volumeNames, this.startAborted.signal);
  }

  /** From this report on, other nodes send clients to the task. */
  private async reportRunning(): Promise<void> {
    await this.forwardPorts();
    if (this.loop.mayContinue && this.chooseStep() === 'report-running') this.reportState('running');
  }

  private reportState(state: TaskState, why?: Explanation): void {
    this.report(this.statusAt(state, why));
  }

  private report(status: TaskStatus): void {
    const { State: state } = status;
    if (isFinal(state)) {
      this.readiness.end();
      this.context.files.removeFiles(this.task.ID);
      this.context.ports.release(this.task.ID);
    }
    this.reporter.report(status, state === 'ready' && this.goal === 'ready');
  }

  /** What a task that is being prepared or started waits for: shown where its error would be. */
  private reportProgress(why: Explanation | undefined): void {
    const lasting = this.loop.lastingFailure;
    if (isOneOf(this.status.State, ['preparing', 'starting']))
      this.reporter.reportWait(
        lasting?.text.endsWith(why?.text ?? '') ? lasting : (why ?? this.routineWait(this.status.State)),
      );
  }

  /** What the task waits for in a normal start. It has no text, which clients would show as an error. */
  private routineWait(state: TaskState): Explanation | undefined {
    if (state !== 'starting' || this.status.LocalRestarts) return undefined; // a restart has its own reason
    const checks = this.taskContainer.hasPostStartHooks && !this.hasRunHooks ? ['post-start'] : [];
    if (typeof this.known === 'object' && this.readiness.isAwaited(this.known)) checks.push('health');
    return checks.length > 0 ? explained('', reason('checks-awaited', { checks: checks.join() })) : undefined;
  }

  private async reportContainerEnd(container: Container | undefined): Promise<void> {
    this.readiness.end();
    const plain = this.outside.plainEnd(container);
    if (plain !== undefined) return this.reportEnd(plain);
    this.reporter.clearAddresses(); // the engine may take its time
    const end = await this.outside.findEnd(this.taskContainer.id, container);
    if (!this.loop.hasEnded && !isFinal(this.status.State)) await this.reportEnd(end);
    this.known = 'unknown'; // `docker restart` may have started it again meanwhile
  }

  private async reportEnd({ state, why }: TaskEnd): Promise<void> {
    if (!this.evidence.isNeeded(state, this.assigned)) return this.reportState(state, why);
    this.reporter.clearAddresses(); // the engine may take its time
    const status = await this.evidence.explain(this.statusAt(state, why), this.current);
    if (!this.loop.hasEnded && !isFinal(this.status.State)) this.report(status);
  }

  private statusAt(state: TaskState, why = this.routineWait(state)): TaskStatus {
    const container = this.known === 'unknown' ? undefined : this.known;
    const { warnings, toleratedFailure, forwarded, reusedAt } = this.taskContainer;
    const { task, lacking } = this.taskContainer.portsAt(container);
    const now = { state, why, warnings, container, forwarded, lacking, timestamp: timestamp(this.context.clock) };
    return buildTaskStatus(
      task,
      this.status,
      { ...now, toleratedFailure, reusedAt, listening: this.readiness.listening },
      this.context.node,
    );
  }

  /** nextTaskStep only returns the steps that need a container when there is one. */
  private existingContainer(): Container {
    if (this.known === undefined || this.known === 'unknown') throw new ShoalError('internal', 'there is no container');
    return this.known;
  }
}
