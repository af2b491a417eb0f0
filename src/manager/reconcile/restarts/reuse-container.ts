import { isDeepStrictEqual } from 'node:util';
import { factsOf, hasReason } from '../../../model/reasons/reasons.js';
import { containerName } from '../../../model/task/task-names.js';
import type { GenericResource, Task } from '../../../model/types.js';
import { hasRun } from '../../volumes/replica-data.js';
import { hasLostNamespaces } from '../placement/shared-namespaces.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { hasContainerStarted, isOlder, isTaskEnded } from '../slots/task-state.js';
import { differenceBetween } from '../updates/spec-match.js';

// A project's replica keeps its container for as long as it keeps its spec and its node (docs/decisions/0112-reused-containers.md).

const containerOf = ({ Status }: Task): string => Status?.ContainerStatus?.ContainerID ?? '';

/** The task of the slot whose container `task` starts again if it gets the same node. */
export function formerUser(reconciler: ServiceReconciler, slot: Slot, task: Task): Task | undefined {
  if (!reconciler.service.Release || task.OneOff) return undefined;
  const others = [...slot.tasks()].filter((one) => one.ID !== task.ID).sort((a, b) => (isOlder(a, b) ? -1 : 1));
  const alike = others.filter((one) => containerOf(one) !== '' && hasSameSpec(reconciler, one, task));
  // A task that was stopped before it was healthy cannot be told from one that was only prepared. Its node can.
  const former = alike.findLast(hasStarted) ?? alike.at(-1);
  if (former === undefined) return undefined;
  if (slot.live.includes(former)) return hasLostNamespaces(reconciler.context.view, former) ? former : undefined;
  if (factsOf(former.Status, 'interrupted')?.cause === 'address') return undefined; // its bindings cannot change
  const hasRunSince = (one: Task) =>
    isOlder(former, one) && hasRun(one) && (!isTaskEnded(one) || one.Status!.AppliedAt >= former.Status!.AppliedAt);
  return isTaskEnded(former) && others.some(hasRunSince) ? undefined : former;
}

/** Whether the task history must keep the ended task: without it, its node would remove the container that the slot is to start again. */
export function isNeededForReuse(reconciler: ServiceReconciler, slot: Slot, task: Task): boolean {
  const next = slot.newest;
  return next !== undefined && !hasStarted(next) && formerUser(reconciler, slot, next)?.ID === task.ID;
}

/** The node that a restart stays on. A node that could not start the container is avoided like any other where tasks fail. */
export function nodeOfRestart(slot: Slot, former: Task | undefined, isAvoided: (nodeID: string) => boolean) {
  if (former === undefined) return undefined;
  const isNodeAtFault =
    slot.ended.some((one) => isOlder(former, one) && one.NodeID === former.NodeID) ||
    !hasStarted(former) ||
    hasReason(former.Status, 'no-space', 'wrong-platform');
  return isNodeAtFault && isAvoided(former.NodeID) ? undefined : former.NodeID;
}

/** For Task.ReusedContainerID. A container is bound to the devices, and to the container whose namespaces, it was created with. */
export function reusedContainer(
  former: Task | undefined,
  { nodeID, generic }: { nodeID: string; generic: readonly GenericResource[] },
  joined: Task | undefined,
): string | undefined {
  if (former?.NodeID !== nodeID || !isDeepStrictEqual(devicesIn(former.AssignedGenericResources), devicesIn(generic)))
    return undefined;
  const joinsTheSame =
    joined === undefined ||
    former.NamespaceContainer === containerName(joined) ||
    joined.ReusedContainerID === containerOf(joined);
  return joinsTheSame ? containerOf(former) : undefined;
}

const devicesIn = (resources: readonly GenericResource[]): Set<string> =>
  new Set(resources.flatMap(({ NamedResourceSpec: named }) => (named ? `${named.Kind}=${named.Value}` : [])));

function hasStarted(task: Task): boolean {
  const { Status } = task;
  if (Status?.State === 'failed') return !hasReason(Status, 'start-failed');
  return hasRun(task) || hasContainerStarted(task) || hasReason(Status, 'interrupted');
}

function hasSameSpec({ service }: ServiceReconciler, one: Task, other: Task): boolean {
  if (one.SpecVersion === other.SpecVersion) return true;
  return differenceBetween(one.Spec!, other.Spec!, service.Spec?.TaskTemplate?.LogDriver == null) !== 'other';
}
