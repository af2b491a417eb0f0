import type { Service } from '../types.js';

/** Whether its stack is stopped, or about to be. */
export const isStopped = ({ Stop }: Pick<Service, 'Stop'>): boolean =>
  Stop?.Phase === 'requested' || Stop?.Phase === 'stopped';

/** Whether the stop is no part of a restart. */
export const staysStopped = (service: Service): boolean => isStopped(service) && !service.Stop!.Restarts;

/** Whether the service lacks tasks on purpose, so that nothing can be said of how it works. */
export const isSuspended = ({ Stop }: Pick<Service, 'Stop'>): boolean => Boolean(Stop) && Stop?.Phase !== 'starting';

export const showsMaintenancePage = (service: Service | undefined): boolean =>
  Boolean(service?.Stop || service?.Maintenance?.IsOn);
