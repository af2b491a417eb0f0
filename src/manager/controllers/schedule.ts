import type { Commit, View } from '../../store/view.js';
import { earliestOf } from '../reconcile/plan/plan.js';
import type { Controller } from './controller.js';

/** In a row, so that the other controllers cannot starve. */
const urgentPlans_max = 10;

interface Entry {
  readonly controller: Controller;
  isDue: boolean;
  wakeAt: number | undefined;
}

/** Tracks which controllers are due: because of a change that concerns them, or because of the time they asked for. */
export class ControllerSchedule {
  /** The controller with the oldest plan first. */
  readonly #entries: Entry[];
  #urgentPlans = 0;

  /** `areDue`: whether they are due at once, or only after a change. */
  constructor(controllers: readonly Controller[], areDue: boolean) {
    this.#entries = controllers.map((controller) => ({ controller, isDue: areDue, wakeAt: undefined }));
  }

  /** Whether the commit made a controller due. */
  recordCommit({ changes }: Pick<Commit, 'changes'>, view: View): boolean {
    let isAnyDue = false;
    for (const entry of this.#entries) {
      for (const change of changes) if (entry.controller.concerns(change, view)) entry.isDue = true;
      isAnyDue ||= entry.isDue;
    }
    return isAnyDue;
  }

  /** Makes all controllers due, after a change that is not a commit. */
  addAll(): void {
    for (const entry of this.#entries) entry.isDue = true;
  }

  /** An urgent controller that is due, or else the one that has waited longest. */
  next(now: number): Controller | undefined {
    const due = this.#entries.filter(({ isDue, wakeAt }) => isDue || (wakeAt !== undefined && wakeAt <= now));
    const urgent = this.#urgentPlans < urgentPlans_max ? due.find(({ controller }) => controller.isUrgent) : undefined;
    return (urgent ?? due[0])?.controller;
  }

  /** The controller has made a plan; it is due again at `wakeAt`, or once something that concerns it changes. */
  recordPlan(controller: Controller, wakeAt: number | undefined): void {
    this.#urgentPlans = controller.isUrgent ? this.#urgentPlans + 1 : 0;
    const at = this.#entries.findIndex((entry) => entry.controller === controller);
    if (at >= 0) this.#entries.splice(at, 1);
    this.#entries.push({ controller, isDue: false, wakeAt });
  }

  /** When the next controller is due even if nothing changes. */
  nextWakeAt({ withPeriodic }: { withPeriodic: boolean }): number | undefined {
    const entries = this.#entries.filter(({ controller }) => withPeriodic || controller.isPeriodic !== true);
    return earliestOf(entries.flatMap(({ wakeAt }) => wakeAt ?? []));
  }
}
