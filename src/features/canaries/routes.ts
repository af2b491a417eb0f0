import type { Route } from '../../api/http/router.js';
import { changeUpdate } from '../../api/services/update-control.js';
import { updateInProgress } from '../../manager/reconcile/policy.js';
import { ShoalError } from '../../model/errors.js';
import { openCanariesOf, promoted } from '../../model/service/canary-status.js';
import type { Service } from '../../model/types.js';

export const canaryRoutes: readonly Route[] = [
  {
    method: 'POST',
    pattern: '/shoal/services/{id}/promote',
    access: 'operators',
    handle: changeUpdate(promotedUpdate),
    supportsDryRun: true,
  },
];

/** Lets the update replace all tasks, whatever its canaries have shown. */
export function promotedUpdate(service: Service, now: string): Partial<Service> {
  const canaries = openCanariesOf(service);
  if (canaries?.SpecVersion !== service.SpecVersion) {
    throw new ShoalError(
      'failed-precondition',
      `no update of service ${service.Spec?.Name} waits for canaries: there is nothing to promote`,
    );
  }
  return { UpdateStatus: updateInProgress(now), CanaryStatus: promoted(canaries, 'promoted by a user') };
}
