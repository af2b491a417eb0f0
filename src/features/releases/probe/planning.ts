import type { FeaturePlanning } from '../../../manager/reconcile/feature-planning.js';
import { httpBackendID } from '../../../model/service/http-backends.js';
import type { HttpMatch, HttpRoute, HttpStep, ProbeRequest } from '../../../model/types.js';
import { isHopByHop } from '../../https/proxy/header-lists.js';
import { pathChangeOf, type Rewritten } from '../../https/proxy/middlewares/path-changes.js';
import { spelt } from '../../https/proxy/routing/matcher.js';
import { locatorOf } from '../../https/proxy/routing/redirects.js';
import type { RoutedRequest } from '../../https/proxy/routing/routed-request.js';
import { isWildcard } from '../../https/routes/host-names.js';
import { httpRoutesOf } from '../../https/routes/http-routes.js';
import { ownRoutesOf } from '../../https/routes/own-routes.js';

/** Reserved for documentation (RFC 5737): programs treat local clients differently. */
const clientAddress = '192.0.2.1';

export const probePlanning: FeaturePlanning = {
  visitorRequests(view) {
    // Traefik's labels refer to those of other services, so all are translated, once a plan.
    let all: readonly HttpRoute[] | undefined;
    return (service, port) => {
      const leadsThere = ({ ServiceID, Backend }: HttpRoute) =>
        ServiceID === service.ID && Backend?.RouteID === httpBackendID(service.ID, port);
      const own = ownRoutesOf(view, service).filter(leadsThere);
      if (own.length === 0) all ??= httpRoutesOf(view);
      return (own.length > 0 ? own : all!.filter(leadsThere))
        .flatMap((route) =>
          (route.Hosts.length > 0 ? route.Hosts : ['']).flatMap((host) => requestTo(route, host) ?? []),
        )
        .sort(mostTypicalFirst)[0];
    };
  },
};

const mostTypicalFirst = (a: ProbeRequest, b: ProbeRequest): number =>
  Number(a.IsGuess) - Number(b.IsGuess) ||
  a.Path.length - b.Path.length ||
  Number(b.URL.startsWith('https:')) - Number(a.URL.startsWith('https:'));

/** What the proxy makes of a request for the route's shortest path. Undefined if it responds by itself. */
function requestTo({ Match, Secure, Steps, Backend }: HttpRoute, name: string): ProbeRequest | undefined {
  const host = name.replace('*', 'www') || 'localhost';
  const authority = host.includes(':') ? `[${host}]` : host;
  const conditions = conditionsOf(Match);
  const path = spelt(conditions.find(isPath)?.Value ?? '').replace(/^\/?/, '/');
  const scheme = Secure ? 'https' : 'http';
  const outcome = rewrite({ scheme, host, authority, path }, Steps);
  if (outcome === undefined) return undefined;
  const { host: ownHost, ...headers }: Record<string, string> = {
    'x-forwarded-for': clientAddress,
    'x-forwarded-proto': scheme,
    'x-forwarded-host': authority,
    'x-forwarded-port': Secure ? '443' : '80',
    'x-real-ip': clientAddress,
    ...outcome.requestHeaders,
  };
  const needsUser = Steps.some(({ ForwardAuth, Passwords }) => ForwardAuth || Passwords?.UserHeader);
  return {
    Label: '',
    URL: `${scheme}://${authority}${path}`,
    Protocol: Backend!.Protocol,
    Host: Backend!.ReplacesHost ? '' : ownHost || authority,
    Path: outcome.path ?? path,
    Headers: Object.entries(headers).filter(isSendable).flat(),
    IsGuess:
      name === '' || isWildcard(name) || needsUser || !conditions.every((one) => isPath(one) || one.Kind === 'host'),
    FormerResult: '',
  };
}

/** Applies the steps that change a request, and skips those that guard the route. */
function rewrite(request: Pick<RoutedRequest, 'scheme' | 'host' | 'authority' | 'path'>, steps: readonly HttpStep[]) {
  let outcome: Rewritten | undefined = {};
  try {
    for (const { Path, Headers, Redirect } of steps) {
      if (Path) outcome = pathChangeOf(Path)(request, outcome);
      if (!outcome || (Redirect && locatorOf(Redirect)(request, outcome.path ?? request.path))) return undefined;
      for (const [name, value] of Object.entries(Headers?.Request ?? {}))
        outcome.requestHeaders = { ...outcome.requestHeaders, [name.toLowerCase()]: value };
    }
    return outcome;
  } catch {
    return undefined; // the proxy refuses a route with such a pattern
  }
}

const isSendable = ([name, value]: [string, string]) =>
  /^[\w.-]+$/.test(name) && /^[ -~]+$/.test(value) && name !== 'content-length' && !isHopByHop(name);

const isPath = ({ Kind }: HttpMatch) => ['path', 'path-prefix', 'path-segments'].includes(Kind);

/** Conditions that together satisfy the match. */
function conditionsOf(match: HttpMatch | null | undefined): HttpMatch[] {
  if (!match) return [];
  if (match.Kind === 'any') return conditionsOf(match.Parts[0]);
  return match.Kind === 'all' ? match.Parts.flatMap(conditionsOf) : [match];
}
