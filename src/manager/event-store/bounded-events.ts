import type { ClusterEvent } from '../../model/events/cluster-event.js';
import { storedEvents_max } from './event-store.js';

/** An event with its Raft index, and its position among the events of that index. */
export type IndexedEvent = readonly [index: number, position: number, event: ClusterEvent];

/** An event with more text counts as several, so that memory and snapshots are bounded too. */
const text_bytes = 512;

interface Source {
  key: string;
  weight: number;
}

/** The newest events of one category. A source that has more than half of them loses its own first, so it cannot push out those of others. */
export class BoundedEvents {
  /** Events up to this time may be missing; 0 if none is. */
  missingUntil_ms = 0;
  readonly #entries: { indexed: IndexedEvent; source: Source; weight: number }[] = [];
  readonly #sources = new Map<string, Source>();
  readonly #activityIDs = new Set<string>();
  #weight = 0;
  /** The last source that had more than half. */
  #largest: Source | undefined;

  add(indexed: IndexedEvent): void {
    const [key, weight] = [sourceKeyOf(indexed[2]), weightOf(indexed[2])];
    const source = this.#sources.getOrInsertComputed(key, () => ({ key, weight: 0 }));
    this.#entries.push({ indexed, source, weight });
    if (indexed[2].activityID) this.#activityIDs.add(indexed[2].activityID);
    this.#weight += weight;
    source.weight += weight;
    if (source.weight > storedEvents_max / 2) this.#largest = source;
    while (this.#weight > storedEvents_max) this.#evict();
  }

  /** The oldest first. */
  list(): IndexedEvent[] {
    return this.#entries.map(({ indexed }) => indexed);
  }

  hasActivity(id: string): boolean {
    return this.#activityIDs.has(id);
  }

  markMissing(until_ms: number): void {
    this.missingUntil_ms = Math.max(this.missingUntil_ms, until_ms);
  }

  #evict(): void {
    const largest = this.#largest;
    const isFlooding = largest !== undefined && largest.weight > storedEvents_max / 2;
    const at = isFlooding ? this.#entries.findIndex(({ source }) => source === largest) : 0;
    const { indexed, source, weight } = this.#entries.splice(at, 1)[0]!;
    this.#activityIDs.delete(indexed[2].activityID ?? '');
    this.#weight -= weight;
    source.weight -= weight;
    if (source.weight === 0) this.#sources.delete(source.key);
    this.markMissing(Math.round(indexed[2].timeNano / 1e6));
  }
}

/** The caller, or the object of an automatic event. A claimed user counts only at the socket, whose users are admins anyway. */
function sourceKeyOf({ Actor: { ID, Attributes } }: ClusterEvent): string {
  const { 'actor.kind': kind, 'actor.name': name, 'actor.user': user } = Attributes;
  return kind === undefined ? ID : `${kind}/${name}/${kind === 'socket' ? user : ''}`;
}

function weightOf({ Actor, stack = '', changed = [] }: ClusterEvent): number {
  const text = [Actor.ID, stack, ...changed, ...Object.values(Actor.Attributes)].join();
  return Math.ceil(Buffer.byteLength(text) / text_bytes);
}
