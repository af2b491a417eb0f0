import { httpClusterLabels } from '../../features/https/labels.js';
import { internalHostsOf } from '../../features/https/publishing/internal-hosts.js';
import { allowedSubnetsOf, routesWithWideLists } from '../../features/https/routes/cluster-sources.js';
import { wildcardOf } from '../../features/https/routes/host-names.js';
import { httpRoutesOf } from '../../features/https/routes/http-routes.js';
import { tokenLimitsOver } from '../../features/https/upstreams/authors.js';
import { tunnelCollision } from '../../manager/ipam/tunnel-collisions.js';
import { proxySubnetLabel } from '../../model/network/proxy-subnet.js';
import { stackOf } from '../../model/service/stack-label.js';
import type { HttpRoute } from '../../model/types.js';
import { chosenValueOf, formerValueOf } from '../former-settings.js';
import type { Migration, MigrationStep } from '../migration.js';
import { keepRoutePorts } from './route-ports.js';

export const routeSteps: readonly MigrationStep[] = [
  keepRoutePorts,
  keepProxyAddresses,
  markRoutesOfTokens, // before internal hostnames are listed
  keepExternalDNS,
  reportWideAllowLists,
];

const serviceNamesOf = (routes: readonly HttpRoute[]): string =>
  [...new Set(routes.map(({ ServiceName }) => ServiceName))].join(', ');

/** An application may trust the HTTP proxy by its address, in a list that no manager can see. So the requests of existing routes keep their source. */
function keepProxyAddresses(migration: Migration): void {
  const { view, stored } = migration;
  const cluster = stored.cluster()!;
  if (chosenValueOf('http-proxy-subnet', cluster) || formerValueOf('http-proxy-subnet', cluster) !== 'off') return;
  const subnet = proxySubnetLabel.read({});
  const collision = tunnelCollision(subnet, view);
  if (collision === undefined && httpRoutesOf(view).length === 0) return;
  migration.setClusterLabel(proxySubnetLabel.name, 'off');
  migration.notes.push(
    collision === undefined
      ? `The setting http-proxy-subnet stays off, because applications may trust the HTTP proxy by its present addresses. Once their lists of trusted proxies have ${subnet}, run "shoal swarm update --http-proxy-subnet ${subnet} --confirm http-proxy-subnet".`
      : `The setting http-proxy-subnet stays off, because ${subnet} is ${collision}. You can choose a free subnet with --http-proxy-subnet.`,
  );
}

/**
 * A cluster from before 0.4.0 did not record whether a token that is limited to stacks wrote a service's labels. Such a token can declare any hostname,
 * which the internal DNS must not give to other stacks.
 */
function markRoutesOfTokens(migration: Migration): void {
  const { view, stored } = migration;
  if (stored.cluster()!.InitialFeatureLevel) return;
  for (const id of new Set(httpRoutesOf(view).map(({ ServiceID }) => ServiceID))) {
    const service = view.get('Service', id);
    if (!service || service.HasLabelsOfStackToken || tokenLimitsOver(view, stackOf(service)).length === 0) continue;
    // The mark is only a suspicion, so it must not make the service await approval.
    migration.updateService({ ...service, HasLabelsOfStackToken: true, IsAuthorized: service.IsAuthorized ?? true });
  }
}

/** With the internal DNS, containers reach a route from other addresses, which its IP allow list may lack. */
function keepExternalDNS(migration: Migration): void {
  const { view, stored } = migration;
  const { internalDNS, internalHosts } = httpClusterLabels;
  const labels = view.cluster()!.Spec?.Labels;
  if (internalDNS.read(labels) === 'off') return;
  const routes = httpRoutesOf(view);
  const wasOff = ({ ServiceName }: HttpRoute): boolean =>
    formerValueOf('http-internal-dns', stored.cluster()!, ServiceName) === 'off';
  const guarded = routes.filter((route) => wasOff(route) && allowedSubnetsOf(route).length > 0);
  if (guarded.length === 0) return;

  // Where it was off only for some services, the names of the others stay internal, as far as listing them gives them no wider effect.
  const external = new Set(routes.filter(wasOff).flatMap(({ Hosts }) => [...Hosts, ...Hosts.map(wildcardOf)]));
  const listed = internalHosts.read(labels) ?? [];
  const internal = internalHostsOf(view, routes).filter(
    ({ Name, NetworkID }) =>
      !NetworkID && !external.has(Name) && !listed.some((one) => [Name, wildcardOf(Name)].includes(one)),
  );
  const kept = new Set(internal.flatMap(({ Name, IsShared, OverridesDNS }) => (IsShared && OverridesDNS ? Name : [])));
  const lost = new Set(internal.flatMap(({ Name }) => (kept.has(Name) ? [] : Name)));
  migration.setClusterLabel(internalDNS.name, 'off');
  if (kept.size > 0) migration.setClusterLabel(internalHosts.name, [...listed, ...kept].join());
  migration.notes.push(
    `The setting http-internal-dns is off, because containers would reach the IP allow lists of ${serviceNamesOf(guarded)} from other addresses. Once those lists admit the containers that need them, run "shoal swarm update --http-internal-dns on --confirm http-internal-dns".`,
  );
  if (lost.size > 0)
    migration.notes.push(
      `Containers now resolve ${[...lost].join(', ')} by external DNS. If they cannot reach a name that way, add it to --http-internal-hosts.`,
    );
}

function reportWideAllowLists({ view, stored, notes }: Migration): void {
  if (formerValueOf('http-allow-lists', stored.cluster()!) !== 'literal') return;
  const wide = routesWithWideLists(view, httpRoutesOf(view));
  if (wide.length > 0)
    notes.push(
      `The IP allow lists of ${serviceNamesOf(wide)} now admit only the nodes and overlay subnets that they name. If containers, nodes or a VPN on a node must pass, add their overlay subnet or their node's address.`,
    );
}
