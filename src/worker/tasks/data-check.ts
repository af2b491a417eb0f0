import { pause } from '../../model/async/pause.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task } from '../../model/types.js';
import type { StatusReporter } from './status-reporter.js';
import type { TaskContext } from './task-context.js';

/** For all nodes to stop sending clients to a task. Short, because it may begin to write meanwhile. */
const leaveRotation_ms = 1_000;

/** Resolves with true if the task has left its data as it was. */
export const checkData = ({ features }: TaskContext, task: Task, mayRun = false): Promise<boolean> | undefined =>
  features.find((one) => one.isDataUnchanged)?.isDataUnchanged?.(task, mayRun);

/** Responds once to Task.DataCheckAt. A task that has changed data runs on: it may be in the middle of a migration. */
export class RequestedDataCheck {
  #hasBegun = false;

  constructor(
    private readonly context: TaskContext,
    private readonly reporter: StatusReporter,
    private readonly stop: () => void,
  ) {}

  async stopIfUnchanged(task: Task, signal: AbortSignal): Promise<void> {
    const { context, reporter } = this;
    if (this.#hasBegun || isFinal(reporter.status.State)) return;
    this.#hasBegun = true;
    const isUnchanged = await checkData(context, task, true);
    if (signal.aborted || isFinal(reporter.status.State)) return;
    if (!isUnchanged) return reporter.report({ ...reporter.status, IsDataUnchanged: false });
    if (reporter.status.Addresses.length > 0) {
      reporter.clearAddresses();
      await pause(context.clock, leaveRotation_ms, signal);
    }
    if (!signal.aborted) this.stop();
  }
}
