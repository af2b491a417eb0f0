import { isDeepStrictEqual } from 'node:util';
import type { FeaturePlanning } from '../../manager/reconcile/feature-planning.js';
import type { HttpRoute, Service } from '../../model/types.js';
import { routesOfBoth } from '../https/admission/outages.js';
import { guardsOf } from '../https/routes/bypassed-guards.js';
import { declaredRoutes } from '../https/routes/declared-routes.js';
import { portsBypassing } from '../https/routes/unguarded-ports.js';
import { type DataChange, type DataLoss, viewAfter } from './data-change.js';

/** Labels that may keep visitors out. */
const guardLabels = /^(?:shoal\.http\.(?:.*\.)?(?:passwords|allow|forward-auth)|traefik\.http\..*middlewares\b.*)$/i;

/**
 * Finds the routes that stay, but lose their authentication or allow list where no label can be kept for them: a Traefik router's, or that of a
 * renamed service. `changed`: the services that the change updates or removes.
 */
export function openedRoutes({ before, after }: DataChange, changed: readonly Service[]): DataLoss[] {
  const lostLabels = new Map<string, string[]>();
  for (const service of changed) {
    const kept = labelsOf(after.get('Service', service.ID));
    const lost = Object.entries(labelsOf(service)).filter(
      ([name, text]) => guardLabels.test(name) && kept[name] !== text,
    );
    if (lost.length > 0)
      lostLabels.set(
        service.ID,
        lost.map(([name]) => name),
      );
  }
  if (lostLabels.size === 0) return [];
  const [former, routes] = routesOfBoth(before, after);
  return former.flatMap((old): DataLoss | [] => {
    const labels = lostLabels.get(old.ServiceID);
    if (labels === undefined || !isServed(old)) return [];
    const ofSameProgram = routes.filter(
      (one) => one.ServiceID === old.ServiceID || !before.get('Service', one.ServiceID),
    );
    const next = successorOf(old, ofSameProgram);
    if (next === undefined || !isServed(next)) return [];
    // Shoal's own labels disappear from a service only if somebody turns them off.
    if (next.ServiceID === old.ServiceID && next.Source === 'shoal' && old.Source === 'shoal') return [];
    const [had, has] = [guardsOf(old), guardsOf(next)];
    const lost = had.filter((guard) => !has.includes(guard));
    if (lost.length === 0 || has.some((guard) => !had.includes(guard))) return [];
    return {
      services: [next.ServiceName],
      message: `this change serves ${old.Hosts[0] ?? old.ServiceName}${old.Match?.Value ?? ''} without its ${lost.join(' and its ')}`,
      remedy: `deploy ${next.ServiceName} with the route's labels, including ${labels.join(', ')}; in a stack file, below deploy.labels. To see them: shoal service inspect ${old.ServiceName}`,
    };
  });
}

/** An earlier file may have no route yet, and publish the port instead. */
export function openedPorts({ Spec: old }: Service, { Spec: next }: Service): DataLoss[] {
  if (declaredRoutes(next!.Labels).length > 0 || portsBypassing(old!.Labels, old!).length > 0) return [];
  return portsBypassing(old!.Labels, next!).map(({ TargetPort }) => ({
    services: [next!.Name],
    message: `this change ends the protected route of ${next!.Name}, and publishes its port ${TargetPort} to everyone`,
    remedy: "leave the route's labels on the service, and do not publish the port",
  }));
}

const labelsOf = (service: Service | undefined): Record<string, string> => ({
  ...service?.Spec?.TaskTemplate?.ContainerSpec?.Labels,
  ...service?.Spec?.Labels,
});

const isServed = ({ Backend, Refusal }: HttpRoute) => Backend !== null && Refusal === '';

/** The route that gets the requests of a former one: one for the same path, or else for the whole host. */
function successorOf({ Hosts, Match }: HttpRoute, routes: readonly HttpRoute[]): HttpRoute | undefined {
  const ofHost = routes.filter((one) => one.Hosts.length === 0 || one.Hosts.some((host) => Hosts.includes(host)));
  const samePath = ofHost.filter((one) => isDeepStrictEqual(one.Match, Match));
  const candidates = samePath.length > 0 ? samePath : ofHost.filter((one) => !one.Match);
  return candidates.find((one) => guardsOf(one).length > 0) ?? candidates[0];
}

/** A failed update pauses if its rollback would serve a route without its guards, as it can with Traefik's labels. */
export const dataGuardPlanning: FeaturePlanning = {
  blocksRollback(before, service, Spec) {
    const after = viewAfter(before, [{ Action: 'update', Service: { ...service, Spec } }]);
    return openedRoutes({ before, after }, [service]).length > 0;
  },
};
