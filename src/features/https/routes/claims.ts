import { parseList } from '../../../model/labels/label-values.js';
import type { Service, ServiceSpec } from '../../../model/types.js';
import { traefikClaimsOf } from '../traefik/hosts.js';
import { declaredRoutes, hostsWithPaths, hostWithPath } from './declared-routes.js';
import { canonicalHost, isASCII, overlapTest } from './host-names.js';
import { routeLabels } from './route-labels.js';

// Who has which host. Routers of Traefik may share a host and path, as their priorities decide, so only their hosts count.

type Spec = ServiceSpec | null | undefined;

/** The hosts with paths that only this service can have. */
export const httpAddressesOf = (spec: Spec): string[] => hostsWithPaths(declaredRoutes(spec?.Labels));

/** The same on every version of Node, as the store needs them: a name that is not ASCII stays as it is written. */
export function literalHttpAddressesOf(spec: Spec): string[] {
  return declaredRoutes(spec?.Labels).flatMap(({ labels, path }) => {
    try {
      const entries = parseList(labels[routeLabels.host.name] ?? '');
      return entries
        .flatMap((one) => (isASCII(one) ? (canonicalHost(one) ?? []) : one))
        .map((host) => hostWithPath(host, path));
    } catch {
      return []; // the API refuses such a list, but stored state may have one
    }
  });
}

export const takenAddressText = (address: string, whom: string) =>
  `${address} is already a route of ${whom}; remove it there, or choose another host or path`;

/** A host and path that `spec` would add to a service, and another service that has it. */
export function takenHttpAddress(
  services: Iterable<Service>,
  before: Service | undefined,
  spec: Spec,
  addressesIn = httpAddressesOf,
): { address: string; owner: Service } | undefined {
  const added = new Set(addressesIn(spec));
  for (const address of addressesIn(before?.Spec)) added.delete(address);
  if (added.size === 0) return undefined;
  for (const owner of services) {
    const address = addressesIn(owner.Spec).find((one) => added.has(one));
    if (address !== undefined) return { address, owner };
  }
  return undefined;
}

export const traefikHostsOf = (spec: ServiceSpec) =>
  traefikClaimsOf(spec).hosts.map((one) => canonicalHost(one) ?? one);

export const hostsOf = (spec: Spec): string[] =>
  spec ? [...declaredRoutes(spec.Labels).flatMap(({ hosts }) => hosts), ...traefikHostsOf(spec)] : [];

/** The first of `hosts` that would get requests which one of the services gets or could get: by the same name, or through a wildcard of either. */
export function hostAlsoOf(services: Iterable<Service>, hosts: readonly string[]): string | undefined {
  if (hosts.length === 0) return undefined;
  return hosts.find(overlapTest([...services].flatMap(({ Spec }) => hostsOf(Spec))));
}
