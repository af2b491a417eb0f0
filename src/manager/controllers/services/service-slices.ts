import { priorityOf } from '../../../model/service/placement-labels.js';
import { isGlobal } from '../../../model/service/service-mode.js';
import type { View } from '../../../store/view.js';

/** In tasks that a plan reads: 20 to 50 ms. */
const sliceCost_max = 2_000;
const costOf = { service: 10, newTask: 2 };
/** Higher priorities go first, to get the free room. One slice in so many ignores them, or their changes could starve all others. An even number. */
const slicesPerUnprioritized = 16;

/** Divides the services that are due among plans, so that none blocks the event loop for long. A service is never divided. */
export class ServiceSlices {
  /** What earlier slices left over, the oldest first. */
  #backlog: string[] = [];
  /** Slices since the backlog was last empty. */
  #count = 0;

  /** The services of the next plan, and the rest, which the caller passes again. */
  take(due: ReadonlySet<string>, view: View): { slice: Set<string>; rest: readonly string[] } {
    const backlog = new Set(this.#backlog.filter((id) => due.has(id)));
    const fresh = [...due].filter((id) => !backlog.has(id));
    this.#count = backlog.size === 0 ? 1 : this.#count + 1;
    // In turns, so that neither starves the other.
    const isBacklogFirst = this.#count % 2 === 0;
    const queue = (isBacklogFirst ? [...backlog, ...fresh] : [...fresh, ...backlog]).map((id) => ({
      id,
      priority: priorityOf(view.get('Service', id)?.Spec),
    }));
    if (this.#count % slicesPerUnprioritized !== 0) queue.sort((a, b) => b.priority - a.priority);
    const taken = new Set<string>();
    let cost = 0;
    for (const { id } of queue) {
      if (cost >= sliceCost_max) break;
      cost += planningCost(id, view);
      taken.add(id);
    }
    const rest = [...backlog, ...fresh].filter((id) => !taken.has(id));
    // New changes keep their claim to the next turn.
    this.#backlog = isBacklogFirst ? rest.filter((id) => backlog.has(id)) : rest;
    return { slice: new Set([...due].filter((id) => taken.has(id))), rest };
  }
}

function planningCost(serviceID: string, view: View): number {
  const mode = view.get('Service', serviceID)?.Spec?.Mode;
  const wanted = isGlobal(mode) ? view.count('Node') : (mode?.Replicated?.Replicas ?? 0);
  const stored = [...view.tasksOfService(serviceID)].length;
  return costOf.service + stored + costOf.newTask * Math.max(0, wanted - stored);
}
