import { priorityOf } from '../../../model/service/placement-labels.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import type { View } from '../../../store/view.js';

/** In tasks that a plan reads: about 20 ms. */
const sliceCost_max = 3_000;
const costOf = { service: 10, newTask: 2 };

/** Divides the services that are due among plans, so that none blocks the event loop for long. A service is never divided. */
export class ServiceSlices {
  /** What earlier slices left over, the oldest first. */
  #backlog: string[] = [];
  /** New changes and the backlog come first in turns, so that neither starves the other. */
  #isBacklogFirst = false;

  /** The services of the next plan, and the rest, which the caller passes again. */
  take(due: ReadonlySet<string>, view: View): { slice: Set<string>; rest: readonly string[] } {
    const backlog = new Set(this.#backlog.filter((id) => due.has(id)));
    const fresh = [...due].filter((id) => !backlog.has(id));
    this.#isBacklogFirst = !this.#isBacklogFirst;
    const slice = new Set<string>();
    let cost = 0;
    let lowestPriority = Number.POSITIVE_INFINITY;
    for (const id of this.#isBacklogFirst ? [...backlog, ...fresh] : [...fresh, ...backlog]) {
      const priority = priorityOf(view.get('Service', id)?.Spec);
      if (cost < sliceCost_max) {
        cost += planningCost(id, view);
        lowestPriority = Math.min(lowestPriority, priority);
      } else if (priority <= lowestPriority) continue; // one with a higher priority must not lose its room to this slice
      slice.add(id);
    }
    const rest = [...backlog, ...fresh].filter((id) => !slice.has(id));
    // New changes keep their claim to the next turn.
    this.#backlog = this.#isBacklogFirst && backlog.size > 0 ? rest.filter((id) => backlog.has(id)) : rest;
    return { slice, rest };
  }
}

function planningCost(serviceID: string, view: View): number {
  const mode = view.get('Service', serviceID)?.Spec?.Mode;
  const wanted = isGlobal(mode) ? view.count('Node') : (mode?.Replicated?.Replicas ?? 0);
  const stored = [...view.tasksOfService(serviceID)].length;
  return costOf.service + stored + costOf.newTask * Math.max(0, wanted - stored);
}
