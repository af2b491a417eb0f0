import { routedPortsOf } from '../../../manager/reconcile/routed-ports.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { isReleaseUndecided } from '../../../model/service/release.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service } from '../../../model/types.js';

/**
 * The routed services whose requests show how a server without a route does, such as nginx in front of Django. None for a server with data: a database
 * fails requests for as long as it recovers.
 */
export function frontendsOf({ view, service }: JudgedService): Service[] {
  const isRouted = (one: Service) => routedPortsOf(one, view.cluster()).size > 0;
  const listens = [...view.tasksOfService(service.ID)].some(({ Status }) => Status?.Listening?.Ports.length);
  if (!listens || service.Release!.Data || isRouted(service)) return [];
  return [...view.list('Service')].filter((one) => stackOf(one) === stackOf(service) && isRouted(one));
}

/** A frontend's own release is blamed first. */
export const mayBeAtFault = (frontend: Service): boolean =>
  (isReleaseUndecided(frontend) && frontend.SpecVersion !== frontend.Release!.FormerSpecVersion) ||
  frontend.Release?.State === 'failed' ||
  frontend.UpdateStatus?.State === 'rollback_started';
