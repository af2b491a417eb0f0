import { timestamp } from '../../model/async/clock.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import type { TaskListening, TaskStatus } from '../../model/types.js';
import { asReported } from './restart-status.js';
import type { TaskContext } from './task-context.js';
import { hasNewInformation } from './task-status.js';

/** Keeps the status of one task, and sends its changes to the managers. */
export class StatusReporter {
  constructor(
    private readonly taskID: string,
    public status: TaskStatus,
    private readonly context: Pick<TaskContext, 'clock' | 'reportStatus'>,
  ) {}

  report(status: TaskStatus, isAwaited?: boolean): void {
    this.status = status;
    this.context.reportStatus(this.taskID, asReported(status), isAwaited);
  }

  /** Reports the status again if the managers' copy is outdated. */
  reportAgain(reported: TaskStatus | null): void {
    if (reported === null || hasNewInformation(this.status, reported)) this.report(this.status);
  }

  /** Undefined: the task waits for nothing. */
  reportWait(why: Explanation | undefined): void {
    const [Err, Reasons] = [why?.text ?? '', why?.reasons ?? []];
    if (isFinal(this.status.State) || this.status.Err === Err) return;
    this.report({ ...this.status, Err, Reasons }); // with the time at which the state began
  }

  reportListening(Listening: TaskListening | undefined): void {
    if (this.status.State !== 'running') return;
    // Managers order reports by their time, even if the clock has been set back.
    const Timestamp = new Date(Date.parse(this.status.Timestamp) + 1).toISOString();
    this.report({ ...this.status, Timestamp, Listening });
  }

  /** Takes a failing task out of load balancing before it is stopped, which may take its whole stop grace period. */
  clearAddresses(): void {
    if (this.status.Addresses.length === 0) return;
    this.report({ ...this.status, Addresses: [], Timestamp: timestamp(this.context.clock) });
  }
}
