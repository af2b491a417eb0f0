import { isBeingMoved } from '../../manager/reconcile/placement/rebalancing.js';
import { downtimeStateOf } from '../../manager/status/downtime-state.js';
import { runsOnLiveNode } from '../../manager/status/service-slots.js';
import { currentIterationOf, isOfIteration } from '../../model/service/job-iterations.js';
import { isJob } from '../../model/service/service-mode.js';
import { stateOrder } from '../../model/task/task-states.js';
import type { PlacementStatus, Service, ServiceStatus } from '../../model/types.js';
import type { View } from '../../store/view.js';

/** The numbers of running and desired tasks of a service, for `service ls` (swarmkit controlapi ListServiceStatuses). */
export function countServiceTasks(view: View, service: Service): ServiceStatus {
  const mode = service.Spec?.Mode;
  const iteration = currentIterationOf(service);
  const desiredUpTo = mode?.GlobalJob ? stateOrder('complete') : stateOrder('running');
  let [running, completed, desired] = [0, 0, 0];
  for (const task of view.tasksOfService(service.ID)) {
    if (!isOfIteration(task, iteration)) continue;
    if (runsOnLiveNode(view, task)) running++;
    const isDone = isJob(mode) && task.Status?.State === 'complete';
    if (isDone) completed++;
    else if (stateOrder(task.DesiredState) <= desiredUpTo) desired++;
  }
  const Downtime = downtimeStateOf(view, service);
  return {
    RunningTasks: running,
    DesiredTasks: desiredTasks(service) ?? desired,
    CompletedTasks: completed,
    ...(Downtime && { Downtime }),
  };
}

/** Undefined of a global service or job: one a node that it has been given a task on, and that has not completed. */
function desiredTasks({ Spec }: Service): number | undefined {
  const { Replicated, ReplicatedJob } = Spec?.Mode ?? {};
  if (Replicated) return Replicated.Replicas ?? 1;
  return ReplicatedJob ? ReplicatedJob.MaxConcurrent || (ReplicatedJob.TotalCompletions ?? 1) : undefined;
}

/** Which tasks the cluster is moving, or has stopped for others; null if none. */
export function placementStatusOf(view: View, service: Service): PlacementStatus | null {
  const [Moving, Preempted]: [string[], string[]] = [[], []];
  for (const task of view.tasksOfService(service.ID)) {
    if (isBeingMoved(task) && runsOnLiveNode(view, task)) Moving.push(task.Name);
    if (task.NodeID === '' && task.PredecessorPreemptedBy !== '') Preempted.push(task.Name);
  }
  return Moving.length + Preempted.length === 0 ? null : { Moving, Preempted };
}
