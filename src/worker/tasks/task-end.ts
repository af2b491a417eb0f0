import { messageOf, ShoalError } from '../../model/errors.js';
import { type Explanation, explained, hasReason, reason } from '../../model/reasons/reasons.js';
import type { Reason } from '../../model/types.js';
import type { Container, ContainerEnd } from '../engine/container.js';

/**
 * The final status of a task. `shutdown` without a request of the managers is an interruption: neither the task's completion nor its failure. They
 * replace it as they would one on a lost node.
 */
export interface TaskEnd {
  state: 'complete' | 'failed' | 'rejected' | 'shutdown';
  why?: Explanation;
}

const removed = 'its container was removed by another process';

const interruptions = {
  engine: 'the engine or the machine of its node was stopped',
  removal: removed,
  socket: 'the API socket that it mounts was replaced',
  address: 'its ports are bound to an address that this node no longer has',
  lease: 'its node could not renew its lease in time',
  namespace: 'the container whose namespaces it shares was restarted',
  rollback: 'its release has failed',
  start: 'its node cannot tell whether the command has started, and does not try again',
  stop: 'its engine did not stop it in time, so its node has killed it',
};

/** Of a task that cannot go on for a cause outside itself. */
export function interruption(cause: keyof typeof interruptions): Explanation {
  return explained(`task: interrupted: ${interruptions[cause]}`, reason('interrupted', { cause }));
}

/** `otherwise`: the reason, unless the error has its own. */
export function explainError(error: unknown, otherwise: Reason): Explanation {
  const [own] = error instanceof ShoalError ? error.reasons : [];
  return explained(messageOf(error), own ?? otherwise);
}

/** How the engine's versions name a port of the host that is taken. */
const portInUse =
  /[\d\]]:(\d+)(?::[\d.]+:\d+)?(?:\/\w+)?(?: failed: port is already allocated|: (?:bind: )?address already in use)/;

export function explainFailedStart(error: unknown): Explanation {
  const port = portInUse.exec(messageOf(error))?.[1];
  const why = port ? reason('port-in-use', { port }) : reason('start-failed', {});
  return explained(`starting container failed: ${messageOf(error)}`, why);
}

/** The end of a task that cannot go on. */
export function endByError(why: Explanation, hasBegunToStart: boolean): TaskEnd {
  if (hasReason({ Reasons: why.reasons }, 'interrupted')) return { state: 'shutdown', why };
  return { state: hasBegunToStart ? 'failed' : 'rejected', why };
}

/** The end of a task whose container has ended, or is gone. */
export function endByContainer({ cause, exitCode }: ContainerEnd, container: Container | undefined): TaskEnd {
  const failed = (text: string) => endByError(explained(`task: ${text}`, reason('outside-change', {})), true);
  if (cause === 'engine') return endByError(interruption('engine'), true);
  if (exitCode === undefined) return endByError(interruption('removal'), true);
  // Whoever stops, kills or removes one running container means this task. That is a failure, whatever its program answers.
  if (cause === 'request' && container === undefined) return failed(removed);
  if (exitCode === 0)
    return cause === 'request' ? failed('its container was stopped by another process') : { state: 'complete' };
  const text = `non-zero exit (${exitCode})${container?.error ? `: ${container.error}` : ''}`;
  const byRequest = cause === 'request' ? [reason('outside-change', {})] : [];
  return endByError(explained(`task: ${text}`, reason('exited', { exitCode: String(exitCode) }), ...byRequest), true);
}
