import { ownDiskProblem } from '../../../manager/status/cluster-problems.js';
import { complete } from '../../../model/encoding/codec.js';
import type { Runtime } from '../../../model/runtime.js';
import type { Delivery, Receiver } from '../../../model/types.js';
import type { AskWeb } from '../../../model/web-request.js';
import type { View } from '../../../store/view.js';
import { isMuted } from '../muted.js';
import { isHeartbeat } from './attempts.js';
import { Courier, type DeliveryRound } from './courier.js';
import { namingManager } from './manager-reports.js';
import { type Outlook, Sightings, settle_ms } from './sightings.js';

export interface FullDiskAlertOptions extends Pick<Runtime, 'clock' | 'random'> {
  askWeb: AskWeb;
  nodeID(): string;
  /** Undefined while the node is a worker. */
  manager(): { view: View; diskProblem?: string | undefined } | undefined;
}

/** Notifies receivers that this manager cannot write. The leader stores each message before it sends it, so these deliveries are kept in memory. */
export class FullDiskAlert {
  readonly #sightings = new Sightings();
  /** By the receiver's ID. */
  readonly #deliveries = new Map<string, { courier: Courier; delivery: Delivery }>();

  constructor(private readonly options: FullDiskAlertOptions) {}

  start(): void {
    this.options.clock.after(settle_ms, () => {
      this.start();
      this.#check();
    });
  }

  #check(): void {
    const { clock, random, nodeID } = this.options;
    const manager = this.options.manager();
    const problem = manager && ownDiskProblem(manager);
    if (manager === undefined || (problem === undefined && this.#deliveries.size === 0)) return;
    const [{ view }, now_ms, all] = [manager, clock.now(), this.#sightings];
    all.record(problem ? [namingManager(view, nodeID(), problem)] : [], now_ms, settle_ms);
    const outlook: Outlook = { all, errors: all, shares: new Sightings(), isMuted: (one) => isMuted(view, one) };
    for (const id of this.#deliveries.keys()) if (!view.get('Receiver', id)) this.#deliveries.delete(id);
    for (const receiver of view.list('Receiver'))
      if (!isHeartbeat(receiver)) this.#deliver(receiver, { view, now_ms, random, outlook });
  }

  #deliver(stored: Receiver, round: DeliveryRound): void {
    const receiver = { ...stored, Spec: { ...stored.Spec!, IncludesDeployments: false, IncludesImageUpdates: false } };
    const kept = this.#deliveries.getOrInsertComputed(stored.ID, () => ({
      courier: new Courier(this.options.askWeb),
      delivery: complete('Delivery', {}),
    }));
    const { changed } = kept.courier.plan(receiver, kept.delivery, round);
    if (changed === undefined) return;
    // With the leader's problems, or the end of this one would read as an all-clear.
    const problems = [...changed.Problems, ...(round.view.get('Delivery', stored.ID)?.Problems ?? [])];
    const Open = problems.filter(({ Problem }) => !Problem?.Until).length;
    kept.delivery = { ...changed, Pending: changed.Pending && { ...changed.Pending, Open } };
    kept.courier.plan(receiver, kept.delivery, { ...round, outlook: undefined }); // starts the request
  }
}
