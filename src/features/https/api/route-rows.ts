import { wildcardOver } from '../../../model/certificates/pem.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { HttpMatch, HttpRoute } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { certificateSources } from '../certificates/served.js';
import { entrancePortsPublishedBy } from '../publishing/proxy-options.js';
import { httpRoutesOf } from '../routes/http-routes.js';
import { kindOfStep } from '../routes/step-descriptions.js';
import { authTargetsOf, currentPortOf, targetsOf } from '../status/backend-targets.js';
import { RouteFailures } from '../status/failing-routes.js';
import type { RouteRow } from './answers.js';
import { issuerText } from './certificate-rows.js';

/** Those of the services that the reader may see. */
export function visibleRoutes(view: View, routes: readonly HttpRoute[]): readonly HttpRoute[] {
  return view.stackLimit ? routes.filter(({ ServiceID }) => view.get('Service', ServiceID) !== undefined) : routes;
}

/** By their first host. */
export function routeRows(view: View, now_ms: number, routes = httpRoutesOf(view.all ?? view)): RouteRow[] {
  const sources = certificateSources(view.all ?? view, routes);
  const hasCertificate = (name: string) =>
    now_ms < Date.parse((sources.get(name) ?? sources.get(wildcardOver(name) ?? ''))?.NotAfter ?? '');
  const failures = new RouteFailures(view);
  const taken = [...(view.all ?? view).list('Service')].flatMap(entrancePortsPublishedBy);
  return visibleRoutes(view, routes)
    .map((route) => withTakenPort(rowOf(view, route, hasCertificate, failures), taken))
    .sort((a, b) => compareCodeUnits(a.Hosts[0] ?? '', b.Hosts[0] ?? '') || compareCodeUnits(a.Match, b.Match));
}

function rowOf(
  view: View,
  route: HttpRoute,
  hasCertificate: (name: string) => boolean,
  failures: RouteFailures,
): RouteRow {
  const { ID, ServiceID, ServiceName, Stack, Source, Hosts, Backend, Certificates, Refusal } = route;
  const lacking = Certificates.map(({ Name }) => Name).filter((name) => !hasCertificate(name));
  return {
    ID,
    ServiceID,
    ServiceName,
    Stack,
    Source,
    Hosts,
    Match: route.Match ? describeMatch(route.Match) : '',
    Schemes: [...(route.Plain ? ['http'] : []), ...(route.Secure ? ['https'] : [])],
    ...backendFieldsOf(view, route),
    Protocol: Backend?.Protocol ?? '',
    Steps: route.Steps.map(kindOfStep),
    ...(redirectsToHTTPS(route) && { RedirectsToHTTPS: true }),
    Issuers: [...new Set(Certificates.map(issuerText))],
    State: Refusal !== '' ? 'refused' : lacking.length > 0 ? 'no-certificate' : 'served',
    Message:
      Refusal || (lacking.length > 0 ? `no valid certificate for ${lacking.join(', ')}` : failures.describe(route)),
  };
}

const redirectsToHTTPS = ({ Secure, Steps }: HttpRoute) =>
  Secure && Steps.some(({ Redirect }) => Redirect?.Kind === 'scheme' && Redirect.Target === 'https');

function withTakenPort(row: RouteRow, taken: readonly number[]): RouteRow {
  const port = row.Schemes.includes('https') ? 443 : 80;
  if (row.Message || !taken.includes(port)) return row;
  return { ...row, WaitsForPort: true, Message: `a service still publishes port ${port}` };
}

function backendFieldsOf(view: View, route: HttpRoute) {
  const targets = targetsOf(view, route, route.Backend);
  const tasks = route.Backend?.Upstream ? undefined : targets[0]?.tasks;
  const port = tasks ? currentPortOf(view, tasks) : 0;
  const AuthServers = authTargetsOf(view, route).map(({ name }) => name);
  return {
    Port: port ?? 0,
    ...(port === undefined && { IsPortUnknown: true }),
    ...(route.Backend && tasks?.serviceID !== route.ServiceID && { Servers: targets.map(({ name }) => name) }),
    ...(AuthServers.length > 0 && { AuthServers }),
  };
}

/** Without the values of headers and queries, which some use as passwords. */
function describeMatch({ Kind, Name, Value, Parts }: HttpMatch): string {
  const parts = Parts.map((part) => (part.Parts.length > 1 ? `(${describeMatch(part)})` : describeMatch(part)));
  if (Kind === 'all') return parts.join(' and ');
  if (Kind === 'any') return parts.join(' or ');
  if (Kind === 'not') return `not ${parts.join(' ')}`;
  if (Kind === 'path-segments') return Value;
  if (Kind === 'path-prefix') return `${Value}*`;
  return `${Kind} ${/^(?:header|query)/.test(Kind) ? Name : Value}`;
}
