import { isUpdating } from '../../manager/reconcile/policy.js';
import { openCanariesOf, untriedCanaries } from '../../model/service/canary-status.js';
import { isStopped } from '../../model/service/downtime.js';
import { openReleaseOf } from '../../model/service/release.js';
import type { Service } from '../../model/types.js';

/** The watch of a release that is rolled out ends: it would blame the release for the errors of a stack that is half stopped. */
export function stoppedService(service: Service, Restarts: boolean): Service {
  const { UpdateStatus: update, Release } = service;
  const isRolledOut = update ? update.State === 'completed' : Boolean(Release?.Watch); // scaling clears the status
  const release = isRolledOut && openReleaseOf(service);
  const canaries = isUpdating(service.UpdateStatus) && openCanariesOf(service);
  return {
    ...service,
    Stop: { Phase: service.Stop?.Phase === 'stopped' ? 'stopped' : 'requested', Restarts },
    ...(release && { Release: { ...release, State: 'settled' } }),
    ...(canaries && canaries.State !== 'failed' && { CanaryStatus: { ...canaries, ...untriedCanaries } }),
  };
}

/** Scheduled runs that fell into the downtime are left out. `time`: RFC 3339. */
export function startedService(service: Service, time: string): Service {
  if (!isStopped(service)) return service;
  const ScheduleStatus = service.ScheduleStatus && { ...service.ScheduleStatus, DecidedUntil: time };
  return { ...service, Stop: { Phase: 'resuming', Restarts: false }, ScheduleStatus };
}
