import { type LabelMap, labelsFrom, type Protection } from '../../../model/labels/label-row.js';
import type { ServiceSpec } from '../../../model/types.js';
import { declaredRoutes, hostsWithPaths, namedRouteForm, namedRoutesPrefix } from './declared-routes.js';
import { routeLabels } from './route-labels.js';

const prefix = 'shoal.http.';

/** The labels by which a route keeps visitors out. */
export const guardLabels = [routeLabels.passwords, routeLabels.allow, routeLabels.forwardAuth];

const prefixOf = (route: string) => (route === '' ? prefix : `${namedRoutesPrefix}${route}.`);

function parseName(name: string): { route: string; key: string } {
  const [, route = '', key = name.slice(prefix.length)] = namedRouteForm.exec(name) ?? [];
  return { route, key };
}

/** A guard stays for as long as the service gets the requests that it has guarded. */
export const routeProtection: Protection = {
  includes: (name) => guardLabels.some((row) => row.name === prefix + parseName(name).key),
  kept: keptGuard,
};

function keptGuard(name: string, { Labels: stored }: ServiceSpec, { Labels: given }: ServiceSpec): LabelMap {
  if (stored[name] === '') return {};
  // A client that sends no labels at all, such as Dokploy, has not ended the route either.
  if (Object.keys(given).length === 0) return labelsFrom(stored, prefix);
  const { route, key } = parseName(name);
  const routes = declaredRoutes(given);
  const former = declaredRoutes(stored).find((one) => one.name === route);
  if (former === undefined || routes.length === 0) return {};
  if (routes.some((one) => one.name === route)) return labelsFrom(stored, name);

  const addresses = hostsWithPaths([former]);
  const renamed = routes.find((one) => hostsWithPaths([one]).some((address) => addresses.includes(address)));
  if (renamed) return { [prefixOf(renamed.name) + key]: stored[name]! };
  // Without the named route, a wider one would serve its path.
  const hasOwnHosts = `${prefixOf(route)}host` in stored;
  const isServed = !hasOwnHosts || routes.some(({ hosts }) => hosts.some((host) => former.hosts.includes(host)));
  return isServed ? labelsFrom(stored, prefixOf(route)) : {};
}
