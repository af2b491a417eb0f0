import type { Cluster, HttpRoute, ServiceSpec } from '../../../model/types.js';
import type { Change, Commit, View } from '../../../store/view.js';
import { httpClusterLabels } from '../labels.js';
import { withDefaultRules } from '../traefik/default-rule.js';
import { definitionsOf } from '../traefik/definitions.js';
import { traefikPortsOf } from '../traefik/ports.js';
import { type TraefikMemory, translateTraefik } from '../traefik/translate.js';
import { UpstreamResolver } from '../upstreams/resolve.js';
import { declaredRoutes } from './declared-routes.js';
import { ownRoutesOf, targetPortOfRoute } from './own-routes.js';

export const readsTraefikLabels = (cluster: Cluster | undefined): boolean =>
  httpClusterLabels.labels.read(cluster?.Spec?.Labels) === 'traefik';

/** All routes of the cluster, also those that are refused. A caller that asks often keeps a `memory`, which makes no difference to the result. */
export function httpRoutesOf(view: View, memory: TraefikMemory = new Map()): readonly HttpRoute[] {
  // Secrets and middlewares may be among what the view hides.
  const whole = view.all ?? view;
  const routes = new UpstreamResolver(whole, unresolvedRoutesOf(whole, memory)).resolveAll();
  return view.stackLimit ? routes.filter(({ ServiceID }) => view.get('Service', ServiceID)) : routes;
}

/** Their URLs have no servers yet. */
export function unresolvedRoutesOf(whole: View, memory: TraefikMemory): HttpRoute[] {
  const own = [...whole.list('Service')].flatMap((service) => ownRoutesOf(whole, service));
  return readsTraefikLabels(whole.cluster()) ? [...own, ...translateTraefik(whole, { own, memory }).routes] : own;
}

/** Whether `httpRoutesOf` may have another result after the commit. When a URL comes to mean another service, the leader changes the cluster. */
export function affectsHttpRoutes({ changes }: Commit): boolean {
  return changes.some((change) => {
    if (change.kind === 'HttpCertificate') {
      // Traefik's routers take a certificate that is there.
      const { before, after } = change as Change<'HttpCertificate'>;
      return !before?.ChainPEM !== !after?.ChainPEM;
    }
    if (change.kind !== 'Service') return ['Cluster', 'Secret', 'Config', 'AccessToken'].includes(change.kind);
    const { before, after } = change as Change<'Service'>;
    return [before?.Spec, after?.Spec].some((spec) => spec && mayHaveRoutes(spec));
  });
}

const mayHaveRoutes = (spec: ServiceSpec) =>
  declaredRoutes(spec.Labels).length > 0 || definitionsOf(spec) !== undefined;

/** The ports of a service's tasks to which its routes lead, ascending. Also those of refused routes, so that no task is replaced when a secret comes. */
export function httpPortsOf(spec: ServiceSpec, cluster: Cluster | undefined): number[] {
  const ofTraefik = readsTraefikLabels(cluster) ? traefikPortsOf(withDefaultRules(spec, cluster?.Traefik)) : [];
  return [...new Set([...ownPortsOf(spec), ...ofTraefik])].sort((a, b) => a - b);
}

export const ownPortsOf = (spec: ServiceSpec) =>
  declaredRoutes(spec.Labels).flatMap((route) => targetPortOfRoute(route) ?? []);
