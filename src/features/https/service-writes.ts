import type { ServiceRules } from '../../manager/services/service-rules.js';
import { ShoalError } from '../../model/errors.js';
import { dataPathAddressOf } from '../../model/network/data-path.js';
import { isPublicAddress } from '../../model/network/node-encryption.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Service, ServiceSpec } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { refuseMovingPort } from './admission/moving-ports.js';
import { routeRemovalWarnings } from './admission/outages.js';
import { literalHttpAddressesOf, takenAddressText, takenHttpAddress, traefikHostsOf } from './routes/claims.js';
import { sourcesOfNode } from './routes/cluster-sources.js';
import { declaredRoutes, hostsWithPaths } from './routes/declared-routes.js';
import { httpRoutesOf, readsTraefikLabels } from './routes/http-routes.js';
import { missingSecretWarnings, unusableSecretWarnings } from './routes/missing-secrets.js';
import { routeLabels } from './routes/route-labels.js';
import { failsRequests } from './status/failing-routes.js';
import { isTraefik } from './traefik/record.js';
import { labelledUrlsOf } from './upstreams/authors.js';
import { parseUpstreamURL } from './upstreams/url-backend.js';

export const httpRules: ServiceRules = {
  created: (service, { view }) => withEntranceFree(view, undefined, withAddressesFree(view, undefined, service)),
  updated(after, update) {
    const { view, before } = update;
    refuseMovingPort(after, update);
    return withEntranceFree(view, before, withAddressesFree(view, before, after));
  },
  shown: (service, view) => (failsRequests(view, service) ? { ...service, RequestsFail: true } : service),
  specWarnings: (spec, view) => [
    ...passwordWarnings(spec),
    ...clearTextWarnings(spec, view),
    ...mixedLabelWarnings(spec, view),
    ...missingSecretWarnings(spec, view),
    ...unusableSecretWarnings(spec, view),
  ],
  removalWarnings: routeRemovalWarnings,
};

/** What the store cannot see: one name that is not ASCII in two spellings. */
function withAddressesFree(view: View, before: Service | undefined, after: Service): Service {
  const services = () => (view.all ?? view).list('Service');
  const taken = takenHttpAddress(services(), before, after.Spec);
  if (!taken || takenHttpAddress(services(), before, after.Spec, literalHttpAddressesOf)) return after;
  const whom = view.get('Service', taken.owner.ID) ? `the service ${taken.owner.Spec?.Name}` : 'another stack';
  throw new ShoalError('invalid-argument', takenAddressText(taken.address, whom));
}

const tcpPortsOf = (spec: ServiceSpec | null | undefined) =>
  (spec?.EndpointSpec?.Ports ?? []).filter(({ Protocol }) => (Protocol || 'tcp') === 'tcp');

/** Nodes leave the ports 80 and 443 to a service that publishes them, so one that began to would get the requests of all routes. */
function withEntranceFree(view: View, before: Service | undefined, after: Service): Service {
  const publishes = (service: Service | undefined, port: number) =>
    tcpPortsOf(service?.Spec).some(({ PublishedPort }) => PublishedPort === port);
  const port = [80, 443].find((one) => publishes(after, one) && !publishes(before, one));
  if (port === undefined) return after;
  const routes = httpRoutesOf(view.all ?? view).filter(({ ServiceID }) => ServiceID !== after.ID);
  const hasOwn = declaredRoutes(after.Spec?.Labels).length > 0;
  if (routes.length === 0 && !hasOwn) return after;
  const named = hasOwn ? after : routes.flatMap(({ ServiceID }) => view.get('Service', ServiceID) ?? [])[0];
  const whose = named ? `the service ${named.Spec?.Name}` : 'another stack';
  const remedy =
    readsTraefikLabels(view.cluster()) && isTraefik(after.Spec!)
      ? 'Shoal has replaced Traefik, so remove this service from its stack file'
      : `publish another port, or reach the service by a hostname (${routeLabels.host})`;
  throw new ShoalError(
    'invalid-argument',
    `port '${port}' is in use by HTTP routes, such as those of ${whose}; ${remedy}`,
  );
}

function mixedLabelWarnings(spec: ServiceSpec, view: View): string[] {
  const ofTraefik = readsTraefikLabels(view.cluster()) ? traefikHostsOf(spec) : [];
  const hosts = declaredRoutes(spec.Labels).flatMap(({ hosts }) => hosts.filter((host) => ofTraefik.includes(host)));
  return [...new Set(hosts)].map(
    (host) =>
      `${spec.Name} has both kinds of labels for ${host}: Traefik's middlewares do not apply to the route of the shoal.http labels`,
  );
}

function passwordWarnings(spec: ServiceSpec): string[] {
  const { passwords, certificate, plain } = routeLabels;
  const warnings = declaredRoutes(spec.Labels)
    .filter(({ labels }) => passwords.name in labels)
    .filter(({ labels }) => certificate.read(labels).issuer === 'off' || plain.read(labels) === 'serve')
    .map(
      (route) =>
        `${hostsWithPaths([route])[0]} uses basic authentication without TLS, so passwords are sent unencrypted`,
    );
  return [...new Set(warnings)];
}

/** Node encryption covers a node's address only at published ports, and only while they are published. */
function clearTextWarnings(spec: ServiceSpec, view: View): string[] {
  const urls = [...labelledUrlsOf(spec).values()].flatMap((url) => parseUpstreamURL(url) ?? []);
  const hosts = urls.filter(({ protocol }) => protocol !== 'https').map(({ host }) => host.replace(/[[\]]/g, ''));
  return [...new Set(hosts)].filter(isPublicAddress).flatMap((host) => {
    const nodes = [...view.list('Node')];
    const node = nodes.find((one) => [dataPathAddressOf(one), ...sourcesOfNode(one)].includes(host));
    if (node === undefined || nodes.length === 1) return [];
    return `${spec.Name} has a URL without TLS at ${host}, the public address of ${nodeDisplayName(node)}, so other nodes may send its requests in clear text, even with node encryption: use http://SERVICE:PORT or https`;
  });
}
