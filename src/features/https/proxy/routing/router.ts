import type { HttpRoute } from '../../../../model/types.js';
import { isWildcard, wildcardOf } from '../../routes/host-names.js';
import { TextTooLong } from './linear-pattern.js';
import { type Matcher, requestMatcherOf } from './matcher.js';
import { normaliseTarget, otherReadingsOf } from './request-target.js';
import type { RoutedRequest } from './routed-request.js';
import { answering, refused, type Steps, stepsOf, tooLong } from './steps.js';

/** A route at one of its hosts. It is the same object for as long as the route is. */
export interface RouteEntry {
  route: HttpRoute;
  /** As the route names it; '' for a route without hosts. */
  host: string;
  steps: Steps;
}

interface Candidate extends RouteEntry {
  matches: Matcher | undefined;
  /** For requests whose path a task might read as that of another route. */
  ambiguous: RouteEntry;
}

const ambiguousPath = answering(400, 'The request path is ambiguous.');

function candidatesOf(route: HttpRoute): Candidate[] {
  let steps = route.Refusal === '' ? stepsOf(route.Steps) : refused;
  const refuse = () => {
    steps = refused;
  };
  const matches = route.Match ? requestMatcherOf(route.Match, refuse) : undefined;
  return (route.Hosts.length > 0 ? route.Hosts : ['']).map((host) => ({
    route,
    host,
    steps,
    matches,
    ambiguous: { route, host, steps: ambiguousPath },
  }));
}

const precedes = ({ route: a }: RouteEntry, { route: b }: RouteEntry) =>
  a.Priority === b.Priority ? a.ID < b.ID : a.Priority > b.Priority;

/** The first of `candidates` that takes the request, if that precedes `best`. */
function better(best: Candidate | undefined, candidates: Candidate[] | undefined, request: RoutedRequest) {
  if (candidates === undefined) return best;
  for (const candidate of candidates) {
    if (best !== undefined && !precedes(candidate, best)) break;
    const { route, matches } = candidate;
    if (!(request.isSecure ? route.Secure : route.Plain)) continue;
    try {
      if (matches === undefined || matches(request)) return candidate;
    } catch (thrown) {
      if (thrown instanceof TextTooLong) return { ...candidate, steps: tooLong };
      throw thrown;
    }
  }
  return best;
}

/** Finds the route of a request. It looks only at the routes of the host, of its wildcard, and at those without hosts. */
export class HostRouter {
  private compiled = new Map<HttpRoute, Candidate[]>();
  private byName = new Map<string, Candidate[]>();
  private byWildcard = new Map<string, Candidate[]>();
  private forAnyHost: Candidate[] | undefined;

  update(routes: ReadonlyMap<string, HttpRoute>): void {
    const { compiled } = this;
    const all = [...routes.values()];
    if (all.length === compiled.size && all.every((route) => compiled.has(route))) return;
    this.compiled = new Map(all.map((route) => [route, compiled.get(route) ?? candidatesOf(route)]));
    this.byName = new Map();
    this.byWildcard = new Map();
    for (const candidate of [...this.compiled.values()].flat().sort((a, b) => (precedes(a, b) ? -1 : 1)))
      (isWildcard(candidate.host) ? this.byWildcard : this.byName).getOrInsert(candidate.host, []).push(candidate);
    this.forAnyHost = this.byName.get('');
  }

  /** Routes that the managers have accepted, but whose rule or steps this process does not understand. */
  unsupportedRoutes(): HttpRoute[] {
    return [...this.compiled].flatMap(([route, [first]]) =>
      route.Refusal === '' && first?.steps === refused ? [route] : [],
    );
  }

  /** `target`: as the client has sent it. For a route that keeps repeated slashes, they are put back into `request.path`. */
  find(request: RoutedRequest, target = ''): RouteEntry | undefined {
    const found = this.best(request);
    if (found === undefined) return undefined;
    let readings = otherReadingsOf(request.path);
    if (found.route.KeepsRepeatedSlashes && target.includes('//')) {
      const path = normaliseTarget(target, true)?.path;
      // In "/a//../b" the dots remove another segment once the slashes are merged.
      if (path?.replace(/\/{2,}/g, '/') !== request.path) return found.ambiguous;
      request.path = path;
      readings = [path, ...otherReadingsOf(path)];
    }
    // "/admin%2Fusers" must not reach a task by the route of "/" when that of "/admin" asks for a password.
    for (const path of readings) {
      const other = this.best({ ...request, path });
      // Nor must "//public/admin" by that of "/public" when "/admin" has no route.
      if (other === undefined ? request.path.includes('//') : other.route !== found.route) return found.ambiguous;
    }
    return found;
  }

  private best(request: RoutedRequest): Candidate | undefined {
    let best = better(undefined, this.byName.get(request.host), request);
    if (this.byWildcard.size > 0) best = better(best, this.byWildcard.get(wildcardOf(request.host) ?? ''), request);
    return better(best, this.forAnyHost, request);
  }
}
