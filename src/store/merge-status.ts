import { awaitsPorts } from '../model/task/readiness.js';
import { isFinal, isLaterState } from '../model/task/task-states.js';
import type { Node, NodeStatus, Task, TaskStatus } from '../model/types.js';

/**
 * Merges a reported status into a task, forward only: a later state replaces an earlier one, the same state may gain detail, a final
 * state never changes. Undefined when nothing changes. `time` is the transaction's: workers' clocks may be minutes off.
 */
export function mergeTaskStatus(task: Task, reported: TaskStatus, time: string): Task | undefined {
  const current = task.Status;
  const state = current?.State ?? '';
  if (isFinal(state)) return undefined;
  const forward = isLaterState(reported.State, state);
  if (!forward && (reported.State !== state || isOlder(reported, current) || !addsDetail(current, reported)))
    return undefined;
  const ReadyAt = reported.State === 'running' && hasBegunToListen(task, reported) ? time : current?.ReadyAt;
  const Status: TaskStatus = {
    ...reported,
    ContainerStatus: reported.ContainerStatus ?? current?.ContainerStatus ?? null,
    PortStatus: reported.PortStatus ?? current?.PortStatus ?? null,
    AppliedAt: forward ? time : (current?.AppliedAt ?? time),
    RunningAt: current?.RunningAt || (reported.State === 'running' ? time : ''),
    ...(ReadyAt && { ReadyAt }),
  };
  return { ...task, Status };
}

/** A task that nothing was expected of counts too: its start tells how long its successors may take. */
function hasBegunToListen(task: Task, reported: TaskStatus): boolean {
  if (awaitsPorts(task)) return !awaitsPorts({ Status: reported });
  const { ReadyAt, Listening } = task.Status ?? {};
  return !ReadyAt && Boolean(Listening?.Closed.length) && reported.Listening?.Closed.length === 0;
}

/** A late report of the same worker, by that worker's clock; texts that are not UTC times of the same length are not compared. */
function isOlder(reported: TaskStatus, current: TaskStatus | null): boolean {
  if (current === null || reported.AppliedBy !== current.AppliedBy) return false;
  return utcTime.test(reported.Timestamp) && utcTime.test(current.Timestamp) && reported.Timestamp < current.Timestamp;
}

const utcTime = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

function addsDetail(current: TaskStatus | null, reported: TaskStatus): boolean {
  if (current === null) return true;
  const shown = (status: TaskStatus) =>
    JSON.stringify([
      status.Message,
      status.Err,
      status.State === 'pending' && status.Reasons, // a node's change with its texts
      status.Output,
      status.ContainerStatus,
      status.PortStatus,
      status.Addresses,
      status.Lacking,
      status.ImagePorts,
      status.Listening,
      status.IsDataUnchanged,
      status.LocalRestarts?.Count,
      status.AppliedBy,
    ]);
  return shown(current) !== shown(reported);
}

/**
 * Merges a report about a node. A status with SessionEpoch 0 opens a session, which gets `index` as its epoch; any other one
 * counts only if it belongs to the open session, so late reports of a former session are dropped. Undefined when nothing changes.
 */
export function mergeNodeReport(node: Node, reported: Node, index: number): Node | undefined {
  const Status = mergeNodeStatus(node.Status, reported.Status, index);
  if (reported.Status !== null && Status === undefined) return undefined; // of a former session: its description is dropped too
  if (Status === undefined && reported.Description === null) return undefined;
  return { ...node, Status: Status ?? node.Status, Description: reported.Description ?? node.Description };
}

function mergeNodeStatus(
  current: NodeStatus | null,
  reported: NodeStatus | null,
  index: number,
): NodeStatus | undefined {
  if (reported === null) return undefined;
  if (reported.SessionEpoch === 0) return { ...reported, SessionEpoch: index };
  if (reported.SessionEpoch !== (current?.SessionEpoch ?? 0)) return undefined;
  return reported;
}
