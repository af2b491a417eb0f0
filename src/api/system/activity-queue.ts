import { eventOfActivity } from '../../manager/event-store/cluster-events.js';
import type { Clock } from '../../model/async/clock.js';
import { pause } from '../../model/async/pause.js';
import type { ClusterEvent } from '../../model/events/cluster-event.js';
import type { Activity, Actor, TransactionInit } from '../../model/types.js';
import type { ManagerBackend } from '../backend.js';

const retry_ms = 1_000;
const waiting_max = 1_000;

/** Replicates activities in the background, so that a shell also opens without quorum, or on a full disk. */
export class ActivityQueue {
  /** The time of the last activity that found no room; 0 if none. */
  droppedUntil_ms = 0;
  readonly #waiting = new Map<string, { event: ClusterEvent; transaction: TransactionInit }>();
  #isSending = false;

  constructor(
    private readonly manager: ManagerBackend,
    private readonly clock: Clock,
    private readonly stopped: AbortSignal,
  ) {}

  add(Activity: Activity, Actor: Actor): ClusterEvent {
    const now_ms = this.clock.now();
    const event = eventOfActivity(Activity, Actor, now_ms);
    const transaction = { Origin: 'api', Time: new Date(now_ms).toISOString(), Actor, Activity };
    if (this.#waiting.size < waiting_max) this.#waiting.set(Activity.ID, { event, transaction });
    else this.droppedUntil_ms = now_ms;
    if (!this.#isSending) void this.#send();
    return event;
  }

  /** Those that are not replicated yet. */
  list(): ClusterEvent[] {
    return [...this.#waiting.values()].map(({ event }) => event);
  }

  /** Call it with each committed event. Returns whether that was waiting here. */
  confirm({ activityID = '' }: ClusterEvent): boolean {
    return this.#waiting.delete(activityID);
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    for (const [id, { transaction }] of this.#waiting) {
      while (!this.stopped.aborted && this.#waiting.has(id)) {
        if (await this.#tryPropose(transaction)) this.#waiting.delete(id);
        else await pause(this.clock, retry_ms, this.stopped);
      }
    }
    this.#isSending = false;
  }

  #tryPropose(transaction: TransactionInit): Promise<boolean> {
    return this.manager.propose(transaction).then(
      () => true,
      () => false,
    );
  }
}
