import { routedPortsOf } from '../../../manager/reconcile/routed-ports.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { isReleaseUndecided } from '../../../model/service/release.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { canReach } from './outages.js';

/**
 * The routed services whose requests show how a server without a route does, such as nginx in front of Django. None for a server with data: a database
 * fails requests for as long as it recovers.
 */
export function frontendsOf({ view, service }: JudgedService): Service[] {
  const isRouted = (one: Service) => routedPortsOf(one, view.cluster()).size > 0;
  const listens = [...view.tasksOfService(service.ID)].some(({ Status }) => Status?.Listening?.Ports.length);
  if (!listens || service.Release!.Data || isRouted(service)) return [];
  return [...view.list('Service')].filter(
    (one) => stackOf(one) === stackOf(service) && isRouted(one) && mayUse(view, one, service),
  );
}

/** A frontend that declares dependencies is taken to declare all. */
function mayUse(view: View, frontend: Service, backend: Service): boolean {
  const used = new Set([frontend.Spec!.Name]);
  for (const name of used)
    for (const { service } of dependenciesOf(view.byName('Service', name)?.Spec?.Labels ?? {})) used.add(service);
  return used.size > 1 ? used.has(backend.Spec!.Name) : canReach(frontend, backend);
}

/** A frontend's own release is blamed first. */
export const mayBeAtFault = (frontend: Service): boolean =>
  (isReleaseUndecided(frontend) && frontend.SpecVersion !== frontend.Release!.FormerSpecVersion) ||
  frontend.Release?.State === 'failed' ||
  frontend.UpdateStatus?.State === 'rollback_started';
