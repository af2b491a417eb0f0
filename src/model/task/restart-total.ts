import type { Task } from '../types.js';

/** Whether the task is a restart that was created before managers counted them, so that `restartTotalOf` is a lower bound. */
export const lacksRestartTotal = (task: Task): boolean => !task.RestartTotal && task.StartAfter !== '';

/** How often the task's replica was restarted since its last update, by managers or by its node. */
export function restartTotalOf(task: Task): number {
  return (task.RestartTotal || Number(lacksRestartTotal(task))) + (task.Status?.LocalRestarts?.Count ?? 0);
}
