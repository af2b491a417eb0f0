import * as features from '../../../features/planning.js';
import { specAfterRollback } from '../../../model/labels/protections.js';
import type { Explanation } from '../../../model/reasons/reasons.js';
import type { Reason, Service, ServiceSpec, UpdateStatus } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { FeaturePlanning } from '../feature-planning.js';
import { updateInProgress } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { forceUpdateOf, withForceUpdate } from './own-changes.js';

/** Rolls the update back if its failure action says so, and pauses it otherwise. Returns what `checkFailureRatio` does. */
export function stopUpdate(reconciler: ServiceReconciler, cause: Explanation): boolean {
  if (!reconciler.plan.mayWriteService()) return true;
  const rollingBack = reconciler.service.UpdateStatus?.State === 'rollback_started';
  const rollsBack = reconciler.updatePolicy.failureAction === 'rollback' && !rollingBack && canRollBack(reconciler);
  if (rollsBack) rollBack(reconciler, cause);
  else pauseFailedUpdate(reconciler, cause);
  return rollsBack;
}

export function pauseFailedUpdate(reconciler: ServiceReconciler, cause: Explanation): void {
  const rollingBack = reconciler.service.UpdateStatus?.State === 'rollback_started';
  writeUpdateStatus(reconciler, {
    State: rollingBack ? 'rollback_paused' : 'paused',
    Message: `${rollingBack ? 'rollback' : 'update'} paused due to ${cause.text}`,
    Reasons: cause.reasons,
  });
}

const planning = Object.values<FeaturePlanning>(features);

export const isRollbackBlocked = (view: View, service: Service, previous: ServiceSpec): boolean =>
  planning.some((one) => one.blocksRollback?.(view, service, previous));

/** What features change in a service that has gone back. `undone`: with the spec that it gives up. */
export const fieldsAfterRollback = (undone: Service, now: number, reasons: Reason[]): Partial<Service> =>
  Object.assign({}, ...planning.map((one) => one.afterRollback?.(undone, now, reasons)));

/** Whether there is a previous spec, no other service has taken its published ports since, and no feature objects. */
function canRollBack({ service, context }: ServiceReconciler): boolean {
  if (service.UpdateStatus?.Restart) return true;
  const previous = specAfterRollback(service);
  if (previous === null || context.ports.conflict(service.ID, previous.EndpointSpec)) return false;
  return !isRollbackBlocked(context.view, service, previous);
}

/** Of a restart, only that is undone: the user's last update was not at fault. */
function rollBack(reconciler: ServiceReconciler, cause: Explanation): void {
  const { service, now } = reconciler;
  const undone = { ...service, PreviousSpec: specAfterRollback(service) };
  const specs = service.UpdateStatus?.Restart
    ? withForceUpdate(service, forceUpdateOf(service) - 1)
    : {
        Spec: undone.PreviousSpec,
        PreviousSpec: null,
        PreviousSpecVersion: 0,
        RegistryAuth: service.PreviousRegistryAuth,
        Release: service.Release && { ...service.Release, SkipsJobs: true, Message: cause.text },
        OpenRelease: service.OpenRelease && { ...service.OpenRelease, Step: 'undone' as const, OtherSpec: undefined },
        ...fieldsAfterRollback(undone, now, cause.reasons),
      };
  reconciler.writeService({ ...specs, UpdateStatus: rollbackInProgress(cause, now) });
}

export const rollbackInProgress = (cause: Explanation, now: number): UpdateStatus => ({
  ...updateInProgress(new Date(now).toISOString()),
  State: 'rollback_started',
  Message: `update rolled back due to ${cause.text}`,
  Reasons: cause.reasons,
});

export function writeUpdateStatus(reconciler: ServiceReconciler, fields: Partial<UpdateStatus>): void {
  reconciler.writeService({
    UpdateStatus: { ...(reconciler.service.UpdateStatus ?? updateInProgress('')), ...fields },
  });
}
