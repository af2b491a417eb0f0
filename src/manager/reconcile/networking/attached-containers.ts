import { isNetworkAttachment } from '../../../model/task/network-attachment.js';
import type { Task } from '../../../model/types.js';
import type { ReconcileContext } from '../context.js';
import { assignedStatus, keepPending } from '../placement/placement.js';
import { isTaskEnded } from '../slots/task-state.js';
import { allocateAttachments } from './network-attachments.js';

/** The ServiceID of tasks that belong to no service: containers that users attach to overlay networks with `docker run`. */
export const unmanagedServiceID = '';

/**
 * Allocates addresses for containers that users start on overlay networks (each is a task without a service), and removes the tasks of
 * containers that have ended or whose node has left the cluster. On a node that is down the container may still run, so it keeps its address.
 */
export function reconcileAttachedContainers(context: ReconcileContext): void {
  for (const task of context.view.tasksOfService(unmanagedServiceID)) {
    if (!context.plan.hasRoom()) return;
    if (!isNetworkAttachment(task) || isTaskEnded(task) || context.nodes.condition(task.NodeID) === 'gone')
      context.plan.removeTask(task);
    else if (task.NetworksAttachments.length === 0) allocateAddresses(context, task);
  }
}

function allocateAddresses(context: ReconcileContext, task: Task): void {
  const attachments = allocateAttachments(task, context.view, context.addresses);
  if (!('why' in attachments)) {
    context.plan.changeTask(task, { NetworksAttachments: attachments });
    context.plan.setStatus(task, assignedStatus(context));
  } else keepPending(context, task, attachments.why);
}
