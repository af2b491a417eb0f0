import { isDeepStrictEqual } from 'node:util';
import { isEnabled } from '../../../model/feature-level.js';
import { secretNamesFor } from '../../../model/service/stack-label.js';
import type { Cluster, HttpRoute, Service, ServiceSpec } from '../../../model/types.js';
import type { Change, Commit, View } from '../../../store/view.js';
import { httpClusterLabels } from '../labels.js';
import { definitionsOf } from '../traefik/definitions.js';
import { traefikPortsOf } from '../traefik/ports.js';
import { type TraefikMemory, translateTraefik } from '../traefik/translate.js';
import { declaredRoutes, namedSecrets } from './declared-routes.js';
import { type NamedSecrets, ownRoutesOf, portOf } from './own-routes.js';

const none: readonly HttpRoute[] = [];
const ofService = new WeakMap<Service, { secrets: NamedSecrets; routes: readonly HttpRoute[] }>();
const lastOfView = new WeakMap<View, readonly HttpRoute[]>();
const traefikOfView = new WeakMap<View, TraefikMemory>();

export const readsTraefikLabels = (cluster: Cluster | undefined): boolean =>
  httpClusterLabels.labels.read(cluster?.Spec?.Labels) === 'traefik';

/** All routes of the cluster, also those that are refused. For one view, a route that has not changed is the same object, and so is the list. */
export function httpRoutesOf(view: View): readonly HttpRoute[] {
  if (!isEnabled('http-routes', view.cluster())) return none;
  const routes: HttpRoute[] = [];
  for (const service of view.list('Service')) routes.push(...routesOfService(view, service));
  if (readsTraefikLabels(view.cluster())) routes.push(...traefikRoutesOf(view, routes));
  const kept = keepUnchanged(routes, lastOfView.get(view) ?? none);
  lastOfView.set(view, kept);
  return kept;
}

/** Middlewares may come from services that the view hides. */
function traefikRoutesOf(view: View, own: readonly HttpRoute[]): HttpRoute[] {
  const whole = view.all ?? view;
  const memory = traefikOfView.get(whole) ?? new Map();
  traefikOfView.set(whole, memory);
  const { routes } = translateTraefik(whole, { own, memory });
  return view.stackLimit ? routes.filter(({ ServiceID }) => view.get('Service', ServiceID)) : routes;
}

function keepUnchanged(routes: readonly HttpRoute[], last: readonly HttpRoute[]): readonly HttpRoute[] {
  const isLast = (list: readonly HttpRoute[]) =>
    list.length === last.length && list.every((one, at) => one === last[at]);
  if (isLast(routes)) return last;
  const before = new Map(last.map((route) => [route.ID, route]));
  const kept = routes.map((route) => (isDeepStrictEqual(route, before.get(route.ID)) ? before.get(route.ID)! : route));
  return isLast(kept) ? last : kept;
}

/** Those of Shoal's own labels, whatever the feature level. */
export function routesOfService(view: View, service: Service): readonly HttpRoute[] {
  const labels = service.Spec?.Labels ?? {};
  if (declaredRoutes(service.Spec?.Labels).length === 0) return none;
  const find = (name: string) => secretNamesFor(labels, name).flatMap((one) => view.byName('Secret', one) ?? [])[0];
  const known = ofService.get(service);
  if (known && [...known.secrets].every(([name, secret]) => find(name) === secret)) return known.routes;
  const secrets = new Map(namedSecrets(declaredRoutes(labels)).map((name) => [name, find(name)]));
  const routes = ownRoutesOf(service, secrets);
  ofService.set(service, { secrets, routes });
  return routes;
}

/** Whether `httpRoutesOf` may have another result after the commit. */
export function affectsHttpRoutes({ changes }: Commit): boolean {
  return changes.some((change) => {
    if (change.kind !== 'Service') return ['Cluster', 'Secret', 'Config'].includes(change.kind);
    const { before, after } = change as Change<'Service'>;
    return [before?.Spec, after?.Spec].some((spec) => spec && mayHaveRoutes(spec));
  });
}

const mayHaveRoutes = (spec: ServiceSpec) =>
  declaredRoutes(spec.Labels).length > 0 || definitionsOf(spec) !== undefined;

/** The ports of a service's tasks to which its routes lead, ascending. Also those of refused routes, so that no task is replaced when a secret comes. */
export function httpPortsOf(spec: ServiceSpec, cluster: Cluster | undefined): number[] {
  if (!isEnabled('http-routes', cluster)) return [];
  const own = declaredRoutes(spec.Labels).flatMap((route) => portOf(route) ?? []);
  return [...new Set([...own, ...(readsTraefikLabels(cluster) ? traefikPortsOf(spec) : [])])].sort((a, b) => a - b);
}
