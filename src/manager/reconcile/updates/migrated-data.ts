import { isReleaseUndecided, mayHaveMigrated, runSameBuild } from '../../../model/service/release.js';
import { isFinal } from '../../../model/task/task-states.js';
import type { Task } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';

/** Within this time a task that exits at once has started, and its node has checked its data. */
const report_ms = 20_000;

/** The other services of the build count too: a worker may migrate the volume that it shares with a web server. */
export function mayBuildHaveMigrated({ service, context: { view } }: ServiceReconciler, counts = (_: Task) => true) {
  if (!service.Release?.Data) return false;
  const peers = service.Release.DeploymentID ? [...view.list('Service')] : [service];
  return peers
    .filter((one) => runSameBuild(service, one) && one.Release!.State !== 'rolled-back')
    .some((one) => mayHaveMigrated(one, [...view.tasksOfService(one.ID)].filter(counts)));
}

/** Whether a failure action has to wait, because all that prevents a rollback are tasks that have only just started, and may fail in the same way. */
export function awaitsDataChecks(reconciler: ServiceReconciler): boolean {
  const { service, now } = reconciler;
  if (!isReleaseUndecided(service) || !service.Release!.RollsBack) return false;
  const isSettled = ({ Status, UpdatedAt }: Task) =>
    isFinal(Status?.State ?? '') || Math.abs(now - Date.parse(Status?.RunningAt || UpdatedAt)) > report_ms;
  if (!mayBuildHaveMigrated(reconciler) || mayBuildHaveMigrated(reconciler, isSettled)) return false;
  reconciler.wakeAt(now + 1_000);
  return true;
}
