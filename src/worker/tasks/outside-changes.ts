import { codeOf, messageOf } from '../../model/errors.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { stateOrder } from '../../model/task/task-states.js';
import type { Task, TaskState } from '../../model/types.js';
import type { Container, ContainerEnd, ContainerEvent } from '../engine/container.js';
import type { TaskContext } from './task-context.js';
import { endByContainer, type TaskEnd } from './task-end.js';
import type { KnownContainer, TaskStep } from './task-step.js';

/** A prune takes containers, then networks: it can spoil two attempts. */
const renewals_max = 3;
const removedMeanwhile = /no such container|marked for removal|network \S+ not found|no such network/i;

/** Keeps what others do to a task's container, such as a prune or a restart of the engine, apart from what the task does itself. */
export class OutsideChanges {
  /** While it cannot have, another container is as good. */
  private mayHaveRun: boolean;
  /** What the container refers to may have gone since it was created: networks with a prune, files of secrets with a reboot. */
  private hasWaited: boolean;
  /** The container is from an earlier task or agent, and perhaps from before a reboot, whether or not managers have heard of it. */
  private isInherited = true;
  private isSpoilt = false;
  private renewals = 0;
  /** In monotonic time. */
  private signalledAt_ms: number | undefined;
  private seenExitCode: number | undefined;

  constructor(
    private readonly task: Task,
    private readonly context: Pick<TaskContext, 'engine' | 'clock' | 'log' | 'inspectLimiter'>,
  ) {
    this.mayHaveRun = stateOrder(task.Status?.State ?? '') >= stateOrder('starting');
    this.mayHaveRun ||= Boolean(task.OneOff) && task.DesiredState !== 'ready'; // an earlier agent may not have reported the start
    this.hasWaited = task.DesiredState === 'ready' || Boolean(task.Status?.ContainerStatus?.ContainerID);
  }

  recordEvent(event: ContainerEvent): void {
    if (event.kind === 'kill') this.signalledAt_ms = this.context.clock.monotonic();
    if (event.kind === 'die') this.seenExitCode = event.exitCode;
  }

  /** Whether the program may be shutting down on a signal, so that its health says nothing. */
  get mayBeStopping(): boolean {
    const { signalledAt_ms: at_ms } = this;
    return at_ms !== undefined && this.context.clock.monotonic() - at_ms < stopGracePeriod_ms(this.task.Spec);
  }

  /** The step to take instead of `step`: a container that never ran, and is gone or spoilt, is created again. */
  revise(step: TaskStep, known: KnownContainer): TaskStep {
    if (known === 'unknown') return step;
    if (known?.started) this.mayHaveRun = true;
    const needsAnother = step === 'report-lost' || (step === 'start' && this.isSpoilt);
    if (needsAnother && !this.mayHaveRun) return known === undefined ? 'create' : 'remove';
    return step;
  }

  /** Whether the step could run a one-off command again, or in another container than the one that its client is attached to. */
  wouldRepeat(step: TaskStep, state: TaskState): boolean {
    if (!this.task.OneOff) return false;
    return step === 'start' ? this.mayHaveRun : step === 'create' && stateOrder(state) >= stateOrder('ready');
  }

  recordCreation(isReused: boolean): void {
    this.isInherited = isReused;
    this.isSpoilt = false;
    this.seenExitCode = undefined;
  }

  /** Call before the engine is asked. */
  recordStart(): void {
    this.mayHaveRun = true;
  }

  /** The engine has refused to create or start the container. Returns whether a new one is worth a try. */
  forgives(step: 'create' | 'start', error: unknown): boolean {
    // A container that has run may have data in anonymous volumes, which would be removed with it.
    if (step === 'start' && (this.task.Status?.LocalRestarts || this.task.OneOff)) return false;
    const isOld = this.hasWaited || this.isInherited;
    const mayHelp = removedMeanwhile.test(messageOf(error)) || (step === 'start' && isOld);
    if (!mayHelp || this.renewals === renewals_max) return false;
    this.context.log.info('creating the container of a task again', { task: this.task.ID, reason: messageOf(error) });
    this.renewals += 1;
    this.isSpoilt = true;
    this.mayHaveRun = false;
    if (step === 'start') this.hasWaited = false;
    return true;
  }

  /** The end of a task whose container was seen to exit with no signal before: the usual case, which needs no call. */
  plainEnd(container: Container | undefined): TaskEnd | undefined {
    if (this.seenExitCode === undefined || this.signalledAt_ms !== undefined) return undefined;
    return endByContainer({ cause: 'itself', exitCode: this.seenExitCode }, container);
  }

  /** Asks the engine how the container with this id has ended. Throws `unavailable`. */
  async findEnd(id: string, container: Container | undefined): Promise<TaskEnd> {
    if (id === '' || container?.started === false)
      return endByContainer({ cause: 'itself', exitCode: undefined }, container);
    const { engine, inspectLimiter, log } = this.context;
    const exitCode = this.seenExitCode ?? container?.exitCode;
    const end = await inspectLimiter
      .run(() => engine.endOf(id))
      .catch((error): ContainerEnd => {
        if (codeOf(error) === 'unavailable') {
          if (this.signalledAt_ms === undefined) throw error;
          return { cause: 'engine', exitCode }; // it signals all containers once it has closed its socket
        }
        log.warn('the engine does not tell how a container has ended', { task: this.task.ID, error: messageOf(error) });
        return { cause: 'itself', exitCode };
      });
    return endByContainer({ cause: end.cause, exitCode: exitCode ?? end.exitCode }, container);
  }
}
