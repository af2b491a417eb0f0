import { isFinal, stateOrder } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';

export function isTaskEnded(task: Task): boolean {
  return isFinal(task.Status?.State ?? '');
}

/** Whether its image and container exist, so that it has only to be started. */
export function isTaskPrepared(task: Task): boolean {
  return stateOrder(task.Status?.State ?? '') >= stateOrder('ready');
}

export function isTaskRunning(task: Task): boolean {
  return task.Status?.State === 'running';
}

/** Whether it has to make room for a task with a higher priority. */
export function isPreempted(task: Task): boolean {
  return task.PreemptedBy !== '';
}

/** Whether its container has started. One with a health check is `starting` until it is healthy, and its process is reported before. */
export function hasContainerStarted(task: Task): boolean {
  return isTaskRunning(task) || (task.Status?.State === 'starting' && Boolean(task.Status.ContainerStatus?.PID));
}

/** By creation. Of tasks created in one plan the successor is the younger one; otherwise their ids decide, the same on every manager. */
export function isOlder(a: Task, b: Task): boolean {
  if (a.CreatedIndex !== b.CreatedIndex) return a.CreatedIndex < b.CreatedIndex;
  if (a.ReplacesTaskID === b.ID) return false;
  return b.ReplacesTaskID === a.ID || a.ID < b.ID;
}

/** A job's task that runs, or that its node may start before the leader knows. It may be a migration, so nothing interrupts it. */
export const isUnfinishedRun = (nodes: { isReachable(id: string): boolean }, task: Task): boolean =>
  !isTaskEnded(task) && nodes.isReachable(task.NodeID) && task.DesiredState === 'complete';
