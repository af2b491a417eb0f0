import { isStopRequested } from '../../src/model/task/task-states.js';
import type { Task } from '../../src/model/types.js';

/** Whether the task exists, and the managers have not told it to stop. */
export const isWanted = (task: Task | undefined) => task !== undefined && !isStopRequested(task.DesiredState);
