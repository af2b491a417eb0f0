import type { GenericResource, Task } from '../model/types.js';
import type { Demand } from './demand.js';
import type { Candidate } from './nodes.js';
import type { GroupState } from './pickers.js';

/** A task whose resources one with a higher priority may take over. */
export interface Occupant {
  task: Task;
  /** That of its service; `endsAnyway` if it is stopping already. */
  priority: number;
}

export const endsAnyway = Number.NEGATIVE_INFINITY;

/** What may be displaced in a batch. */
export interface Occupants {
  /** Of all services. Groups that have no higher one displace nothing. */
  lowestPriority(): number;
  /** The same objects in every call. Of equal priority, those that should rather stay come first. */
  on(candidate: Candidate): readonly Occupant[];
}

/** Room on one node, and what it costs. */
interface Offer {
  candidate: Candidate;
  /** The highest priority first. */
  occupants: Occupant[];
}

/** Finds room for the tasks of one group that fit nowhere, by displacing as few and as unimportant tasks as it can. */
export class Preemption {
  /** By node; valid until the group takes room there. */
  readonly #offers = new Map<Candidate, Offer | undefined>();

  constructor(
    private readonly occupants: Occupants,
    private readonly state: GroupState,
    private readonly priority: number,
  ) {}

  /** Reserves `demand` on the best of the nodes. The displaced tasks keep their resources as well until they have ended, so nothing else gets them. */
  takeRoom(
    candidates: readonly Candidate[],
    demand: Demand,
  ): { chosen: Candidate; generic: GenericResource[]; displaces: Task[] } | undefined {
    let best: Offer | undefined;
    for (const candidate of candidates) {
      const offer = this.#offers.getOrInsertComputed(candidate, () => this.#offerOf(candidate));
      if (offer !== undefined && (best === undefined || this.#compare(offer, best) < 0)) best = offer;
    }
    if (best === undefined) return undefined;
    const { candidate, occupants } = best;
    for (const { task } of occupants) candidate.unreserve(task);
    const generic = candidate.allocate(demand);
    for (const occupant of occupants) {
      candidate.reserve(occupant.task);
      occupant.priority = endsAnyway;
    }
    return { chosen: candidate, generic, displaces: occupants.map(({ task }) => task) };
  }

  /** Call whenever the group has placed a task on the node, or changed its free resources otherwise. */
  roomChanged(candidate: Candidate): void {
    this.#offers.delete(candidate);
  }

  /** Takes all tasks of lower priority off the node, then puts back each one that leaves enough room. */
  #offerOf(candidate: Candidate): Offer | undefined {
    const lower = this.occupants.on(candidate).filter(({ priority }) => priority < this.priority);
    lower.sort((a, b) => b.priority - a.priority || 0);
    for (const { task } of lower) candidate.unreserve(task);
    const isEnough = this.state.fits(candidate);
    const occupants = lower.filter(({ task }) => {
      candidate.reserve(task);
      if (!isEnough || this.state.fits(candidate)) return false;
      candidate.unreserve(task);
      return true;
    });
    for (const { task } of occupants) candidate.reserve(task);
    return occupants.length > 0 ? { candidate, occupants } : undefined;
  }

  /** The least important tasks, then the spread of the service, then the fewest tasks. */
  #compare(a: Offer, b: Offer): number {
    const stopped = ({ occupants }: Offer) => occupants.filter(({ priority }) => priority !== endsAnyway).length;
    return (
      a.occupants[0]!.priority - b.occupants[0]!.priority ||
      this.state.runningOn(a.candidate) - this.state.runningOn(b.candidate) ||
      stopped(a) - stopped(b)
    );
  }
}
