import { messageOf, ShoalError } from '../../model/errors.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import type { TaskStep } from './task-step.js';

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
export class StepFailures {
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
