import {
  discoveryTimeByLabels_ms,
  traefikInterval_ms,
  traefikInterval_ms_default,
} from '../../../model/service/proxy-discovery.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import type { Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isTaskRunning } from '../slots/task-state.js';
import { unmanagedServiceID } from './attached-containers.js';

/**
 * How long after a change of the service's tasks every proxy that discovers them has seen it; 0 if it has no such proxy. Only services with Traefik's
 * labels cost a look at the others.
 */
export function discoveryTime_ms(view: View, service: Service | undefined): number {
  if (service === undefined) return 0;
  return discoveryTimeByLabels_ms(service.Spec?.Labels ?? {}, () => longestTraefikInterval_ms(view, service));
}

/** Of all that may be Traefik on the service's networks. Of an unmanaged container nothing is known. */
function longestTraefikInterval_ms(view: View, service: Service): number {
  const networkIDs = new Set(networkAttachmentsOf(service.Spec).map(({ Target }) => Target));
  const isNeighbour = (attachments: readonly { Target: string }[]) =>
    attachments.some(({ Target }) => networkIDs.has(Target));
  // While Shoal serves Traefik's labels, it knows which service ran Traefik, and need not guess.
  const record = view.cluster()?.Traefik;
  const isKnown = !!record?.IsPinned && record.ServiceID !== '';
  let longest_ms = 0;
  for (const { ID, Spec } of view.list('Service')) {
    if (ID === service.ID || !isNeighbour(networkAttachmentsOf(Spec))) continue;
    longest_ms = Math.max(longest_ms, traefikInterval_ms(Spec, isKnown) ?? 0);
  }
  if (isKnown) return longest_ms;
  for (const { Spec } of view.tasksOfService(unmanagedServiceID)) {
    if (isNeighbour(Spec?.Networks ?? [])) return Math.max(longest_ms, traefikInterval_ms_default);
  }
  return longest_ms;
}

/** Whether a proxy that asks now finds a task of the task's service. If it does not, keeping the task only delays its successor. */
export function hasTaskInRotation(view: View, { ServiceID }: Task): boolean {
  for (const task of view.tasksOfService(ServiceID)) {
    if (task.DesiredState === 'running' && isTaskRunning(task)) return true;
  }
  return false;
}
