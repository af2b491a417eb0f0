import type { Holder, SpareNodes } from '../../manager/images/image-offers.js';
import { readyNodes } from '../../manager/images/spare-nodes.js';
import { exponentialDelay } from '../../model/async/backoff.js';
import type { View } from '../../store/view.js';

/** Each asks up to 64 nodes at a time. */
const running_max = 4;
const delay_ms_first = 10_000;
const delay_ms_max = 300_000;
/** For a digest that no node has: it is most likely of a registry's image that no task has pulled. */
const unknownDelay_ms_max = 24 * 3_600_000;

export interface FoundHolders {
  /** Originals first. */
  holders: Holder[];
  /** The IDs of the nodes that lack the image. One that was down or silent may have it. */
  lacking: ReadonlySet<string>;
}

const nothing: FoundHolders = { holders: [], lacking: new Set() };

interface ImageSearch {
  found: FoundHolders;
  count: number;
  isRunning: boolean;
  next_ms: number;
}

/** Asks the nodes which of them have an image that lacks spares, at growing intervals. A new leader begins again. */
export class HolderSearches {
  readonly #nodes: SpareNodes;
  readonly #searches = new Map<string, ImageSearch>();
  #running = 0;

  constructor(nodes: SpareNodes) {
    this.#nodes = nodes;
  }

  get areRunning(): boolean {
    return this.#running > 0;
  }

  /** When the next search is due, unless some are running. */
  get next_ms(): number {
    return this.#searches.values().reduce((first, { next_ms }) => Math.min(first, next_ms), Number.POSITIVE_INFINITY);
  }

  /**
   * The latest result, which leaves out a registry's image. Starts a search if one is due. `isOnlyOnNodes`: it is known that no registry
   * provides the image.
   */
  find(view: View, reference: string, isOnlyOnNodes: boolean, now_ms: number): FoundHolders {
    const search = this.#searches.getOrInsert(reference, { found: nothing, count: 0, isRunning: false, next_ms: 0 });
    if (search.isRunning || now_ms < search.next_ms || this.#running >= running_max) return search.found;
    const after = (max_ms: number) => now_ms + exponentialDelay(search.count, delay_ms_first, max_ms);
    search.count++;
    search.isRunning = true;
    search.next_ms = after(delay_ms_max);
    this.#running++;
    const asked = new Set(readyNodes(view).map(({ ID }) => ID));
    void this.#nodes.search(reference).then(({ holders, silent }) => {
      // A spare would give a foreign image the name that it was asked for by, and so hand it to a team that has only guessed its ID.
      const named = holders.filter(({ offer }) => !offer.IsForeign);
      const isBuilt = isOnlyOnNodes || named.some(({ offer }) => offer.IsLocal);
      named.sort((a, b) => Number(a.offer.IsCopy) - Number(b.offer.IsCopy));
      const lacking = asked.difference(new Set([...silent, ...named.map(({ node }) => node.ID)]));
      search.found = isBuilt ? { holders: named, lacking } : nothing;
      if (!isBuilt && silent.length === 0)
        search.next_ms = named.length > 0 ? Number.POSITIVE_INFINITY : after(unknownDelay_ms_max);
      search.isRunning = false;
      this.#running--;
    });
    return search.found;
  }

  /** A node is up that was not asked. */
  repeatSoon(): void {
    for (const search of this.#searches.values()) if (Number.isFinite(search.next_ms)) search.next_ms = 0;
  }

  keepOnly(references: ReadonlySet<string>): void {
    for (const reference of this.#searches.keys()) if (!references.has(reference)) this.#searches.delete(reference);
  }
}
