import { type LabelDescription, labelGroup, labelRow } from '../../model/labels/label-row.js';
import { integerFrom, oneOf } from '../../model/labels/label-values.js';
import { isJob } from '../../model/service/service-mode.js';
import type { ServiceSpec } from '../../model/types.js';
import {
  namedRouteForm,
  namedRoutesPrefix,
  namedValueProblem,
  routeKeys,
  routesConflict,
} from './routes/declared-routes.js';
import { parseHosts, parseSubnets } from './routes/label-values.js';
import { routeLabels } from './routes/route-labels.js';
import { guardLabels, routeProtection } from './routes/route-protection.js';
import { definitionsOf } from './traefik/definitions.js';
import { traefikEntryPointsLabel } from './traefik/labels.js';

const common = { guide: 'https.md' };

const parseNamed = Object.assign((text: string) => text, { expected: `KEY is one of ${routeKeys.join(', ')}` });

function whyUnreachable({ Labels, Mode }: ServiceSpec): string | undefined {
  if (isJob(Mode)) return 'cannot be used for jobs';
  const mode = Labels['shoal.network-mode'] ?? '';
  if (mode.startsWith('service:'))
    return `belongs on ${mode.slice('service:'.length)}, whose network this service shares`;
  return mode === 'none' ? 'cannot be used for a service without a network' : undefined;
}

const ofAllRoutes: Partial<LabelDescription<string[]>> = {
  ...common,
  conflict: (_, spec) => whyUnreachable(spec) ?? routesConflict(spec.Labels),
};
Object.assign(routeLabels.host, ofAllRoutes);
for (const row of guardLabels) row.protection = routeProtection;

const alsoForTraefik: Partial<LabelDescription<{ issuer: string }>> = {
  // Traefik's labels may be on the containers, which only `conflict` sees.
  otherMain: routeLabels.certificate.name,
  conflict: ({ issuer }, spec) =>
    routeLabels.host.name in spec.Labels || (definitionsOf(spec) && issuer !== 'off')
      ? undefined
      : `has no effect without the label ${routeLabels.host}`,
};
Object.assign(routeLabels.certificate, alsoForTraefik);

/** The labels by which a service gets HTTP requests. */
export const httpLabels = labelGroup('host', {
  ...routeLabels,
  named: labelRow(`${namedRoutesPrefix}NAME.KEY`, parseNamed, {
    pattern: namedRouteForm,
    help: 'Setting of an additional, named HTTP route, which inherits all settings of the main route except path, strip-prefix, rewrite-path and redirects; an empty value restores the default',
    conflict: (text, _, name) => namedValueProblem(name, text),
    protection: routeProtection,
  }),
});

const parseSubnetsOrOff = Object.assign((text: string) => (text === 'off' ? [] : parseSubnets(text)), {
  expected: 'addresses or subnets, or off',
});

const onCluster = { ...common, on: 'cluster' } as const;
const ofInternalDNS = {
  ...onCluster,
  guide: 'service-discovery.md#reach-your-own-sites-from-a-container',
};

export const httpClusterLabels = {
  labels: labelRow('shoal.http.labels', oneOf('shoal', 'traefik'), {
    ...onCluster,
    flag: 'http-labels',
    help: 'Labels that define HTTP routes ("shoal", or "traefik" to read Traefik labels as well)',
    default: 'shoal',
  }),
  traefikEntryPoints: traefikEntryPointsLabel,
  trustedProxies: labelRow('shoal.http.trusted-proxies', parseSubnets, {
    ...onCluster,
    flag: 'http-trusted-proxies',
    kind: 'subnets',
    isJoined: true,
    help: 'Subnets of load balancers or CDNs whose X-Forwarded-* headers are trusted',
    example: '10.0.0.0/8',
  }),
  proxyProtocol: labelRow('shoal.http.proxy-protocol', parseSubnetsOrOff, {
    ...onCluster,
    flag: 'http-proxy-protocol',
    help: 'Subnets that may send PROXY protocol headers, or "off" (default: all trusted proxies)',
    example: '10.0.0.0/24',
  }),
  ordersPerToken: labelRow('shoal.http.orders-per-token', integerFrom(0, 10_000), {
    ...onCluster,
    flag: 'http-orders-per-token',
    default: '20',
    help: 'Maximum number of new ACME certificates per week for each access token without the admin role (0: no limit)',
  }),
  internalDNS: labelRow('shoal.http.internal-dns', oneOf('on', 'off'), {
    ...ofInternalDNS,
    flag: 'http-internal-dns',
    default: 'on',
    help: 'Let containers reach the hostnames of HTTP routes without leaving the cluster ("on", "off")',
  }),
  internalHosts: labelRow('shoal.http.internal-hosts', parseHosts, {
    ...ofInternalDNS,
    flag: 'http-internal-hosts',
    kind: 'hosts',
    isJoined: true,
    help: 'Hostnames of HTTP routes that resolve inside the cluster for all stacks, regardless of certificate or owner',
    example: 'auth.example.com',
  }),
  accessLog: labelRow('shoal.http.access-log', oneOf('on', 'off'), {
    ...onCluster,
    flag: 'http-access-log',
    help: 'Write each HTTP request to the log of the daemon ("on"), or not even to the log archive ("off")',
  }),
};

export const httpNodeLabels = {
  role: labelRow('shoal.http', oneOf('proxy', 'forward', 'off'), {
    ...common,
    on: 'node',
    help: 'Role of the node for HTTP routes: "proxy" terminates TLS and holds the private keys (default for managers), "forward" passes connections to a proxy (default for workers), "off" does neither',
  }),
};
