import type { Task } from '../../../model/types.js';
import { isLostWriter } from '../../volumes/sole-writer.js';
import type { ReconcileContext } from '../context.js';
import { mayStillRun } from '../slots/slot.js';
import { isTaskEnded } from '../slots/task-state.js';

/** Removes a task from the store, unless later ones must wait for it. Such a task keeps no network from being removed with its service. */
export function discardTask({ view, plan }: ReconcileContext, task: Task): void {
  if (!isLostWriter(view, task)) plan.removeTask(task);
  else if (task.DesiredState !== 'remove' || task.NetworksAttachments.length > 0)
    plan.changeTask(task, { DesiredState: 'remove', SparedAs: undefined, NetworksAttachments: [] });
}

/** Removes tasks with the desired state `remove` from the store once their containers have stopped. */
export function finishRemoval(context: ReconcileContext, removing: Iterable<Task>): void {
  for (const task of removing) {
    if (!mayStillRun(task, context.nodes) && context.plan.hasRoom()) discardTask(context, task);
  }
}

/** Stops and removes all of these tasks: those of a removed service, or of previous iterations of a job. */
export function removeTasks(context: ReconcileContext, tasks: Iterable<Task>): void {
  for (const task of tasks) {
    if (!context.plan.hasRoom()) return;
    if (isTaskEnded(task) || !mayStillRun(task, context.nodes)) discardTask(context, task);
    else if (task.DesiredState !== 'remove') context.plan.stopTask(task, 'remove');
  }
}
