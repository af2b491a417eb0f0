import { nodeDisplayName, nodeReference } from '../../model/node/node-names.js';
import { isPoweredOff, outageOf, poweredOffLabel } from '../../model/node/powered-off.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { isAutoscaled } from '../../model/service/autoscaling.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Node, Task } from '../../model/types.js';
import { hasStandbyCopies } from '../../model/volume/failover.js';
import { allowsOverlap, mountsConflict } from '../../model/volume/overlap.js';
import type { View } from '../../store/view.js';
import { rejoinedNodes } from './rejoined-nodes.js';
import { type DataMount, dataMountsOf } from './service-data.js';

// A single replica never runs twice on data that two nodes can have: on shared storage, or with a standby copy. Its next task starts only once the one
// before is known to have ended, however long its node is silent (docs/decisions/0115-one-writer.md). Until then that task stays in the store.

declare module '../../model/reasons/codes.js' {
  interface ReasonFacts {
    // One writer

    /** This earlier task may still be writing to the replica's shared or replicated data, on a node that is down. */
    'writer-unconfirmed': 'task';
  }
}

/** The task's data that no second task of its service may use. A service that was removed may come back with one replica. */
export function soleDataOf(view: View, task: Task, spec = view.byName('Service', task.ServiceName)?.Spec): DataMount[] {
  if (task.OneOff || task.JobIteration || task.TargetNodeID !== '' || spec?.Mode?.Global) return [];
  const labels = spec?.Labels ?? task.ServiceLabels;
  const hasCopies = hasStandbyCopies(labels);
  if (!hasCopies && !task.Spec?.ContainerSpec?.Mounts.length) return [];
  if ((spec?.Mode?.Replicated?.Replicas ?? 1) > 1 || isAutoscaled(labels)) return [];
  return dataMountsOf(view, task).filter(
    ({ isShared, isDisposable }) => !isDisposable && (isShared ? !allowsOverlap(labels) : hasCopies),
  );
}

/** What the two tasks of a single replica would both use, if one of them writes to it. Local data on one node is left to overlap.ts. */
export function commonSoleData(view: View, task: Task, other: Task): DataMount | undefined {
  const own = soleDataOf(view, task);
  const theirs = own.length === 0 ? [] : soleDataOf(view, other);
  // An anonymous volume has another name on the node of its copy.
  const identityOf = ({ kind, source, target, isWritable }: DataMount) => ({
    source: kind === 'anonymous' ? `anonymous ${target}` : source,
    isReadOnly: !isWritable,
  });
  return own
    .filter(({ isShared }) => isShared || task.NodeID !== other.NodeID)
    .find((data) => theirs.some((one) => mountsConflict(identityOf(data), identityOf(one))));
}

/** Whether the node is down, and nothing shows that its containers have stopped. */
export function isUnconfirmed(view: View, node: Node | undefined): node is Node {
  return node?.Status?.State === 'down' && !isPoweredOff(node) && !rejoinedNodes(view).has(node.ID);
}

const hasLease = ({ Spec }: Task) => Spec?.LeaseMilliseconds !== undefined;

/** Whether the task has a node, and its container may run there now or later. */
function mayRun(view: View, task: Task): boolean {
  const node = view.get('Node', task.NodeID);
  if (node === undefined || task.WasHeld || isFinal(task.Status?.State ?? '')) return false;
  if (node.Status?.State !== 'down') return true;
  const isFenced = hasLease(task) && ![...view.list('Lease')].some(({ TaskID }) => TaskID === task.ID);
  return !isFenced && task.DesiredState !== 'ready' && isUnconfirmed(view, node);
}

/** Whether a later task would have to wait for this one, which is on a node that is down. */
export function isLostWriter(view: View, task: Task): boolean {
  if (view.get('Node', task.NodeID)?.Status?.State !== 'down' || hasLease(task)) return false;
  return soleDataOf(view, task).some(({ isWritable }) => isWritable) && mayRun(view, task);
}

/** The tasks that must have ended before this one starts on its node, those of an earlier service of its name too. Two leases exclude each other. */
export function rivalsOf(view: View, task: Task): Task[] {
  if (soleDataOf(view, task).length === 0) return [];
  return [...view.list('Task')].filter(
    (other) =>
      other.ServiceName === task.ServiceName &&
      other.ID !== task.ID &&
      !(hasLease(task) && hasLease(other)) &&
      mayRun(view, other) &&
      commonSoleData(view, task, other),
  );
}

/** By which the owner says that the node is off. */
export const powerOffCommand = (view: View, node: Node): string =>
  `shoal node update --label-add ${poweredOffLabel}=${outageOf(node)} ${nodeReference(view, node)}`;

/** Why a task waits, if one of its rivals is on a node that is down. */
export function explainLostRival(view: View, rivals: readonly Task[]): Explanation | undefined {
  const lost = rivals.find(({ NodeID }) => view.get('Node', NodeID)!.Status?.State === 'down');
  if (lost === undefined) return undefined;
  const node = view.get('Node', lost.NodeID)!;
  const name = nodeDisplayName(node);
  return explained(
    `waits for ${name}, which is down and may still run the previous task on the same data; once you have powered off ${name}: ${powerOffCommand(view, node)}`,
    reason('writer-unconfirmed', { task: lost.ID }, [node]),
  );
}
