// What goes away with Traefik's service, besides routes and certificates.

import { clusterSetting } from '../../../../model/labels/cluster-setting.js';
import type { LabelMap } from '../../../../model/labels/label-row.js';
import { driverOf } from '../../../../model/network/per-node-networks.js';
import { proxySubnetLabel } from '../../../../model/network/proxy-subnet.js';
import { networkAttachmentsOf } from '../../../../model/service/service-networks.js';
import type { ServiceSpec, TraefikRecord } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { healthPath } from '../../proxy/health-path.js';
import { below, grouped, hasSection, type Options } from '../options.js';

const lostSections = {
  api: `Traefik's dashboard and API go away. To list routes: shoal route ls`,
  metrics: "Traefik's metrics go away. Shoal's have other names, so dashboards and alerts need changes",
  accesslog: `Traefik's access log goes away, also for programs that read it, such as CrowdSec or fail2ban. To log requests in the daemon's log: shoal swarm update --http-access-log on`,
  tracing: "Traefik's tracing goes away; Shoal's proxy creates no spans",
  ping: `Traefik's /ping goes away: point health checks of load balancers at ${healthPath}, on port 80 or 443`,
  certificatesresolvers:
    'acme.json is no longer updated: programs that take certificates from it, such as a mail server or traefik-certs-dumper, get no renewed ones',
  ocsp: 'OCSP stapling goes away',
};
const knownProviders = ['docker', 'swarm', 'file', 'providersthrottleduration', 'precedence'];

export function lostWithConfiguration(settings: Options, dynamic: Options): string[] {
  const namesIn = (options: Options, section: string) => [...grouped(below(options, section)).keys()];
  return [
    ...Object.entries(lostSections).flatMap(([section, text]) => (hasSection(settings, section) ? text : [])),
    ...['plugins', 'localplugins']
      .flatMap((section) => namesIn(settings, `experimental.${section}`))
      .map((name) => `the plug-in ${name} goes away`),
    ...namesIn(settings, 'providers')
      .filter((name) => !knownProviders.includes(name.split('[')[0]!) && hasSection(settings, `providers.${name}`))
      .map((name) => `the routes of Traefik's provider ${name} go away`),
    ...(hasSection(settings, 'providers.docker') && !hasSection(settings, 'providers.docker.swarmmode')
      ? ['the routes of containers that belong to no service go away: Shoal reads only the labels of services']
      : []),
    ...['tcp', 'udp'].flatMap((protocol) =>
      namesIn(dynamic, `${protocol}.routers`).map(
        (name) => `the ${protocol.toUpperCase()} router ${name}@file goes away: publish the port of its service`,
      ),
    ),
  ];
}

export function lostWithService(view: View, spec: ServiceSpec, record: TraefikRecord, labels: LabelMap): string[] {
  const ports = (spec.EndpointSpec?.Ports ?? [])
    .filter(({ PublishedPort, Protocol }) => Protocol === 'udp' || ![80, 443].includes(PublishedPort))
    .map(({ PublishedPort, TargetPort, Protocol }) => `${PublishedPort || TargetPort}/${Protocol || 'tcp'}`);
  const lost = ports.length > 0 ? [`these ports close with ${spec.Name}: ${ports.join(', ')}`] : [];
  const overlays: string[] = [];
  for (const { Target } of networkAttachmentsOf(spec)) {
    const network = view.get('Network', Target);
    if (!network || network.Spec!.Name === 'host') continue;
    const isOverlay = driverOf(network) === 'overlay';
    if (isOverlay) overlays.push(network.Spec!.Name);
    const effect = isOverlay ? "will point to Shoal's proxy, but only on ports 80 and 443" : 'go away';
    lost.push(`on network ${network.Spec!.Name}, Traefik's name and aliases (${record.Aliases[Target]}) ${effect}`);
  }
  if (overlays.length > 0) {
    const subnet = labels[proxySubnetLabel.name] ?? clusterSetting(proxySubnetLabel, view.cluster());
    const source = subnet === 'off' ? `a subnet that you set with --${proxySubnetLabel.flag}` : subnet;
    lost.push(
      `requests will no longer come from an address of ${overlays.join(' or ')}: applications that trust only that subnet as their proxy must trust ${source}`,
    );
  }
  return lost;
}
