import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { regainsForeignSecret } from './admission/secret-fallback.js';
import { labelledHttpPorts } from './publishing/labelled-ports.js';
import { hostAlsoOf, hostsOf, takenHttpAddress } from './routes/claims.js';
import { declaredRoutes } from './routes/declared-routes.js';
import { readsTraefikLabels } from './routes/http-routes.js';
import { portsBypassing } from './routes/unguarded-ports.js';
import { hostServedByPattern } from './traefik/pattern-claims.js';

export const httpPlanning: FeaturePlanning = {
  routedPorts: labelledHttpPorts,
  blocksRollback: routesBlockRollback,
};

/**
 * Whether the previous spec has a host and path that another service has taken since, a host of another stack, a secret that it may not have, or
 * opens a port that bypasses its route's guards.
 */
export function routesBlockRollback(view: View, service: Service, previous: ServiceSpec): boolean {
  const cluster = view.cluster();
  if (takenHttpAddress(view.list('Service'), service, previous) || regainsForeignSecret(view, service, previous))
    return true;
  const opensPort = (spec: ServiceSpec) => portsBypassing(spec.Labels, spec).length > 0;
  if (opensPort(previous) && !opensPort(service.Spec!)) return true;
  const present = new Set(hostsOf(service.Spec));
  const regained = (
    readsTraefikLabels(cluster) ? hostsOf(previous) : declaredRoutes(previous.Labels).flatMap(({ hosts }) => hosts)
  ).filter((host) => !present.has(host));
  if (regained.length === 0) return false;
  const isOthers = (stack: string) => stack !== (previous.Labels[stackLabel] ?? '');
  const others = [...view.list('Service')].filter((other) => isOthers(stackOf(other)));
  return (hostAlsoOf(others, regained) ?? hostServedByPattern(view, isOthers, regained)) !== undefined;
}
