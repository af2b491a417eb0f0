import type { EventStore } from '../../manager/event-store/event-store.js';
import type { Clock } from '../../model/async/clock.js';
import { type ClusterEvent, type EventCategory, eventKey, hasDockerType } from '../../model/events/cluster-event.js';
import type { Activity, Actor } from '../../model/types.js';
import type { ManagerBackend } from '../backend.js';
import { ActivityQueue } from './activity-queue.js';

/** Reads and publishes the cluster's events while this node is a manager. */
export class EventLog {
  private readonly listeners = new Set<(event: ClusterEvent) => void>();
  private manager: ManagerBackend | undefined;
  private external: EventStore | undefined;
  private activities: ActivityQueue | undefined;
  private attachment = new AbortController();
  private unsubscribe: (() => void) | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly openExternal?: () => EventStore | undefined,
  ) {}

  /** Subscribes to this node's manager after it started, or unsubscribes after it stopped. */
  attachTo(manager: ManagerBackend | undefined): void {
    if (manager === this.manager) return;
    this.unsubscribe?.();
    this.attachment.abort();
    this.external?.close().catch(() => {}); // only ever looked at: what cannot be closed is let go
    this.manager = manager;
    this.attachment = new AbortController();
    this.external = manager && this.openExternal?.();
    this.activities = manager && new ActivityQueue(manager, this.clock, this.detached);
    this.unsubscribe = manager?.events?.subscribe((events, index) => {
      if (index !== undefined) this.external?.append(index, events.filter(hasDockerType));
      for (const event of events) if (!this.activities?.confirm(event)) this.publish(event);
    });
  }

  /** Aborted when the present manager stops. */
  get detached(): AbortSignal {
    return this.attachment.signal;
  }

  /** See `recordActivity`. */
  record(activity: Activity, actor: Actor): void {
    if (this.activities) this.publish(this.activities.add(activity, actor));
  }

  /** What is remembered from `since` to `until` (nanoseconds since 1970), oldest first. */
  async read(since: number, until: number): Promise<readonly ClusterEvent[]> {
    const external = (await this.external?.read(since, until)) ?? [];
    const all = [...(this.manager?.events?.list() ?? []), ...(this.activities?.list() ?? [])];
    const own = all.filter(({ timeNano }) => timeNano >= since && timeNano <= until);
    if (external.length === 0) return own;
    const known = new Set(own.map(eventKey));
    const others = external.filter((event) => !known.has(eventKey(event)));
    return others.length === 0 ? own : [...others, ...own].sort((a, b) => a.timeNano - b.timeNano);
  }

  /** The time up to which events may be missing; 0 if none is. */
  missingUntil_ms(category: EventCategory): number {
    const dropped_ms = category === 'activity' ? this.activities?.droppedUntil_ms : 0;
    return Math.max(this.manager?.events?.missingUntil_ms(category) ?? 0, dropped_ms ?? 0);
  }

  /** Calls back with every event from now on; the result stops it. */
  subscribe(call: (event: ClusterEvent) => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }

  /** Calls back with the events from `since` to `until`, then with each new one until `signal` is aborted. None is missed or repeated in between. */
  async follow(
    { since, until = Number.MAX_VALUE }: { since: number | undefined; until: number | undefined },
    signal: AbortSignal,
    onPast: (events: readonly ClusterEvent[]) => void,
    onNew: (event: ClusterEvent) => void,
  ): Promise<void> {
    if (signal.aborted) return;
    let buffered: ClusterEvent[] | undefined = [];
    let sent: ReadonlySet<string> = new Set(); // Redis may be ahead of this manager
    const sendNew = (event: ClusterEvent) => sent.has(eventKey(event)) || onNew(event);
    const stop = this.subscribe((event) => (buffered ? buffered.push(event) : sendNew(event)));
    signal.addEventListener('abort', stop);
    const past = since === undefined ? [] : await this.read(since, until);
    if (this.external || buffered.length > 0) sent = new Set(past.map(eventKey));
    onPast(past);
    for (const event of buffered) sendNew(event);
    buffered = undefined;
  }

  private publish(event: ClusterEvent): void {
    for (const call of this.listeners) call(event);
  }
}
