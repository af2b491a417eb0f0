import { isRouted } from '../../../manager/reconcile/routed-ports.js';
import { CurrentTasks } from '../../../manager/reconcile/updates/current-tasks.js';
import { failedProbeOf } from '../../../manager/reconcile/updates/frontend-probes.js';
import { stackServicesOf } from '../../../manager/reconcile/updates/stack-services.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { showsMaintenancePage } from '../../../model/service/downtime.js';
import { listenLabels } from '../../../model/service/listen-labels.js';
import { hasNewTaskSpec, isReleaseUndecided } from '../../../model/service/release.js';
import { slowStart_ms } from '../../../model/task/readiness.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { canReach } from './outages.js';

/** SQL Server, MySQL, PostgreSQL, RabbitMQ, Redis, Elasticsearch and MongoDB. Their clients fail for as long as they load or recover their data. */
const databasePorts = [1433, 3306, 5432, 5672, 6379, 9200, 27017];

/** The routed services whose responses show how a server without a route does, such as nginx in front of Django. */
export function frontendsOf({ view, service }: JudgedService): Service[] {
  if (!isBackend(view, service)) return [];
  return stackServicesOf(view, service).filter((one) => isFrontendOf(view, one, service));
}

/** The frontend with its new Release.BackendIDs, if they change. A probe that already fails says nothing about a release, unless that is to fix a failed one. */
export function withProbedBackends(view: View, frontend: Service, backends: readonly Service[]): Service | undefined {
  const { Release } = frontend;
  if (!Release) return undefined;
  const BackendIDs = backends
    .filter((one) => hasNewTaskSpec(one) && !one.Release!.Watch && listenLabels.mode.read(one.Spec!.Labels) !== 'off')
    .filter((one) => !showsMaintenancePage(frontend) && !isDatabase(view, one))
    .filter(
      (one) => Release.BackendIDs.includes(one.ID) || one.Release!.MayHaveMigrated || !failedProbeOf(view, frontend),
    )
    .map(({ ID }) => ID);
  return BackendIDs.join() === Release.BackendIDs.join()
    ? undefined
    : { ...frontend, Release: { ...Release, BackendIDs } };
}

/** Of a frontend and its backend, the later release is blamed first; within one deployment, the frontend's. */
export const isBlamedBefore = (view: View, frontend: Service, backend: Service): boolean =>
  hasFailedAndRuns(frontend) ||
  (isUnproven(frontend) && frontend.SpecVersion >= backend.SpecVersion) ||
  hasChangedSince(view, frontend, backend.SpecVersion);

/** Also by an update that nobody watches. A rollback to what ran then is no change. */
function hasChangedSince(view: View, service: Service, specVersion: number): boolean {
  if (service.SpecVersion <= specVersion) return false;
  const current = new CurrentTasks(view);
  return ![...view.tasksOfService(service.ID)].some(
    (task) => task.SpecVersion <= specVersion && current.has(service, task),
  );
}

/** Whether the failed requests of the frontend are to be blamed on a later release than the service's, of a server behind it. */
export const hasSuspectBackend = ({ view, service }: JudgedService, frontend = service): boolean =>
  stackServicesOf(view, service).some(
    (one) =>
      one.SpecVersion > service.SpecVersion &&
      (isUnproven(one) || hasFailedAndRuns(one)) &&
      isBackend(view, one) &&
      isFrontendOf(view, frontend, one),
  );

const isUnproven = (service: Service) => isReleaseUndecided(service) && hasNewTaskSpec(service);

const hasFailedAndRuns = ({ Release, UpdateStatus }: Service) =>
  Release?.State === 'failed' || UpdateStatus?.State === 'rollback_started';

/** Whether failed requests may only mean that a server is loading its data. Not every database has a known port. */
export const mayBeLoadingData = ({ view, service, now_ms }: JudgedService, watchedSince_ms: number): boolean =>
  Boolean(service.Release!.Data) && (isDatabase(view, service) || now_ms - watchedSince_ms < slowStart_ms);

const isDatabase = (view: View, { ID }: Service) =>
  [...view.tasksOfService(ID)].some(({ Status }) =>
    Status?.Listening?.Ports.some((port) => databasePorts.includes(port)),
  );

const isBackend = (view: View, service: Service) =>
  !isRouted(view, service) &&
  [...view.tasksOfService(service.ID)].some(({ Status }) => Status?.Listening?.Ports.length);

const isFrontendOf = (view: View, frontend: Service, backend: Service) =>
  isRouted(view, frontend) && mayUse(view, frontend, backend);

/** A frontend that declares dependencies is taken to declare all. */
function mayUse(view: View, frontend: Service, backend: Service): boolean {
  const used = new Set([frontend.Spec!.Name]);
  for (const name of used)
    for (const { service } of dependenciesOf(view.byName('Service', name)?.Spec?.Labels ?? {})) used.add(service);
  return used.size > 1 ? used.has(backend.Spec!.Name) : canReach(frontend, backend);
}
