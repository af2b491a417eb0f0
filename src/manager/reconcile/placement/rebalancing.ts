import type { Task } from '../../../model/types.js';

/** Whether the task is to leave its node, which it could keep, for one with fewer tasks. */
export function isBeingMoved({ Rebalancing }: Pick<Task, 'Rebalancing'>): boolean {
  return Rebalancing === 'moving';
}
