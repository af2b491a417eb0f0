import { stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type { Service, ServiceSpec } from '../../../model/types.js';
import { traefikClaimsOf } from '../traefik/hosts.js';
import { declaredRoutes, hostsWithPaths } from './declared-routes.js';
import { canonicalHost, wildcardOf } from './host-names.js';

// Who has which host. Routers of Traefik may share a host and path, as their priorities decide, so only their hosts count.

type Spec = ServiceSpec | null | undefined;

/** The hosts with paths that only this service can have. */
export const httpAddressesOf = (spec: Spec): string[] => hostsWithPaths(declaredRoutes(spec?.Labels));

/** A host and path that `spec` would add to a service, and another service that has it. */
export function takenHttpAddress(
  services: Iterable<Service>,
  before: Service | undefined,
  spec: Spec,
): { address: string; owner: Service } | undefined {
  const added = new Set(httpAddressesOf(spec));
  for (const address of httpAddressesOf(before?.Spec)) added.delete(address);
  if (added.size === 0) return undefined;
  for (const owner of services) {
    const address = httpAddressesOf(owner.Spec).find((one) => added.has(one));
    if (address !== undefined) return { address, owner };
  }
  return undefined;
}

export const traefikHostsOf = (spec: ServiceSpec) =>
  traefikClaimsOf(spec).hosts.map((one) => canonicalHost(one) ?? one);

const hostsOf = (spec: Spec): string[] =>
  spec ? [...declaredRoutes(spec.Labels).flatMap(({ hosts }) => hosts), ...traefikHostsOf(spec)] : [];

/** The first of `hosts` that would get requests which one of the services gets or could get: by the same name, or through a wildcard of either. */
export function hostAlsoOf(services: Iterable<Service>, hosts: readonly string[]): string | undefined {
  if (hosts.length === 0) return undefined;
  const theirs = new Set([...services].flatMap(({ Spec }) => hostsOf(Spec)));
  const above = new Set([...theirs].map(wildcardOf));
  return hosts.find((host) => theirs.has(host) || theirs.has(wildcardOf(host) ?? '') || above.has(host));
}

/** Whether the former spec of a service has a host and path that another service has taken since, or a host that another stack has. */
export function hasLostHttpHosts(services: readonly Service[], service: Service, former: ServiceSpec): boolean {
  const present = new Set(hostsOf(service.Spec));
  const regained = hostsOf(former).filter((host) => !present.has(host));
  if (takenHttpAddress(services, service, former) !== undefined) return true;
  if (regained.length === 0) return false;
  const others = services.filter((other) => stackOf(other) !== (former.Labels[stackLabel] ?? ''));
  return hostAlsoOf(others, regained) !== undefined;
}
