import { valuesOf } from '../generated/unions.js';
import type { Task, TaskState } from '../types.js';

/** Task states in Docker's order. A task's observed state only moves forward. Everything after `running` is final. */
export const taskStates = valuesOf.TaskState;

const ranks = new Map<string, number>(taskStates.map((state, rank) => [state, rank]));

/** The position of a state in Docker's order; -1 for an unknown one. */
export function stateOrder(state: TaskState | ''): number {
  return ranks.get(state) ?? -1;
}

const running = stateOrder('running');

export function isFinal(state: TaskState | '' = ''): boolean {
  return stateOrder(state) > running;
}

/** Whether a task with this desired state is to stop. Not with a job's `complete`, which means: run until it ends by itself. */
export function isStopRequested(desiredState: TaskState | '' = ''): boolean {
  return stateOrder(desiredState) > stateOrder('complete');
}

export function isLaterState(next: TaskState | '', state: TaskState | ''): boolean {
  return stateOrder(next) > stateOrder(state);
}

/** Whether the task should run, now or once it may start; for a task of a job, until it has ended. */
export function isDesiredUp(task: Pick<Task, 'DesiredState' | 'Status'>): boolean {
  const desired = stateOrder(task.DesiredState);
  if (task.DesiredState === 'complete') return !isFinal(task.Status?.State ?? '');
  return desired >= 0 && desired <= running;
}
