import { isFailure } from '../../../model/task/probe.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { heldClientsDueBy } from './held-clients.js';
import { stackServicesOf } from './stack-services.js';

const servingTasksOf = (view: View, { ID }: Service) =>
  [...view.tasksOfService(ID)].filter((task) => isDesiredUp(task) && isTaskReady(task));

/** Only if all tasks that serve fail their probe. */
export function failedProbeOf(view: View, service: Service) {
  const failures = servingTasksOf(view, service).map((task) => {
    const result = task.Status?.Listening?.Probe?.Results.find(({ Result }) => isFailure(Result));
    return result && { task, result };
  });
  return failures.includes(undefined) ? undefined : failures[0];
}

/** A server without a route is probed through the routed services in front of it. */
function probedFrontendsOf(view: View, backend: Service): Service[] {
  if (backend.OpenRelease?.Step !== 'applied' || backend.UpdateStatus?.State !== 'updating') return [];
  const serves = (service: Service) => servingTasksOf(view, service).length > 0;
  return stackServicesOf(view, backend).filter(
    (one) => one.Release?.BackendIDs.includes(backend.ID) && serves(one) && serves(backend),
  );
}

export const failedFrontendProbeOf = (view: View, backend: Service) =>
  probedFrontendsOf(view, backend)
    .map((one) => failedProbeOf(view, one))
    .find(Boolean);

/** An update does not complete while such a probe fails, or may still be held because of the gap between two tasks. */
export function awaitsFrontendProbes(reconciler: ServiceReconciler): boolean {
  const { service, slots, context } = reconciler;
  const mayBeHeld = () =>
    [...slots.values()].some(({ live }) => live.some((task) => heldClientsDueBy(reconciler, task)));
  return probedFrontendsOf(context.view, service).some((one) => failedProbeOf(context.view, one) || mayBeHeld());
}
