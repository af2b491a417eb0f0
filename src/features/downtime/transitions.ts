import { isUpdating } from '../../manager/reconcile/policy.js';
import { openCanariesOf, untriedCanaries } from '../../model/service/canary-status.js';
import { isStopped } from '../../model/service/downtime.js';
import type { Service } from '../../model/types.js';

export function stoppedService(service: Service, Restarts: boolean): Service {
  const canaries = isUpdating(service.UpdateStatus) && openCanariesOf(service);
  return {
    ...service,
    Stop: { Phase: service.Stop?.Phase === 'stopped' ? 'stopped' : 'requested', Restarts },
    ...(canaries && canaries.State !== 'failed' && { CanaryStatus: { ...canaries, ...untriedCanaries } }),
  };
}

/** Scheduled runs that fell into the downtime are left out. `time`: RFC 3339. */
export function startedService(service: Service, time: string): Service {
  if (!isStopped(service)) return service;
  const ScheduleStatus = service.ScheduleStatus && { ...service.ScheduleStatus, DecidedUntil: time };
  return { ...service, Stop: { Phase: 'resuming', Restarts: false }, ScheduleStatus };
}
