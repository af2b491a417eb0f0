import { isOneOf } from '../../../model/collections.js';
import {
  dataCheck_ms_max,
  dataScan_ms_max,
  isReleaseTask,
  mayHaveMigrated,
  runSameBuild,
} from '../../../model/service/release.js';
import { stopGracePeriod_ms } from '../../../model/task/stop-grace-period.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { Service, Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { stackServicesOf } from './stack-services.js';

/** Within this time a task has begun its migration, or has exited and been checked. */
const start_ms = 20_000;
/** For a node's two checks, before and after it stops the task. */
const checks_ms = dataCheck_ms_max + dataScan_ms_max + 5_000;

/** A worker may migrate the volume that it shares with a web server. */
function servicesOfBuild({ service, context }: ServiceReconciler): Service[] {
  if (!service.Release?.Data) return [];
  const peers = service.Release.DeploymentID ? stackServicesOf(context.view, service) : [service];
  return peers.filter((one) => runSameBuild(service, one));
}

const servicesToRollBack = (reconciler: ServiceReconciler) =>
  servicesOfBuild(reconciler).filter(({ Release }) => Release!.State !== 'rolled-back');

export const mayBuildHaveMigrated = (reconciler: ServiceReconciler): boolean =>
  servicesToRollBack(reconciler).some((one) => mayHaveMigrated(one, reconciler.context.view.tasksOfService(one.ID)));

const isOverdue = ({ DataCheckAt, Spec }: Task, now: number) =>
  !!DataCheckAt && Math.abs(now - Date.parse(DataCheckAt)) > checks_ms + stopGracePeriod_ms(Spec);

/** Whether a failure action has to wait, because only tasks that still run prevent a rollback. Their nodes are asked to stop those that have changed no data. */
export function awaitsDataChecks(reconciler: ServiceReconciler): boolean {
  const { service, context, plan, now } = reconciler;
  const services = service.Release?.RollsBack ? servicesToRollBack(reconciler) : [];
  if (services.some((one) => mayHaveMigrated(one, []))) return false;
  const suspects = services.flatMap((one) =>
    [...context.view.tasksOfService(one.ID)].filter((task) => mayHaveMigrated(one, [task])),
  );
  const staysSuspect = (task: Task) =>
    isFinal(task.Status?.State ?? '') || task.Status?.IsDataUnchanged === false || isOverdue(task, now);
  if (suspects.length === 0 || suspects.some(staysSuspect)) return false;
  for (const task of suspects) {
    const age_ms = Math.abs(now - Date.parse(task.Status?.RunningAt || task.UpdatedAt));
    if (!task.DataCheckAt && age_ms > start_ms && plan.hasRoom())
      plan.changeTask(task, { DataCheckAt: new Date(now).toISOString() });
  }
  reconciler.wakeAt(now + 1_000);
  return true;
}

/** Whether the service's tasks are being stopped for another service's rollback, which it is about to follow. A restarted task could write again. */
export function awaitsRollbackOfBuild(reconciler: ServiceReconciler): boolean {
  const { service, context, now } = reconciler;
  if (!service.Release?.Data || !isOneOf(service.Release.State, ['open', 'settled'])) return false;
  const isAsked = (task: Task) => task.DataCheckAt && isReleaseTask(service, task) && !isOverdue(task, now);
  const waits =
    [...context.view.tasksOfService(service.ID)].some(isAsked) &&
    servicesOfBuild(reconciler).some(({ Release }) => isOneOf(Release!.State, ['failing', 'rolled-back']));
  if (waits) reconciler.wakeAt(now + 1_000);
  return waits;
}
