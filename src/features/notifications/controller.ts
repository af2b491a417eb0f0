import type {
  Controller,
  ControllerInputs,
  ControllerPlan,
  OperatorNote,
} from '../../manager/controllers/controller.js';
import { earliestOf } from '../../manager/reconcile/plan/plan.js';
import type { Random } from '../../model/random.js';
import type { OperationInit } from '../../model/types.js';
import type { AskWeb } from '../../model/web-request.js';
import type { Change, View } from '../../store/view.js';
import { isHeartbeat } from './delivery/attempts.js';
import { Courier } from './delivery/courier.js';
import { AbandonedReports } from './delivery/manager-reports.js';
import { ProblemWatch } from './delivery/problem-watch.js';

export function createNotificationController({ askWeb, raftStatus }: ControllerInputs): Controller | undefined {
  return askWeb && new NotificationController(askWeb, raftStatus);
}

/** Tells receivers of the cluster's problems, and sends heartbeats. Without receivers it neither watches nor asks to be woken. */
class NotificationController implements Controller {
  readonly name = 'notifications';
  readonly isPeriodic = true;
  /** By the receiver's ID. */
  readonly #couriers = new Map<string, Courier>();
  readonly #abandonedReports = new AbandonedReports();
  #watch: ProblemWatch | undefined;

  constructor(
    private readonly askWeb: AskWeb,
    private readonly raftStatus: ControllerInputs['raftStatus'],
  ) {}

  concerns(change: Change): boolean {
    this.#watch?.record(change);
    return ['Receiver', 'Delivery', 'ManagerReport'].includes(change.kind);
  }

  plan(view: View, now_ms: number, random: Random): ControllerPlan {
    const receivers = [...view.list('Receiver')];
    this.#watch = receivers.every(isHeartbeat) ? undefined : (this.#watch ?? new ProblemWatch());
    const outlook = this.#watch?.look(view, this.raftStatus(), now_ms);
    const wakeTimes = this.#watch ? [this.#watch.next_ms] : [];
    const Operations = this.#removals(view, now_ms);
    const notes: OperatorNote[] = [];
    for (const receiver of receivers) {
      const { ID, Spec } = receiver;
      const stored = view.get('Delivery', ID);
      if (stored === undefined) {
        Operations.push({ Action: 'create', Delivery: { ID } });
        continue;
      }
      const courier = this.#couriers.getOrInsertComputed(ID, () => new Courier(this.askWeb));
      const { changed, wakeAt } = courier.plan(receiver, stored, { view, now_ms, random, outlook });
      const ExpectedVersion = stored.Version?.Index ?? 0;
      if (changed !== undefined) Operations.push({ Action: 'update', ID, ExpectedVersion, Delivery: changed });
      if (wakeAt !== undefined) wakeTimes.push(wakeAt);
      if (stored.Err !== '') notes.push({ level: 'warn', message: `the receiver ${Spec?.Name} fails: ${stored.Err}` });
    }
    const Time = new Date(now_ms).toISOString();
    return {
      // With a thousand problems, all deliveries together would be an entry of megabytes.
      transactions: Operations.map((one) => ({ Origin: 'reconcile', Time, Operations: [one] })),
      wakeAt: earliestOf(wakeTimes),
      notes,
    };
  }

  #removals(view: View, now_ms: number): OperationInit[] {
    for (const id of this.#couriers.keys()) if (!view.get('Receiver', id)) this.#couriers.delete(id);
    const orphans = [...view.list('Delivery')].filter(({ ID }) => !view.get('Receiver', ID));
    return [
      ...orphans.map(({ ID }) => ({ Action: 'remove', Kind: 'Delivery', ID })),
      ...this.#abandonedReports.find(view, now_ms).map(({ ID }) => ({ Action: 'remove', Kind: 'ManagerReport', ID })),
    ];
  }
}
