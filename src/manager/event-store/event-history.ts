import {
  type ClusterEvent,
  categoryOfEvent,
  type EventCategory,
  eventCategories,
  isClusterEvent,
} from '../../model/events/cluster-event.js';
import { tryParseJSON } from '../../model/text.js';
import type { Activity } from '../../model/types.js';
import type { Commit, Journal } from '../../store/view.js';
import { BoundedEvents, type IndexedEvent } from './bounded-events.js';
import { eventOfActivity, eventsOfCommit } from './cluster-events.js';

/** About a millisecond of encoding. */
const eventsPerBlock = 200;

/** `index`: undefined for events that come from a snapshot. */
type Listener = (events: readonly ClusterEvent[], index: number | undefined) => void;

/** The first block of a snapshot. Each of the others is a list of `IndexedEvent`; all are JSON. */
interface Header {
  count: number;
  isGapOpen: boolean;
  missingUntil_ms: number[];
}

const newLists = () => ({ change: new BoundedEvents(), activity: new BoundedEvents(), automatic: new BoundedEvents() });

/**
 * The cluster's past events. They are derived from the entries of the Raft log and saved in its snapshots, so they are as durable, replicated and
 * encrypted as the state, without a write of their own.
 */
export class EventHistory implements Journal {
  readonly #listeners = new Set<Listener>();
  #lists = newLists();
  #index = 0;
  /** A snapshot lacked events. It has no time, so the next commit tells when the gap ends. */
  #isGapOpen = false;

  constructor(private readonly now: () => number) {}

  record(commit: Commit, activity: Activity | null): void {
    this.#index = commit.index;
    // An activity may have waited, and so be older than the gap.
    if (this.#isGapOpen && !activity) {
      for (const list of Object.values(this.#lists)) list.markMissing(this.#timeOf(commit));
      this.#isGapOpen = false;
    }
    const events = eventsOfCommit(commit, this.now());
    if (activity && !this.#lists.activity.hasActivity(activity.ID))
      events.push(eventOfActivity(activity, commit.actor, this.#timeOf(commit)));
    if (events.length === 0) return;
    for (const [position, event] of events.entries()) this.#add([commit.index, position, event]);
    for (const call of this.#listeners) call(events, commit.index);
  }

  /** In the order of the Raft log. */
  list(): ClusterEvent[] {
    return this.#sorted().map((one) => one[2]);
  }

  /** The time up to which events may be missing; 0 if the history is complete. */
  missingUntil_ms(category: EventCategory): number {
    return this.#isGapOpen ? this.now() : this.#lists[category].missingUntil_ms;
  }

  subscribe(call: Listener): () => void {
    this.#listeners.add(call);
    return () => this.#listeners.delete(call);
  }

  save(): Iterable<Uint8Array> {
    const events = this.#all();
    const missingUntil_ms = eventCategories.map((category) => this.#lists[category].missingUntil_ms);
    return encodeBlocks({ count: events.length, isGapOpen: this.#isGapOpen, missingUntil_ms }, events);
  }

  restore(blocks: readonly Uint8Array[], commit: Commit): void {
    const known = this.#index;
    this.#index = commit.index;
    this.#isGapOpen = true;
    if (blocks.length > 0) this.#load(blocks);
    if (this.#listeners.size === 0) return;
    // Without events, a snapshot shows what differs now, not what happened: subscribers get that, the history does not.
    const missed =
      blocks.length === 0
        ? eventsOfCommit(commit, this.now())
        : this.#sorted().flatMap(([index, , event]) => (index > known ? event : []));
    for (const call of this.#listeners) call(missed, undefined);
  }

  /** What cannot be read becomes a gap: no manager stops for its events. */
  #load(blocks: readonly Uint8Array[]): void {
    const [first, ...rest] = blocks.map((block) => tryParseJSON(Buffer.from(block).toString()));
    const { count, isGapOpen, missingUntil_ms } = (first ?? {}) as Partial<Header>;
    const events = rest.flat().filter((one): one is IndexedEvent => Array.isArray(one) && isClusterEvent(one[2]));
    this.#lists = newLists();
    for (const event of events) this.#add(event);
    for (const [at, category] of eventCategories.entries())
      this.#lists[category].markMissing(Number(missingUntil_ms?.[at]) || 0);
    this.#isGapOpen = isGapOpen !== false || count !== events.length;
  }

  #add(indexed: IndexedEvent): void {
    this.#lists[categoryOfEvent(indexed[2])].add(indexed);
  }

  #all(): IndexedEvent[] {
    return Object.values(this.#lists).flatMap((list) => list.list());
  }

  #sorted(): IndexedEvent[] {
    return this.#all().sort((a, b) => a[0] - b[0] || a[1] - b[1]);
  }

  #timeOf({ time }: Commit): number {
    return Date.parse(time) || this.now();
  }
}

function* encodeBlocks(header: Header, events: readonly IndexedEvent[]): Iterable<Uint8Array> {
  yield Buffer.from(JSON.stringify(header));
  for (let at = 0; at < events.length; at += eventsPerBlock)
    yield Buffer.from(JSON.stringify(events.slice(at, at + eventsPerBlock)));
}
