import type { Controller, FeatureController } from '../../manager/controllers/controller.js';
import { transactionsOf } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import { downtimeStateOf } from '../../manager/status/downtime-state.js';
import { judgeService } from '../../manager/status/judge-service.js';
import { asBackgroundWrite } from '../../model/service/background-writes.js';
import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf, type ServiceDependency } from '../../model/service/depends-on.js';
import { isJob } from '../../model/service/service-mode.js';
import { stackOf } from '../../model/service/stack-label.js';
import { isTaskReady } from '../../model/task/readiness.js';
import { isDesiredUp } from '../../model/task/task-states.js';
import type { Node, Service, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { startedService } from './transitions.js';

export const createDowntimeController: FeatureController = () => downtimeController;

/** Advances `Service.Stop`, so that a stop or restart needs neither its client nor the same leader. reconcile/slots/suspension.ts plans the tasks. */
const downtimeController: Controller = {
  name: 'downtime',
  concerns({ kind, before, after }, view) {
    if (kind === 'Task') return Boolean(view.get('Service', ((after ?? before) as Task).ServiceID)?.Stop);
    if (kind === 'Node')
      return (before as Node | undefined)?.Status?.State !== (after as Node | undefined)?.Status?.State;
    return kind === 'Service' && [before, after].some((one) => (one as Service | undefined)?.Stop);
  },
  plan(view, now) {
    const Time = new Date(now).toISOString();
    const stacks = Map.groupBy(
      [...view.list('Service')].filter(({ Stop }) => Stop),
      stackOf,
    );
    const Operations = [...stacks.values()]
      .flatMap((services) => advanceStack(view, services, now))
      .map((service) => updateIfUnchanged('Service', asBackgroundWrite(service, Time)));
    return { transactions: transactionsOf('reconcile', now, Operations) };
  },
};

/** Returns the services that change. */
function advanceStack(view: View, services: readonly Service[], now: number): Service[] {
  const stopping = services.filter((service) => downtimeStateOf(view, service) === 'stopping');
  if (stopping.length > 0)
    return nextToStop(stopping).map((service) => ({ ...service, Stop: { ...service.Stop!, Phase: 'stopped' } }));
  return services.flatMap((service) => {
    if (service.Stop!.Restarts) return startedService(service, new Date(now).toISOString());
    return service.Stop!.Phase === 'starting' && hasStarted(view, service, now) ? { ...service, Stop: undefined } : [];
  });
}

/** The services that no other needs any more; all, if only a cycle of dependencies is left. */
function nextToStop(stopping: readonly Service[]): Service[] {
  const needed = new Set(
    stopping.flatMap(({ Spec }) => [
      ...dependenciesOf(Spec!.Labels).map(({ service }) => service),
      namespaceService(Spec!.Labels),
    ]),
  );
  const waiting = stopping.filter(({ Stop }) => Stop!.Phase === 'requested');
  const free = waiting.filter(({ Spec }) => !needed.has(Spec!.Name));
  return free.length === 0 && waiting.length === stopping.length ? waiting : free;
}

/** Whether a task is ready, or none is to be expected. */
function hasStarted(view: View, service: Service, now_ms: number): boolean {
  const live = [...view.tasksOfService(service.ID)].filter(isDesiredUp);
  if (live.length > 0) return live.some(isTaskReady);
  // A job that has run passes the startup order on: its dependents wait for what it depends on.
  const isStarting = ({ service: name }: ServiceDependency) => view.byName('Service', name)?.Stop;
  if (isJob(service.Spec!.Mode) && dependenciesOf(service.Spec!.Labels).some(isStarting)) return false;
  const { health, finalFailure } = judgeService({ view, service, now_ms });
  return health.IsUp || finalFailure !== undefined;
}
