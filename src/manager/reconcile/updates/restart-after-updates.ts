import { isOneOf } from '../../../model/collections.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { hasEndingRuns } from '../../../model/service/schedule-labels.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isPaused, isUpdating } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { isTaskRunning } from '../slots/task-state.js';
import { parseTime } from '../time.js';
import { withRestart } from './own-changes.js';

/**
 * Restarts the service, by its own update policy, once a service was updated that `shoal.depends-on` names with `restart`. Returns whether it did: the
 * service then has another version, and nothing else may be planned for it now.
 *
 * Nothing is remembered for this: the restart makes the service's version newer than that of the other one.
 */
export function restartAfterUpdates(reconciler: ServiceReconciler): boolean {
  const { context, service, plan } = reconciler;
  const dependencies = restartingDependencies(service);
  if (dependencies.length === 0 || hasEndingRuns(service.Spec)) return false;
  plan.awaitServices(
    service.ID,
    dependencies.map((dependency) => dependency.service),
  );
  if (isUpdating(service.UpdateStatus) || isPaused(service.UpdateStatus)) return false;
  const updated = dependencies.find(({ service: name }) => {
    const other = context.view.byName('Service', name);
    return other?.JobStatus === null && wasUpdatedSince(reconciler, other) && !leadsTo(context.view, other, service);
  });
  if (updated === undefined || !plan.mayWriteService()) return false;
  reconciler.writeService(withRestart(service, `after the update of ${updated.service}`, context.now));
  return true;
}

const restartingDependencies = (service: Service) =>
  dependenciesOf(service.Spec?.Labels ?? {}).filter(({ restart }) => restart);

/** Whether a restart of `target` restarts the service too, through others if need be: the two would restart each other for ever. */
function leadsTo(view: View, service: Service, target: Service): boolean {
  const seen = new Set<Service>([service]);
  for (const one of seen) {
    for (const { service: name } of restartingDependencies(one)) {
      const next = view.byName('Service', name);
      if (next?.ID === target.ID) return true;
      if (next !== undefined) seen.add(next);
    }
  }
  return false;
}

/** Whether the other service has finished an update that began while tasks of this one ran already. */
function wasUpdatedSince({ service, slots }: ServiceReconciler, { SpecVersion, UpdateStatus }: Service): boolean {
  if (SpecVersion <= service.SpecVersion || !isOneOf(UpdateStatus?.State, ['completed', 'rollback_completed']))
    return false;
  const began = parseTime(UpdateStatus?.StartedAt) ?? 0;
  return [...slots.values()].some(({ live }) =>
    live.some((task) => isTaskRunning(task) && (parseTime(task.Status?.RunningAt) ?? 0) < began),
  );
}
