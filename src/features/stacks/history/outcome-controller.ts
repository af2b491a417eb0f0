import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { earliestOf } from '../../../manager/reconcile/plan/plan.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { servicesOfChangedHosts } from '../../../manager/status/failing-hosts.js';
import { hasFailedRelease } from '../../../model/service/release.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Deployment, Service, Task, TransactionInit } from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import { findLateFailures } from './late-failures.js';
import { isOutcomeOpen, judgeDeployment } from './outcomes.js';
import { isImageUpdate } from './summary.js';

/** Judging reads all tasks of a stack, and those of a large one change many times a second. */
const interval_ms = 500;

/** None in a dry run, where every task starts. */
export const createDeploymentOutcomeController: FeatureController = ({ upToDate }) =>
  upToDate ? undefined : new OutcomeController();

interface WatchedStack {
  judgedAt_ms: number;
  /** Undefined: not before something of it changes. */
  dueAt_ms: number | undefined;
}

/** Records the outcomes of deployments, whether a client waits for them or not. */
class OutcomeController implements Controller {
  readonly name = 'deployment outcomes';
  /** The stacks with an open outcome, by name. */
  #watched = new Map<string, WatchedStack>();
  #mayHaveLateFailures = true;

  concerns(change: Change, view: View): boolean {
    const { kind, before, after } = change;
    const object = before ?? after;
    if (kind === 'Deployment') {
      this.#watched.delete(stackOf(object as Deployment));
      return true;
    }
    if (kind === 'Node') {
      const services = servicesOfChangedHosts(change).flatMap((id) => view.get('Service', id) ?? []);
      for (const service of services) this.#watched.delete(stackOf(service));
      return services.length > 0;
    }
    if (kind === 'Service' && hasFailedRelease(after as Service) && !hasFailedRelease(before as Service)) {
      this.#mayHaveLateFailures = true;
      this.#watched.delete(stackOf(after as Service));
      return true;
    }
    if (this.#watched.size === 0 || (kind !== 'Task' && kind !== 'Service')) return false;
    const service = kind === 'Task' ? view.get('Service', (object as Task).ServiceID) : (object as Service);
    const watched = service && this.#watched.get(stackOf(service));
    if (watched === undefined) return false;
    // Failed updates are recorded at once: the next change of the service removes the evidence.
    const hasStopped =
      kind === 'Service' && /paused|rollback/.test((after as Service | undefined)?.UpdateStatus?.State ?? '');
    const dueAt_ms = watched.judgedAt_ms + (hasStopped ? 0 : interval_ms);
    if (watched.dueAt_ms !== undefined && watched.dueAt_ms <= dueAt_ms) return false;
    watched.dueAt_ms = dueAt_ms;
    return true;
  }

  plan(view: View, now: number): ControllerPlan {
    const [known, Time] = [this.#watched, new Date(now).toISOString()];
    const transactions: TransactionInit[] = [];
    const record = (entry: Deployment) =>
      transactions.push({ Origin: 'stacks', Time, Operations: [updateIfUnchanged('Deployment', entry)] });
    for (const entry of this.#mayHaveLateFailures ? findLateFailures(view, now) : []) record(entry);
    if (transactions.length > 0) return { transactions, wakeAt: now };
    this.#mayHaveLateFailures = false;
    this.#watched = new Map();
    for (const entry of openEntries(view, now)) {
      const stack = stackOf(entry);
      const watched = known.get(stack);
      if (watched !== undefined && (watched.dueAt_ms === undefined || watched.dueAt_ms > now)) {
        this.#watched.set(stack, watched);
        continue;
      }
      const { outcome: Outcome, changesAt_ms } = judgeDeployment(view, entry, now);
      const dueAt_ms = earliestOf([changesAt_ms ?? [], this.#watched.get(stack)?.dueAt_ms ?? []].flat());
      this.#watched.set(stack, { judgedAt_ms: now, dueAt_ms });
      if (Outcome !== entry.Outcome) record({ ...entry, Outcome });
    }
    return { transactions, wakeAt: earliestOf([...this.#watched.values()].flatMap(({ dueAt_ms }) => dueAt_ms ?? [])) };
  }

  planFailed(): boolean {
    this.#watched.clear();
    return false;
  }
}

function openEntries(view: View, now_ms: number): Deployment[] {
  const all = [...view.list('Deployment')].sort((a, b) => a.Number - b.Number);
  const latest = new Map(all.filter((one) => !isImageUpdate(one)).map((one) => [stackOf(one), one]));
  // An image that is tried again gets an entry of its own.
  const imagesOf = (one: Deployment) => one.Steps.map(({ Name, Image }) => `${Name} ${Image}`).join();
  const imageUpdates = new Map(all.filter(isImageUpdate).map((one) => [imagesOf(one), one]));
  return [...latest.values(), ...imageUpdates.values()].filter((one) => isOutcomeOpen(one, now_ms));
}
