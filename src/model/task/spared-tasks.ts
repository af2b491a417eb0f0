import type { Task, TaskState } from '../types.js';
import { isFinal } from './task-states.js';

/**
 * Whether the task was lost with its node, and may be adopted when that is back. For all others it is shut down: it is out of rotation, counts as no
 * replica, and gets a successor. Only its node is not told so (`Task.SparedAs`).
 */
export function isSpared(task: Task): task is Task & { SparedAs: TaskState } {
  return task.SparedAs !== undefined && task.DesiredState === 'shutdown' && !isFinal(task.Status?.State ?? '');
}

/** A task that gets no successor counts as failed once its node has been down for so long: commands must not wait for ever. */
export const nodeReturn_ms = 2 * 60_000;
