import { Backoff } from '../../model/async/backoff.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import type { Runtime } from '../../model/runtime.js';
import type { TaskStep } from './task-step.js';

const retryFirst_ms = 500;
const retry_ms_max = 30_000;

interface Steps {
  choose(): TaskStep;
  run(step: TaskStep): Promise<void>;
  /** Returns whether to continue immediately; otherwise the loop continues after a delay. */
  handleError(step: TaskStep, error: unknown): boolean;
  /** Called after each failure, once the failures have lasted long enough to be shown. */
  showFailure(lasting: Explanation): void;
  /** Called when a step has succeeded, or none is left. `wasShown`: `showFailure` was called since the last time. */
  clearFailure(wasShown: boolean): void;
}

/** Runs the steps of one task, never two at a time, until the next one is to wait. After a failure it retries with exponential back-off. */
export class StepLoop {
  #isRunning = false;
  #isPaused: boolean;
  #hasEnded = false;
  #finished: Promise<void> = Promise.resolve();
  #cancelRetry: (() => void) | undefined;
  readonly #backoff: Backoff;
  readonly #failures = new StepFailures();

  constructor(
    private readonly taskID: string,
    private readonly runtime: Runtime,
    isPaused: boolean,
    private readonly steps: Steps,
  ) {
    this.#isPaused = isPaused;
    this.#backoff = new Backoff(retryFirst_ms, retry_ms_max, runtime.random);
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Whether no step is in progress, and none waits for a retry or for `resume`. */
  get isIdle(): boolean {
    return !this.#isRunning && !this.#isPaused && this.#cancelRetry === undefined;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get mayContinue(): boolean {
    return !this.#hasEnded && !this.#isPaused;
  }

  /** Resolves when no step is in progress. */
  get finished(): Promise<void> {
    return this.#finished;
  }

  /** Set while steps have been failing long enough to be shown. */
  get lastingFailure(): Explanation | undefined {
    return this.#failures.lasting;
  }

  /** Does nothing while the loop runs or waits for a retry. */
  start(): void {
    if (this.#isRunning || this.#cancelRetry !== undefined) return;
    this.#isRunning = true;
    this.#finished = this.#runSteps();
  }

  /** No further step begins until `resume`. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Also cuts the delay before a retry short. */
  resume(): void {
    this.#isPaused = false;
    this.#retry();
  }

  /** No further step begins. */
  end(): void {
    this.#hasEnded = true;
    this.#cancelRetry?.();
  }

  async #runSteps(): Promise<void> {
    const { clock } = this.runtime;
    try {
      while (this.mayContinue) {
        const step = this.steps.choose();
        if (step === 'wait') return this.#clearFailures();
        const began_ms = clock.monotonic();
        try {
          await this.steps.run(step);
          if (step !== 'inspect') this.#clearFailures(); // an inspect follows every failure
        } catch (error) {
          if (this.#hasEnded) return;
          if (!this.steps.handleError(step, error)) return this.#retryLater(step, error, began_ms);
        }
      }
    } finally {
      this.#isRunning = false; // synchronously with the decision to stop, so that the next event starts a new loop
    }
  }

  #retryLater(step: TaskStep, error: unknown, began_ms: number): void {
    const { clock, log } = this.runtime;
    const pause_ms = this.#backoff.next_ms();
    const what = { task: this.taskID, step, error: messageOf(error), pause_ms: Math.round(pause_ms) };
    log.warn('task step failed; retrying', what);
    this.#failures.record(step, error, clock.monotonic() - began_ms);
    if (this.lastingFailure) this.steps.showFailure(this.lastingFailure);
    this.#cancelRetry = clock.after(pause_ms, () => this.#retry());
  }

  #retry(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    this.start();
  }

  #clearFailures(): void {
    const wasShown = this.lastingFailure !== undefined;
    this.#backoff.reset();
    this.#failures.reset();
    this.steps.clearFailure(wasShown);
  }
}

/** Fewer are routine: a task may arrive before its network, and an engine may restart. */
const shownFailures_min = 3;
/** An attempt that took this long has timed out, and is shown at once. */
const slowAttempt_ms = 10_000;

const actions: Partial<Record<TaskStep, string>> = {
  create: 'create its container',
  start: 'start its container',
  'post-start': 'run its post-start hook',
  stop: 'stop its container',
  remove: 'remove its container',
};

/** The consecutive failures of a task's steps. */
class StepFailures {
  /** Set while they last long enough to be shown. */
  lasting: Explanation | undefined;
  private count = 0;

  record(step: TaskStep, error: unknown, duration_ms: number): void {
    this.count += duration_ms >= slowAttempt_ms ? shownFailures_min : 1;
    if (this.count < shownFailures_min) return;
    const text = `cannot ${actions[step] ?? 'inspect its container'}: ${messageOf(error)}`;
    const retried = reason('step-retried', { step: step in actions ? step : 'inspect' });
    const [cause] = error instanceof ShoalError ? error.reasons : [];
    this.lasting = cause ? explained(text, cause, retried) : explained(text, retried);
  }

  reset(): void {
    this.count = 0;
    this.lasting = undefined;
  }
}
