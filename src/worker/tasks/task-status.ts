import { complete } from '../../model/encoding/codec.js';
import { type Explanation, factsOf, reason } from '../../model/reasons/reasons.js';
import type { Reason, Task, TaskState, TaskStatus } from '../../model/types.js';
import { foundDigestLabel, foundImageLabel } from '../container/labels.js';
import { type ForwardedPorts, type NodeReachability, reportedPorts } from '../container/ports.js';
import type { Container } from '../engine/container.js';

/** Docker's messages for each state. A failed or rejected task keeps the message of its previous state. */
const messages: Record<string, string> = {
  accepted: 'accepted',
  preparing: 'preparing',
  ready: 'prepared',
  starting: 'starting',
  running: 'started',
  complete: 'finished',
  shutdown: 'shutdown',
};

/** Managers drop a status that is too large. */
const warningLength_max = 500;

export const initialStatus: TaskStatus = complete('TaskStatus', { State: 'assigned' });

/** Builds the status to report. `before` is the status reported last. */
export function buildTaskStatus(
  task: Task,
  before: TaskStatus,
  now: {
    state: TaskState;
    why: Explanation | undefined;
    warnings: readonly string[];
    toleratedFailure?: string | undefined;
    reusedAt?: string | undefined;
    container: Container | undefined;
    forwarded: ForwardedPorts;
    /** See `lackingHttpPorts`. */
    lacking?: number[];
    listening?: TaskStatus['Listening'];
    timestamp: string;
  },
  node: { id: string } & NodeReachability,
): TaskStatus {
  const { container, lacking = [] } = now;
  const { [foundImageLabel]: Image, [foundDigestLabel]: ImageDigest } = container?.labels ?? {};
  const Warning = now.toleratedFailure?.slice(0, warningLength_max) ?? before.Warning;
  const isRunning = now.state === 'running' && container !== undefined;
  const ports = isRunning ? reportedPorts(task, container, node, now.forwarded) : { addresses: [], published: [] };
  return {
    ...initialStatus,
    Timestamp: now.timestamp,
    State: now.state,
    Message: [messages[now.state] ?? before.Message, ...(isRunning ? now.warnings : [])].join('; '),
    Err: now.why?.text ?? '',
    Reasons: reasonsOf(now.why),
    ContainerStatus: container
      ? { ContainerID: container.id, PID: container.pid, ExitCode: container.exitCode }
      : before.ContainerStatus,
    PortStatus: ports.published.length > 0 ? { Ports: ports.published } : null,
    Addresses: ports.addresses,
    AppliedBy: node.id,
    ...(now.listening && { Listening: now.listening }),
    ...(Image && { Image }),
    ...(ImageDigest && { ImageDigest }),
    ...(task.Status?.ImagePorts && { ImagePorts: task.Status.ImagePorts }),
    ...(Warning && { Warning }),
    ...(now.reusedAt && { ReusedAt: now.reusedAt }),
    ...(before.LocalRestarts && { LocalRestarts: before.LocalRestarts }),
    ...(isRunning && lacking.length > 0 && { Lacking: { Ports: lacking } }),
  };
}

/** The engine tells of a full disk only in the words of its error. */
function reasonsOf(why: Explanation | undefined): Reason[] {
  if (why === undefined) return [];
  return /no space left on device/i.test(why.text) ? [...why.reasons, reason('no-space', {})] : why.reasons;
}

/** Whether `after` contains anything the managers do not know from `before`. */
export function hasNewInformation(after: TaskStatus, before: TaskStatus): boolean {
  const what = ({ State, Err, ContainerStatus, PortStatus, Addresses, Lacking, Listening, Output }: TaskStatus) =>
    JSON.stringify([State, Err, ContainerStatus, PortStatus?.Ports, Addresses, Lacking, Listening, Output]);
  const awaited = (status: TaskStatus) => factsOf(status, 'checks-awaited')?.checks;
  if (awaited(after) && awaited(before) && awaited(after) !== awaited(before)) return true;
  if (after.ImagePorts && !before.ImagePorts) return true;
  return what(after) !== what(before) || after.LocalRestarts?.Count !== before.LocalRestarts?.Count;
}
