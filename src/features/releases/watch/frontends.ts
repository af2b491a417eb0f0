import { isRouted } from '../../../manager/reconcile/routed-ports.js';
import { CurrentTasks } from '../../../manager/reconcile/updates/current-tasks.js';
import type { JudgedService } from '../../../manager/status/judgement.js';
import { dependenciesOf } from '../../../model/service/depends-on.js';
import { hasNewTaskSpec, isReleaseUndecided } from '../../../model/service/release.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { canReach } from './outages.js';

/**
 * The routed services whose requests show how a server without a route does, such as nginx in front of Django. None for a server with data: a database
 * fails requests for as long as it recovers.
 */
export function frontendsOf({ view, service }: JudgedService): Service[] {
  if (service.Release!.Data || !isBackend(view, service)) return [];
  return [...view.list('Service')].filter((one) => isFrontendOf(view, one, service));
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

/** Whether the failed requests of a routed service are to be blamed on the release of a server behind it. */
export const hasSuspectBackend = ({ view, service }: JudgedService): boolean =>
  [...view.list('Service')].some(
    (one) =>
      one.SpecVersion > service.SpecVersion &&
      (isUnproven(one) || hasFailedAndRuns(one)) &&
      isBackend(view, one) &&
      isFrontendOf(view, service, one),
  );

const isUnproven = (service: Service) => isReleaseUndecided(service) && hasNewTaskSpec(service);

const hasFailedAndRuns = ({ Release, UpdateStatus }: Service) =>
  Release?.State === 'failed' || UpdateStatus?.State === 'rollback_started';

const isBackend = (view: View, service: Service) =>
  !isRouted(view, service) &&
  [...view.tasksOfService(service.ID)].some(({ Status }) => Status?.Listening?.Ports.length);

const isFrontendOf = (view: View, frontend: Service, backend: Service) =>
  stackOf(frontend) === stackOf(backend) && isRouted(view, frontend) && mayUse(view, frontend, backend);

/** A frontend that declares dependencies is taken to declare all. */
function mayUse(view: View, frontend: Service, backend: Service): boolean {
  const used = new Set([frontend.Spec!.Name]);
  for (const name of used)
    for (const { service } of dependenciesOf(view.byName('Service', name)?.Spec?.Labels ?? {})) used.add(service);
  return used.size > 1 ? used.has(backend.Spec!.Name) : canReach(frontend, backend);
}
