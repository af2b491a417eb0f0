import type { Controller, ControllerPlan, FeatureController } from '../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit, Task } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { expiry_ms } from './terms.js';

/** A dry run has no clients that would renew anything. */
export const createOneOffController: FeatureController = ({ monotonic_ms }) =>
  monotonic_ms && new OneOffController(monotonic_ms);

/** Removes one-off tasks that have lost their client or their service. */
class OneOffController implements Controller {
  readonly name = 'one-off tasks';
  /** By task ID: when this leader saw its version first. A new leader counts from its own start, since nobody could renew without one. */
  #renewedAt_ms: Map<string, number> | undefined;

  constructor(private readonly monotonic_ms: () => number) {}

  concerns({ kind, id, before, after }: Change): boolean {
    if (kind === 'Service') return after === undefined && Boolean(this.#renewedAt_ms?.size);
    if (kind !== 'Task' || !(after as Task | undefined)?.OneOff) return false;
    if (before?.Version?.Index === after?.Version?.Index) return false;
    this.#renewedAt_ms?.set(id, this.monotonic_ms());
    return true;
  }

  plan(view: View, now: number): ControllerPlan {
    const at_ms = this.monotonic_ms();
    this.#renewedAt_ms ??= new Map([...view.list('Task')].filter(({ OneOff }) => OneOff).map(({ ID }) => [ID, at_ms]));
    const Operations: OperationInit[] = [];
    let wakeAt: number | undefined;
    for (const [id, renewedAt_ms] of this.#renewedAt_ms) {
      const task = view.get('Task', id);
      const left_ms = Math.ceil(renewedAt_ms + expiry_ms - at_ms);
      if (task === undefined || task.DesiredState === 'remove') this.#renewedAt_ms.delete(id);
      else if (left_ms <= 0 || !view.get('Service', task.OneOff!.ServiceID))
        Operations.push(updateIfUnchanged('Task', { ...task, DesiredState: 'remove' }));
      else wakeAt = Math.min(wakeAt ?? Number.POSITIVE_INFINITY, now + left_ms);
    }
    const Time = new Date(now).toISOString();
    return { transactions: Operations.length > 0 ? [{ Origin: 'reconcile', Time, Operations }] : [], wakeAt };
  }
}
