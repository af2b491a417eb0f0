import type { Container, ContainerEnd } from '../engine/container.js';

/**
 * The final status of a task. `shutdown` without a request of the managers is an interruption: neither the task's completion nor its failure. They
 * replace it as they would one on a lost node.
 */
export interface TaskEnd {
  state: 'complete' | 'failed' | 'rejected' | 'shutdown';
  error: string;
}

const interruptionPrefix = 'task: interrupted: ';
const removed = 'its container was removed by another process';

/** The error of a task that cannot go on for a reason outside itself. */
export const interruption = (reason: string): string => interruptionPrefix + reason;

/** The end of a task that cannot go on because of `error`. */
export function endByError(error: string, hasBegunToStart: boolean): TaskEnd {
  if (error.startsWith(interruptionPrefix)) return { state: 'shutdown', error };
  return { state: hasBegunToStart ? 'failed' : 'rejected', error };
}

/** The end of a task whose container has ended, or is gone. */
export function endByContainer({ cause, exitCode }: ContainerEnd, container: Container | undefined): TaskEnd {
  const failed = (reason: string): TaskEnd => ({ state: 'failed', error: `task: ${reason}` });
  if (cause === 'engine') return endByError(interruption('the engine or the machine of its node was stopped'), true);
  if (exitCode === undefined) return endByError(interruption(removed), true);
  // Whoever stops, kills or removes one running container means this task. That is a failure, whatever its program answers.
  if (cause === 'request' && container === undefined) return failed(removed);
  if (exitCode !== 0) return failed(`non-zero exit (${exitCode})${container?.error ? `: ${container.error}` : ''}`);
  return cause === 'request'
    ? failed('its container was stopped by another process')
    : { state: 'complete', error: '' };
}
