import { isUpdating } from '../../manager/reconcile/policy.js';
import { isTaskWanted } from '../../manager/status/service-slots.js';
import { isUnderWay } from '../../manager/volumes/changes.js';
import { parseConstraints, satisfies } from '../../model/node/constraints.js';
import { factsOf, hasReason, nodeIDsOf } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Service, Task } from '../../model/types.js';
import { demandOf } from '../../scheduler/demand.js';
import type { View } from '../../store/view.js';
import type { ReleasePlan } from './release-plan.js';

/** Why no node can run a task of the service's present spec; undefined if its tasks have nodes, or wait for something that may end. */
export function whyUnplaced(plan: ReleasePlan, service: Service): string | undefined {
  const [slots, { Waiting }] = [plan.slotsOf(service), plan.progressOf(service)];
  if (Waiting?.For === 'node') return Waiting.Message;
  return slots.tasks.some((task) => slots.hasPresentSpec(task) && isTooLargeForItsDataNode(slots.view, task))
    ? `insufficient resources on the node that has the data of ${service.Spec!.Name}`
    : undefined;
}

/** A constraint that excludes the node announces a move of the data. */
function isTooLargeForItsDataNode(view: View, task: Task): boolean {
  if (task.Status?.State !== 'pending' || !hasReason(task.Status, 'volume-node')) return false;
  const node = view.get('Node', nodeIDsOf(task.Status, 'resources')[0] ?? '');
  if (node === undefined || !satisfies(node, parseConstraints(task.Spec?.Placement?.Constraints ?? []))) return false;
  return !mayFreeResources(view, node.ID);
}

/** Whether data is leaving the node, or a task that reserves resources there is stopping, belongs to a job, or may be replaced by an update. */
function mayFreeResources(view: View, nodeID: string): boolean {
  if ([...view.list('VolumeChange')].some((one) => isUnderWay(one) && one.FromNodeID === nodeID)) return true;
  const mayLeave = (task: Task) =>
    !isTaskWanted(task) || task.DesiredState === 'complete' || isUpdateAdvancing(view, task.ServiceID);
  return [...view.tasksOfNode(nodeID)].some(
    (task) => !isFinal(task.Status?.State) && reservesResources(task) && mayLeave(task),
  );
}

function reservesResources({ Spec }: Task): boolean {
  const { nanoCPUs, memory_bytes, generic, gpus } = demandOf(Spec);
  return nanoCPUs > 0 || memory_bytes > 0 || generic.length > 0 || gpus !== undefined;
}

/** False if the update waits for resources, also through its dependencies. Two such updates would wait for each other forever. */
function isUpdateAdvancing(view: View, serviceID: string): boolean {
  if (!isUpdating(view.get('Service', serviceID)?.UpdateStatus ?? null)) return false;
  const awaited = new Set([serviceID]);
  for (const id of awaited) {
    for (const task of view.tasksOfService(id)) {
      if (!isTaskWanted(task) || task.NodeID !== '') continue;
      if (hasReason(task.Status, 'resources')) return false;
      const dependency = view.byName('Service', factsOf(task.Status, 'dependency')?.service ?? '');
      if (dependency) awaited.add(dependency.ID);
    }
  }
  return true;
}
