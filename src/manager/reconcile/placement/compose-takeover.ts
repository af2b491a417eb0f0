import { nodesSatisfying } from '../../../model/node/constraints.js';
import { reason } from '../../../model/reasons/reasons.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { ComposeTakeover, Reason } from '../../../model/types.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import { awaitedDependency } from './dependencies.js';

// During a takeover all tasks are placed at once and held as `ready`, so that their images and containers exist before anything of Compose stops.

export const isTakingOver = (takeover: ComposeTakeover | undefined): boolean =>
  takeover !== undefined && takeover.Phase !== 'done' && takeover.Phase !== 'failed';

/** The takeover in progress that has created the service. */
export function takeoverOf({ context, service }: ServiceReconciler): ComposeTakeover | undefined {
  const takeover = context.view.get('ComposeTakeover', stackOf(service));
  return isTakingOver(takeover) && takeover?.ServiceIDs.includes(service.ID) ? takeover : undefined;
}

/** Why the service's prepared tasks may not start yet. */
export function takeoverHold(reconciler: ServiceReconciler): Reason | undefined {
  const takeover = takeoverOf(reconciler);
  if (takeover?.Phase === 'starting') return awaitedDependency(reconciler)?.reasons[0];
  return takeover && reason('takeover-awaited', { project: takeover.Project });
}

/** The node of the container that the slot replaces. Even without data, its clients may know only that node's ports. */
export function nodeOfTakeover(reconciler: ServiceReconciler, slot: number): string | undefined {
  const takeover = takeoverOf(reconciler);
  const { Name, TaskTemplate } = reconciler.service.Spec!;
  if (!takeover?.Containers.some(({ ServiceName, Slot }) => ServiceName === Name && Slot === Math.max(1, slot)))
    return undefined;
  const node = reconciler.context.view.get('Node', takeover.NodeID);
  return node && nodesSatisfying([node], TaskTemplate)[0]?.ID;
}
