import { isFinal } from '../../../src/model/task/task-states.js';
import type { Task } from '../../../src/model/types.js';
import { isWanted } from '../wanted-task.js';

/** What a deployment does, in sorted lines such as `update service shop_web` and `start shop_web.1`. */
export interface Effects {
  objects: string[];
  tasks: string[];
  /** Tasks that start while the one before them still runs. */
  overlaps: string[];
  /** Where tasks start: `shop_web.1 on second`. */
  places: string[];
  /** With the reason for a refusal. */
  warnings: string[];
}

export const isWaiting = (task: Task) =>
  isWanted(task) && task.Status?.State !== 'running' && !isFinal(task.Status?.State ?? '');
