import type { Random } from '../../../model/random.js';
import type { Change, View } from '../../../store/view.js';
import { allServiceIDs, reconcile } from '../../reconcile/reconcile.js';
import type { Controller, ControllerPlan } from '../controller.js';
import { ReconcileQueue } from './reconcile-queue.js';
import { ServiceSlices } from './service-slices.js';

/** Plans the tasks of all services with `reconcile`, each time only for the services that a change may affect. */
export class ServiceController implements Controller {
  readonly name = 'services';
  readonly #queue: ReconcileQueue;
  /** Undefined in a dry run, whose steps are those of the whole cluster. */
  readonly #slices: ServiceSlices | undefined;
  /** The services of the last plan. */
  #planned = new Set<string>();
  /** How many others it left in the queue. */
  #leftOver = 0;
  /** How many services are still to be planned one by one, after a plan for several was faulty. */
  #oneByOne = 0;
  /** The earliest time of a plan. A dry run does not begin a new term. */
  #leadsSince: number;

  /** `upToDate`: see ControllerInputs. */
  constructor(upToDate?: View) {
    this.#queue = upToDate === undefined ? new ReconcileQueue() : ReconcileQueue.upToDate(upToDate);
    this.#slices = upToDate === undefined ? new ServiceSlices() : undefined;
    this.#leadsSince = upToDate === undefined ? Number.POSITIVE_INFINITY : 0;
  }

  concerns(change: Change, view: View): boolean {
    return this.#queue.recordChange(change, view);
  }

  plan(view: View, now: number, random: Random): ControllerPlan {
    this.#leadsSince = Math.min(this.#leadsSince, now);
    const due = this.#oneByOne > 0 ? this.#queue.takeOne(now, view) : this.#queue.take(now);
    this.#oneByOne = due === undefined ? 0 : Math.max(0, this.#oneByOne - 1);
    if (due === undefined) return { transactions: [], wakeAt: this.#queue.nextWakeAt() };
    const ids = due === 'all' ? allServiceIDs(view) : due;
    const { slice: services, rest } = this.#slices?.take(ids, view) ?? { slice: ids, rest: [] };
    this.#queue.add(rest);
    this.#planned = services;
    this.#leftOver = rest.length;
    const plan = reconcile(view, now, random, services, this.#queue.nodesWithinCapacity, this.#leadsSince);
    this.#queue.recordPlan(due === 'all' ? due : services, plan);
    const continues = this.#oneByOne > 0 || plan.deferred.size + rest.length > 0;
    return { transactions: plan.transactions, wakeAt: continues ? now : this.#queue.nextWakeAt(), services };
  }

  planFailed(isFaulty: boolean): boolean {
    this.#queue.add(this.#planned);
    // One faulty service must not block the others.
    if (isFaulty && this.#planned.size > 1) this.#oneByOne = this.#planned.size + this.#leftOver;
    return this.#oneByOne > 0;
  }
}
