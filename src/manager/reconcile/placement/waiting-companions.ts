import { constraintMatcher } from '../../../model/node/constraints.js';
import { type Explanation, hasReason, nodeIDsOf } from '../../../model/reasons/reasons.js';
import { isNeverRestarted } from '../../../model/service/release-jobs.js';
import { hasExited } from '../../../model/task/restart-policy.js';
import { containerName } from '../../../model/task/task-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { anonymousMountsOf, hasVolumeOfNode, namedMountsOf, writesToHost } from '../../volumes/task-volumes.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { isOlder, isTaskEnded, isTaskRunning } from '../slots/task-state.js';

// A new task goes where the data of those is that share its namespaces (volumes.ts). But it may have got its node before their services were created.
// Then it follows them, and runs on until its successor there is prepared.

/** The id of the node that the task is to leave its own for, because tasks that would share its namespaces have their data there. */
export function nodeOfCompanions(reconciler: ServiceReconciler, slot: Slot, task: Task): string | undefined {
  return isTaskRunning(task) ? destinationOf(reconciler, slot, task) : undefined;
}

/** Gives such a task a successor. If that fails, the restart policy says when there is another. */
export function followCompanions(reconciler: ServiceReconciler, slot: Slot, task: Task): void {
  if (destinationOf(reconciler, slot, task) === undefined) return;
  const { view } = reconciler.context;
  const jobs = sharersOf(view, task).filter((one) => isOnlyAttempt(view, one)); // the move would interrupt them
  if (!isTaskRunning(task) || jobs.length > 0) {
    const names = [task, ...jobs].map(({ ServiceName }) => ServiceName);
    reconciler.plan.awaitServices(task.ServiceID, names); // it is planned again once it runs, or a job ends
    return;
  }
  const hasFailed = slot.ended.some((one) => one.ReplacesTaskID === task.ID && hasExited(one));
  if (slot.live.length <= 1 && !hasFailed) reconciler.createTask(slot, { replaces: task });
}

/**
 * The plan that places another replica of the `joined` service counts it as a location of the companion's volumes. Only the next plan shows whether
 * there is data to move to. `assigned`: the tasks that this plan places, by node.
 */
export function isLocationProvisional(
  view: View,
  companion: Task,
  joined: Task,
  why: Explanation,
  assigned: ReadonlyMap<string, readonly Task[]>,
): boolean {
  if (hasReason(companion.Status, 'volume-node')) return false; // a move to that data may have begun
  const isReplica = ({ ServiceID }: Task) => ServiceID === joined.ServiceID;
  const hasVolume = (nodeID: string) =>
    namedMountsOf(companion.Spec).some(({ Source }) => view.volumeOn(nodeID, Source));
  const nodeIDs = nodeIDsOf({ Reasons: why.reasons }, 'volume-node');
  return nodeIDs.some((id) => assigned.get(id)?.some(isReplica)) && !nodeIDs.some(hasVolume);
}

function destinationOf(reconciler: ServiceReconciler, slot: Slot, task: Task): string | undefined {
  const { view, companions } = reconciler.context;
  const waiting = companions.of(task.ServiceName, task.Slot);
  if (waiting.length === 0) return undefined;
  // With start-first, one may be beside the successor before this task has stopped.
  const hasJoined = (one: Task) => slot.live.some((next) => isOlder(task, next) && sharesWith(one, next));
  const isKeptAway = ({ NodeID, Status }: Task) =>
    NodeID === '' && hasReason(Status, 'volume-node') && hasReason(Status, 'namespaces');
  if (!waiting.some((one) => isKeptAway(one) || hasJoined(one))) return undefined;
  const [nodeID, ...others] = new Set(waiting.flatMap(nodesOfData));
  const node = view.get('Node', nodeID ?? '');
  if (node === undefined || others.length > 0 || nodeID === task.NodeID) return undefined;
  if (!waiting.some(({ Spec }) => constraintMatcher(Spec?.Placement?.Constraints ?? [])(node))) return undefined;
  return reconciler.matchesConstraints(node) && isFreeToLeave(reconciler, task) ? nodeID : undefined;
}

const sharesWith = (one: Task, other: Task) => one.NamespaceContainer === containerName(other);

const sharersOf = (view: View, task: Task): Task[] =>
  [...view.tasksOfNode(task.NodeID)].filter((one) => isDesiredUp(one) && sharesWith(one, task));

/** Whether the task runs a job that is not restarted. */
function isOnlyAttempt(view: View, task: Task): boolean {
  const service = view.get('Service', task.ServiceID);
  return service !== undefined && task.JobIteration !== null && !isTaskEnded(task) && isNeverRestarted(service);
}

function nodesOfData({ NodeID, Status }: Task): readonly string[] {
  return NodeID === '' ? nodeIDsOf(Status, 'volume-node') : [NodeID];
}

/** No data is left behind: neither its own, nor that of a task which shares its namespaces already. An outdated task is left to the rolling update. */
function isFreeToLeave(reconciler: ServiceReconciler, task: Task): boolean {
  const { context, isGlobal, jobIteration, restartPolicy, specMatch } = reconciler;
  if (isGlobal || jobIteration !== undefined || restartPolicy.condition === 'none') return false;
  if (task.NamespaceContainer !== '' || !specMatch.isUpToDate(task)) return false;
  const group = [task, ...sharersOf(context.view, task)];
  const hasData = (one: Task) => hasVolumeOfNode(context.view, one) || writesToHost(one.Spec);
  return !group.some(hasData) && anonymousMountsOf(context.view, group).size === 0;
}
