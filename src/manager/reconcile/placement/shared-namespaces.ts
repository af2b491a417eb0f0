import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { openCanariesOf } from '../../../model/service/canary-status.js';
import { namespaceService } from '../../../model/service/container-options/shared-namespaces.js';
import { taskIDInName } from '../../../model/task/task-names.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, Task } from '../../../model/types.js';
import { isHeldBack } from '../../../model/volume/overlap.js';
import type { View } from '../../../store/view.js';
import { isUpdating } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from '../slots/slot.js';
import { hasContainerStarted, isTaskEnded, isTaskPrepared } from '../slots/task-state.js';
import { hasUntriedUpdate } from '../updates/own-changes.js';
import { isSuccessor } from '../updates/rolling-update.js';
import { mayUseItsNode } from './volume-changes.js';

// A task whose container shares namespaces with that of another service's task runs on the same node, starts after it, and is replaced once that one has
// ended: what is left of a network without its container connects to nothing.

/** What the slot's next task shares the namespaces of: another task, or undefined where it has to wait for one. */
export function namespaceTask(reconciler: ServiceReconciler, serviceName: string, slot: Slot): Task | undefined {
  const service = reconciler.context.view.byName('Service', serviceName);
  if (service === undefined) return undefined;
  const task = startedTaskFor(reconciler, service, slot);
  return task && runsOnlyOnce(reconciler) && isAboutToBeReplaced(service, task) ? undefined : task;
}

export const awaitingNamespaces = (service: string): Explanation =>
  explained(`waits for ${service} to start, to share its namespaces`, reason('namespaces', { service }));

/** Such a task gets no successor when the other one ends, even if it has not started by then. */
function runsOnlyOnce({ jobIteration, restartPolicy, service }: ServiceReconciler): boolean {
  return jobIteration !== undefined && restartPolicy.condition === 'none' && service.ScheduleStatus === null;
}

/** Beside canaries a task may stay for long. */
function isAboutToBeReplaced(service: Service, task: Task): boolean {
  if (task.SpecVersion === service.SpecVersion || openCanariesOf(service) !== undefined) return false;
  return isUpdating(service.UpdateStatus) || hasUntriedUpdate(service);
}

function startedTaskFor(reconciler: ServiceReconciler, service: Service, slot: Slot): Task | undefined {
  const { view, plan } = reconciler.context;
  const live = [...view.tasksOfService(service.ID)].filter(
    (task) => plan.willBeDesiredUp(task) && mayUseItsNode(reconciler.context, task),
  );
  const running = live.filter(hasContainerStarted);
  if (reconciler.isGlobal) return running.find(({ NodeID }) => NodeID === slot.nodeID);
  const sameNumber = running.find(({ Slot }) => Slot === slot.number);
  if (sameNumber !== undefined) return sameNumber;
  // In a rolling update another replica would be replaced next, and this task again with it.
  const starting = live.filter(
    (task) => isAboutToStart(reconciler, task) && !running.some(({ Slot }) => Slot === task.Slot),
  );
  if (starting.some(({ Slot }) => Slot === slot.number)) return undefined;
  const replicas = [...running, ...starting].sort((a, b) => a.Slot - b.Slot || (a.ID < b.ID ? -1 : 1));
  const chosen = replicas[slot.number % replicas.length];
  return chosen && hasContainerStarted(chosen) ? chosen : undefined;
}

const isAboutToStart = ({ nodes }: ServiceReconciler, task: Task): boolean =>
  isSuccessor(task) &&
  isTaskPrepared(task) &&
  !isTaskEnded(task) &&
  !isHeldBack(task) &&
  nodes.isReachable(task.NodeID);

/** Whether the task whose namespaces this one shares has ended. */
export function hasLostNamespaces(view: View, { NamespaceContainer: container }: Task): boolean {
  if (container === '') return false;
  const other = view.get('Task', taskIDInName(container));
  return other === undefined || isTaskEnded(other);
}

/** The names of the services whose namespaces this one shares. Tasks with an earlier spec may share those of another one. */
export function namespaceServicesOf(view: View, { ID, Spec, SpecVersion }: Service): string[] {
  const specs = new Set([Spec?.TaskTemplate]);
  for (const task of view.tasksOfService(ID))
    if (task.SpecVersion !== SpecVersion && isDesiredUp(task)) specs.add(task.Spec);
  return [...specs].flatMap((spec) => namespaceService(spec?.ContainerSpec?.OptionLabels ?? {}) ?? []);
}

/** Has the service planned again whenever one whose namespaces it shares changes. */
export function followNamespaceService({ plan, service, context }: ServiceReconciler): void {
  const names = namespaceServicesOf(context.view, service);
  if (names.length > 0) plan.awaitServices(service.ID, names);
}
