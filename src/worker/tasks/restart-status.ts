// For its node, a restarted task goes through `ready` and `starting` again. For everyone else it stays `running`, without addresses.

import { reason } from '../../model/reasons/reasons.js';
import { isRestarting } from '../../model/task/local-restarts.js';
import { isLaterState } from '../../model/task/task-states.js';
import type { Task, TaskStatus } from '../../model/types.js';

export function asReported(status: TaskStatus): TaskStatus {
  if (!status.LocalRestarts || !isLaterState('running', status.State)) return status;
  return {
    ...status,
    State: 'running',
    Message: 'restarting',
    Err: status.Err || 'not ready yet',
    Reasons: [...status.Reasons, reason('restarting', {})],
    Addresses: [],
  };
}

/** The reverse, for a daemon that takes over in the middle of a restart. */
export function asResumed(task: Task): Task {
  if (task.Status?.State !== 'running' || !isRestarting(task)) return task;
  return { ...task, Status: { ...task.Status, State: 'starting', Err: '', Reasons: [] } };
}
