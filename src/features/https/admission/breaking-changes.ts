import { isDeepStrictEqual } from 'node:util';
import { memoized } from '../../../model/collections.js';
import { ShoalError } from '../../../model/errors.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import type { HttpRoute, OperationInit } from '../../../model/types.js';
import { withPendingOperations } from '../../../store/pending-view.js';
import { type View, wholeView } from '../../../store/view.js';
import { httpKeysOf } from '../certificates/served.js';
import { bypassedGuards, bypassRemedy } from '../routes/bypassed-guards.js';
import { readsTraefikLabels } from '../routes/http-routes.js';
import { isReadyProxy } from '../routes/node-roles.js';
import { routeLabels } from '../routes/route-labels.js';
import { closingLabel, describeUnguarded, type UnguardedPort, unguardedPorts } from '../routes/unguarded-ports.js';
import type { TraefikMemory } from '../traefik/translate.js';
import { describeOutage, outagesBetween, type RouteOutage, routesOfBoth } from './outages.js';

/** Spares translating all services for each request. */
export const traefikMemoryOf = memoized((_view: View): TraefikMemory => new Map());

/**
 * Throws if a route that works would still be declared after the change, but no longer work, or if its guards could be bypassed. Removing a route is
 * taken as intended.
 */
export function refuseBreakingChange(view: View, operations: readonly OperationInit[], now_ms: number): void {
  const before = wholeView(view);
  const mayAddRoute = ({ Service }: OperationInit) =>
    Service && (Service.Spec?.Labels?.[routeLabels.host.name] || readsTraefikLabels(before.cluster()));
  if (!httpKeysOf(before) && !operations.some(mayAddRoute)) return;
  const after = withPendingOperations(before, operations);
  const rerouted = operations
    .flatMap(({ Service }) => Service?.ID || [])
    .filter((id) => !isDeepStrictEqual(routingOf(before, id), routingOf(after, id)));
  if (rerouted.length > 0 || operations.some(({ Secret }) => Secret)) {
    const routes = routesOfBoth(before, after, traefikMemoryOf(before));
    if (httpKeysOf(before)) {
      refuseOutage(view, outagesBetween(before, after, now_ms, routes));
      refuseBypass(view, ...routes);
    }
    refuseUnguardedPort(view, unguardedPorts(before, routes[0]), unguardedPorts(after, routes[1]), rerouted);
  }
  if (operations.some(({ Node }) => Node) && losesLastProxy(before, after))
    refuse('all HTTP routes down: no other node is a proxy. Give another node the label shoal.http=proxy first');
}

export function refuseOutage(view: View, [outage]: readonly RouteOutage[]): void {
  if (outage) refuse(describeOutage(view, outage));
}

function refuseBypass(view: View, former: readonly HttpRoute[], routes: readonly HttpRoute[]): void {
  const known = new Set(bypassedGuards(former).map(({ text }) => text));
  const added = bypassedGuards(routes).find(
    ({ route, text }) => !known.has(text) && view.get('Service', route.ServiceID),
  );
  if (added) throw new ShoalError('invalid-argument', `${added.text}. ${bypassRemedy}`);
}

/** A service that is not `rerouted` is not at fault for a port that was open before. */
function refuseUnguardedPort(view: View, former: UnguardedPort[], ports: UnguardedPort[], rerouted: string[]): void {
  const isNew = ({ service }: UnguardedPort) =>
    view.get('Service', service.ID) && !former.some((one) => one.service.ID === service.ID);
  const open = ports.find((one) => rerouted.includes(one.service.ID) || isNew(one));
  if (open === undefined) return;
  const { Labels } = open.service.Spec!;
  const naming =
    routeLabels.host.name in Labels && !(routeLabels.port.name in Labels)
      ? `. If the route leads to another port, name that in the label ${routeLabels.port}`
      : '';
  throw new ShoalError(
    'invalid-argument',
    `${describeUnguarded(open)}. Stop publishing the port, or publish it at a private address, as with the service label ${closingLabel(open)}${naming}`,
  );
}

function refuse(effect: string): never {
  throw new ShoalError('invalid-argument', `this change would take ${effect}`);
}

/** What routes can depend on. Scaling, for one, translates no labels. */
function routingOf(view: View, serviceID: string) {
  const spec = view.get('Service', serviceID)?.Spec;
  const container = spec?.TaskTemplate?.ContainerSpec;
  return spec && [spec.Labels, container?.Labels, container?.Hostname, networkAttachmentsOf(spec), spec.EndpointSpec];
}

function losesLastProxy(before: View, after: View): boolean {
  const proxiesIn = (view: View) => [...view.list('Node')].filter(isReadyProxy);
  return proxiesIn(after).length === 0 && proxiesIn(before).some(({ Description }) => Description?.Http?.Ports.length);
}
