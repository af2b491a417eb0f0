import { ShoalError } from '../../../model/errors.js';
import { levelOf, supportedLevelOf, versionOfLevel } from '../../../model/feature-level.js';
import { abbreviatedNodeList } from '../../../model/node/node-names.js';
import type { HttpMatch, HttpRoute, HttpStep, Node, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { declaredRoutes } from './declared-routes.js';
import { isReadyProxy } from './node-roles.js';
import { routeLabels } from './route-labels.js';

// A proxy of 0.3.0 responds with 503 to a route with a step or match that it does not know, and tells nobody.

const middlewaresVersion = versionOfLevel(levelOf('http-proxy-options'));

const outdatedProxies = (view: View): Node[] =>
  [...view.list('Node')].filter((node) => isReadyProxy(node) && supportedLevelOf(node) === levelOf('http-routes'));

const isKnownToAll = ({ Passwords, Allowed, Redirect, Headers, Path }: HttpStep) =>
  Path ? !Path.Kind.startsWith('replace') : Boolean(Passwords ?? Allowed ?? Redirect ?? Headers);

const isNewMatch = ({ Kind, Parts }: HttpMatch): boolean =>
  ['peer', 'header-pattern', 'query-pattern'].includes(Kind) || Parts.some(isNewMatch);

/** The part of the route that a proxy of 0.3.0 does not know. */
export function partNeedingNewProxy({ Steps, Match }: HttpRoute): string | undefined {
  if (!Steps.every(isKnownToAll)) return 'its middlewares';
  return Match && isNewMatch(Match) ? 'its rule' : undefined;
}

/** Throws if a service gets a label with which some proxies would stop serving it. */
export function requireCurrentProxies(view: View, before: Service | undefined, after: Service): Service {
  const uses = (service: Service | undefined, name: string) =>
    declaredRoutes(service?.Spec?.Labels).some(({ labels }) => name in labels);
  const { forwardAuth, rateLimit, rewritePath } = routeLabels;
  const added = [forwardAuth, rateLimit, rewritePath].find(({ name }) => uses(after, name) && !uses(before, name));
  const nodes = added ? outdatedProxies(view) : [];
  if (nodes.length === 0) return after;
  throw new ShoalError(
    'invalid-argument',
    `${added} needs Shoal ${middlewaresVersion} on every HTTP proxy; upgrade ${abbreviatedNodeList(nodes)} first`,
  );
}
