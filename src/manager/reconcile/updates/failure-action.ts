import * as features from '../../../features/planning.js';
import { specAfterRollback } from '../../../model/labels/protections.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import { isReleaseUndecided, openReleaseOf, withFailedRelease } from '../../../model/service/release.js';
import type { UpdateStatus } from '../../../model/types.js';
import type { FeaturePlanning } from '../feature-planning.js';
import { updateInProgress } from '../policy.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { awaitsDataChecks, mayBuildHaveMigrated } from './migrated-data.js';
import { forceUpdateOf, withForceUpdate } from './own-changes.js';

/** Rolls the update back if its failure action says so, and pauses it otherwise. Returns what `checkFailureRatio` does. */
export function stopUpdate(reconciler: ServiceReconciler, cause: Explanation): boolean {
  if (!reconciler.plan.mayWriteService()) return true;
  const rollingBack = reconciler.service.UpdateStatus?.State === 'rollback_started';
  const isWanted = reconciler.updatePolicy.failureAction === 'rollback' && !rollingBack && canRollBack(reconciler);
  const risk = isWanted ? riskToData(reconciler) : undefined;
  if (risk && awaitsDataChecks(reconciler)) {
    // A task that is stopped for the check no longer shows the cause.
    if (openReleaseOf(reconciler.service))
      reconciler.writeService({ Release: withFailedRelease(reconciler.service, cause).Release });
    return true;
  }
  const rollsBack = isWanted && risk === undefined;
  recordFailure(reconciler, cause, rollsBack);
  if (rollsBack) rollBack(reconciler, cause);
  else
    pauseFailedUpdate(
      reconciler,
      risk ? explained(`${cause.text}; ${risk.text}`, ...cause.reasons, ...risk.reasons) : cause,
    );
  return rollsBack;
}

/** Acts on a controller's verdict, also after the update has completed. */
export function stopFailedRelease(reconciler: ServiceReconciler): boolean {
  if ((canRollBack(reconciler) && awaitsDataChecks(reconciler)) || !reconciler.plan.mayWriteService()) return true;
  const { Release, UpdateStatus } = reconciler.service;
  reconciler.writeService({
    UpdateStatus: updateInProgress(UpdateStatus?.StartedAt ?? new Date(reconciler.now).toISOString()),
  });
  return stopUpdate(reconciler, { text: Release!.Message, reasons: Release!.Reasons as Explanation['reasons'] });
}

/** Why a rollback that the owner has not asked for is left to the owner. A spec asks only for that of a failure during the update. */
function riskToData(reconciler: ServiceReconciler): Explanation | undefined {
  const { Release, UpdateStatus } = reconciler.service;
  const isUnasked = Release?.State === 'failing' || (Release?.State === 'open' && Release.RollsBack);
  if (!isUnasked || UpdateStatus?.Restart || !mayBuildHaveMigrated(reconciler)) return undefined;
  return explained(
    `it was not rolled back, because the new version has run on the data in ${Release.Data} and may have migrated it`,
    reason('data-may-be-migrated', { path: Release.Data }),
  );
}

function recordFailure(reconciler: ServiceReconciler, { text, reasons }: Explanation, isRolledBack: boolean): void {
  const { service } = reconciler;
  if (!isReleaseUndecided(service) || service.UpdateStatus?.Restart) return;
  const State = isRolledBack ? 'rolled-back' : 'failed';
  reconciler.writeService({
    Release: {
      ...service.Release!,
      State,
      Message: text,
      Reasons: [...reasons],
      MayHaveMigrated: mayBuildHaveMigrated(reconciler),
    },
  });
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

/** Whether there is a previous spec, no other service has taken its published ports since, and no feature objects. */
function canRollBack({ service, context }: ServiceReconciler): boolean {
  if (service.UpdateStatus?.Restart) return true;
  const previous = specAfterRollback(service);
  if (previous === null || context.ports.conflict(service.ID, previous.EndpointSpec)) return false;
  return !planning.some((one) => one.blocksRollback?.(context.view, service, previous));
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
        ...(Object.assign({}, ...planning.map((one) => one.afterRollback?.(undone, now, cause.reasons))) as object),
      };
  const UpdateStatus = {
    ...updateInProgress(new Date(now).toISOString()),
    State: 'rollback_started' as const,
    Message: `update rolled back due to ${cause.text}`,
    Reasons: cause.reasons,
  };
  reconciler.writeService({ ...specs, UpdateStatus });
}

export function writeUpdateStatus(reconciler: ServiceReconciler, fields: Partial<UpdateStatus>): void {
  reconciler.writeService({
    UpdateStatus: { ...(reconciler.service.UpdateStatus ?? updateInProgress('')), ...fields },
  });
}
