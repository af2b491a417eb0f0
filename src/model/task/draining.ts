import type { Task } from '../types.js';
import { isStopRequested } from './task-states.js';

/** How long a task that has left rotation keeps its connections: while another task serves, and while none does, so that new clients are held. */
export const drainLimits = {
  served: { requests_ms: 300_000, streams_ms: 10_000 },
  held: { requests_ms: 10_000, streams_ms: 1_000 },
};

export const hasAddress = ({ Status }: Task): boolean => Boolean(Status?.Addresses.length);

/** Whether the task runs, may have clients, and is to stop. */
export function mustDrain(task: Task, hadAddress = false): boolean {
  return isStopRequested(task.DesiredState) && task.Status?.State === 'running' && (hadAddress || hasAddress(task));
}

const streamsSuffix = '/streams';

/** In a list of draining tasks, stands for the task's connections that are not expected to end. Its plain id stands for requests in progress. */
export const streamsOf = (taskID: string): string => taskID + streamsSuffix;

export const drainingTaskOf = (entry: string): string => entry.replace(streamsSuffix, '');

/** What a node reports: all tasks by id, and `streamsOf` those without requests. */
export function drainReportOf(entries: readonly string[]): string[] {
  const all = new Set(entries);
  return [...new Set(entries.map(drainingTaskOf))].flatMap((id) => (all.has(id) ? id : [id, streamsOf(id)]));
}
