import type { Random } from '../../model/random.js';
import type { View } from '../../store/view.js';
import { recordLocations } from '../volumes/replica-data.js';
import { removeTasks } from './cleanup/task-removal.js';
import { createReconcileContext } from './create-context.js';
import { reconcileAttachedContainers, unmanagedServiceID } from './networking/attached-containers.js';
import { recordReleased } from './networking/ip-allocator.js';
import { placeTasks } from './placement/placement.js';
import { earliestOf, type Plan } from './plan/plan.js';
import { reconcileEarlierRun, reconcileService } from './reconcile-service.js';
import type { ServiceReconciler } from './service-reconciler.js';
import { reconcileOneOffTasks } from './slots/one-off.js';
import { overlappingRuns } from './slots/scheduled-runs.js';

/**
 * Compares what services ask for with the tasks there are, and plans what is missing: tasks to create, with their nodes, and tasks to stop.
 * The plan is a list of store transactions, mostly one. The leader commits it (controllers/runner.ts); a dry run applies it to a copy of the store.
 *
 * | question | decided in |
 * |---|---|
 * | how many tasks a service has, and which stop when it is scaled down | slots/ |
 * | which tasks of a scheduled service's earlier runs stay | slots/scheduled-runs.ts |
 * | which tasks stop and start with their stack | slots/suspension.ts |
 * | what becomes of the tasks of `shoal run`, and who waits for them | slots/one-off.ts |
 * | whether a task is restarted, and after what delay | restarts/restart-attempts.ts, restarts/restart-delay.ts |
 * | why a task with a node does not start yet (desired state `ready`) | restarts/release-tasks.ts |
 * | whether a service waits for others before its first start | placement/dependencies.ts |
 * | which task of another service a task runs beside, to share its network | placement/shared-namespaces.ts |
 * | which slots are placed as one unit, and whether a task moves to its sidecar's data | placement/sidecar-units.ts, placement/join-unit.ts |
 * | whether a service restarts because another one was updated | updates/restart-after-updates.ts |
 * | why a task has no node (state `pending`; with `Status.Err` and `.Reasons`) | placement/placement.ts; the filters are in src/scheduler |
 * | which tasks make room for one with a higher priority | placement/priorities.ts |
 * | which node has the data of a task's volumes | placement/volumes.ts |
 * | which tasks a slot has while its volumes move | placement/volume-changes.ts |
 * | which tasks an update replaces next, when it pauses or rolls back | updates/rolling-update.ts |
 * | how the leader's own changes differ from a user's updates | updates/own-changes.ts |
 * | which slots get canaries, and what the others run meanwhile | updates/canaries.ts |
 * | whether a task may stay on its node | restarts/replace-tasks.ts `mustRelocate` |
 * | whether a task goes on when its node is back | restarts/spare-tasks.ts, restarts/adopt-tasks.ts |
 * | how fast tasks are replaced when most nodes go silent | restarts/silenced-tasks.ts, restarts/throttle-stand-ins.ts |
 * | published ports, virtual IPs, addresses of tasks, their ports for HTTP routes | networking/ |
 * | when ended tasks leave the store | cleanup/ |
 *
 * A slot is one replica of a service, or the place of a global service's task on a node. It holds live tasks, tasks that are stopping,
 * and its history.
 *
 * Pure: everything follows from the replicated state and `now` (milliseconds since 1970), so that a new leader continues where the last
 * one stopped. `random` draws task ids.
 *
 * `services`: only these are reconciled (ids, those of removed services too); all when absent. `nodesWithinCapacity`: nodes that have not
 * changed since a plan found room for all their tasks; they are not checked again. `leadsSince`: see ReconcileContext. It only makes a new leader wait longer.
 */
export function reconcile(
  view: View,
  now: number,
  random: Random,
  services?: ReadonlySet<string>,
  nodesWithinCapacity?: ReadonlySet<string>,
  leadsSince?: number,
): Plan {
  const context = createReconcileContext(view, now, random, nodesWithinCapacity, leadsSince);
  const { plan } = context;
  const reconcilers: ServiceReconciler[] = [];
  const deferred = new Set<string>();
  const truncated: string[] = []; // the next plan takes them after those that this one did not get to
  for (const id of services ?? allServiceIDs(view)) {
    plan.beginService(id);
    if (!plan.hasRoom()) {
      deferred.add(id);
      continue;
    }
    const service = view.get('Service', id);
    if (service === undefined) {
      const tasks = [...view.tasksOfService(id)];
      if (id === unmanagedServiceID) reconcileAttachedContainers(context);
      else if (tasks[0]?.OneOff) reconcilers.push(...reconcileOneOffTasks(context, tasks));
      else removeTasks(context, tasks);
      if (plan.truncated) truncated.push(id);
      continue;
    }
    const before = plan.size;
    const reconciler = reconcileService(context, service);
    if (reconciler !== undefined) reconcilers.push(reconciler);
    for (const iteration of overlappingRuns(view, service)) {
      reconcilers.push(reconcileEarlierRun(context, service, iteration));
    }
    if (reconciler === undefined || reconciler.awaitsProgress) plan.awaitingProgress.add(id);
    if (plan.truncated) truncated.push(id);
    if (plan.size > before) plan.checkService(service);
  }
  for (const id of truncated) deferred.add(id);
  placeTasks(context, reconcilers);
  for (const network of recordReleased(view, plan.removedTasks, now)) plan.writeNetwork(network);
  plan.writeVolumeLocations(recordLocations(view, plan.removedTasks));
  return {
    transactions: plan.transactions(now),
    wakeAt: earliestOf(plan.wakeTimes.values()),
    wakeTimes: plan.wakeTimes,
    unplaced: plan.unplaced,
    holds: plan.holds,
    awaitingProgress: plan.awaitingProgress,
    awaitedServices: plan.awaitedServices,
    nodesWithinCapacity: context.nodes.nodesWithinCapacity(),
    deferred,
  };
}

/** All services, removed ones that still have tasks, and `unmanagedServiceID` where tasks belong to no service. */
export function allServiceIDs(view: View): Set<string> {
  const ids = new Set<string>();
  for (const service of view.list('Service')) ids.add(service.ID);
  for (const task of view.list('Task')) ids.add(task.ServiceID);
  return ids;
}
