// A server without a route, such as Django behind nginx, is judged by the routed services in front of it.

import { isRouted } from '../../manager/reconcile/routed-ports.js';
import { failedProbeOf } from '../../manager/reconcile/updates/frontend-probes.js';
import { stackServicesOf } from '../../manager/reconcile/updates/stack-services.js';
import { isOneOf } from '../../model/collections.js';
import { openCanariesOf } from '../../model/service/canary-status.js';
import { dependenciesOf } from '../../model/service/depends-on.js';
import { showsMaintenancePage } from '../../model/service/downtime.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import { hasNewTaskSpec } from '../../model/service/release.js';
import { stackOf } from '../../model/service/stack-label.js';
import { expectedPortsOf } from '../../model/task/readiness.js';
import type { Service } from '../../model/types.js';
import { memoizedByState, type View } from '../../store/view.js';
import type { ReleasePlan } from './release-plan.js';

/** SQL Server, MySQL, PostgreSQL, RabbitMQ, Redis, Elasticsearch and MongoDB. Their clients fail for as long as they load or recover their data. */
const databasePorts = [1433, 3306, 5432, 5672, 6379, 9200, 27017];

/** By stack: the servers without a route that a release has replaced. */
const releasedServers = memoizedByState((view) => {
  const isBackend = (service: Service) => {
    const ports = [...view.tasksOfService(service.ID)].flatMap(
      (task) => task.Status?.Listening?.Ports ?? expectedPortsOf(task),
    );
    return ports.length > 0 && !ports.some((port) => databasePorts.includes(port)) && !isRouted(view, service);
  };
  return Map.groupBy(
    [...view.list('Service')].filter((one) => stackOf(one) && hasNewTaskSpec(one) && isBackend(one)),
    stackOf,
  );
});

/** Those that `client` may use. One that declares dependencies is taken to declare all. */
function releasedBackendsOf(view: View, client: Service): Service[] {
  const used = new Set([client.Spec!.Name]);
  for (const name of used)
    for (const { service } of dependenciesOf(view.byName('Service', name)?.Spec?.Labels ?? {})) used.add(service);
  return (releasedServers(view).get(stackOf(client)) ?? []).filter(
    (one) => one.ID !== client.ID && (used.size === 1 || used.has(one.Spec!.Name)),
  );
}

export const backendsAmong = ({ view, release }: ReleasePlan, client: Service): Service[] =>
  releasedBackendsOf(view, client).filter(({ OpenRelease }) => OpenRelease!.ID === release.ID);

/** The routed services whose requests count against the release, because it has made the latest change to them or behind them. */
export function requestsJudgedBy({ view, members, release }: ReleasePlan): { routed: Service; suspects: Service[] }[] {
  const all = release.Stack && members[0] ? stackServicesOf(view, members[0]) : members;
  // Canaries have their own verdict, and the update itself watches a stated monitoring period.
  const isJudged = ({ Spec }: Service) =>
    Spec!.UpdateConfig?.FailureAction !== 'continue' && !(Spec!.UpdateConfig?.Monitor && release.WatchedUntil);
  return all.flatMap((routed) => {
    if (!isRouted(view, routed) || openCanariesOf(routed)) return [];
    const changed = [...(hasNewTaskSpec(routed) ? [routed] : []), ...releasedBackendsOf(view, routed)];
    const [latest] = changed.toSorted((a, b) => b.SpecVersion - a.SpecVersion);
    const suspects = changed.filter((one) => one.OpenRelease!.ID === release.ID && isJudged(one));
    // A server behind it is away for a moment during its update.
    const isSteady = release.WatchedUntil || (changed.length === 1 && changed[0] === routed);
    return latest?.OpenRelease?.ID === release.ID && suspects.length > 0 && isSteady ? { routed, suspects } : [];
  });
}

/** The frontend with its new Release.BackendIDs, if they change. A probe that already fails says nothing about a release, unless that is to fix a failed one. */
export function withProbedBackends(view: View, frontend: Service): Service | undefined {
  const { Release } = frontend;
  if (!Release) return undefined;
  const isProbing = isRouted(view, frontend) && !showsMaintenancePage(frontend);
  const BackendIDs = (isProbing ? releasedBackendsOf(view, frontend) : [])
    .filter(({ OpenRelease }) => isOneOf(view.get('Release', OpenRelease!.ID)?.Phase, ['rolling', 'comparing']))
    .filter(({ Spec }) => listenLabels.mode.read(Spec!.Labels) !== 'off')
    .filter(
      (one) =>
        Release.BackendIDs.includes(one.ID) || one.OpenRelease!.MayHaveMigrated || !failedProbeOf(view, frontend),
    )
    .map(({ ID }) => ID);
  return BackendIDs.join() === Release.BackendIDs.join()
    ? undefined
    : { ...frontend, Release: { ...Release, BackendIDs } };
}
