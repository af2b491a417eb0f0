import { GrowingHeap } from './heap.js';
import type { NodeClass } from './node-class.js';
import type { Candidate } from './nodes.js';

/** What a picker needs to know about its group. */
export interface GroupState {
  /** Whether the node can take one more task of the group. Once false it stays so for the group. */
  fits(candidate: Candidate): boolean;
  /** Tasks of the service on the node, those placed in this batch included. */
  runningOn(candidate: Candidate): number;
  failuresOn(candidate: Candidate): number;
  /** Nodes with tasks of the service. */
  occupiedNodes(): Iterable<Candidate>;
}

/** Chooses the best node for the next task of a group; the caller places it there before the next call. */
export interface NodePicker {
  next(preferred: Candidate | undefined): Candidate | undefined;
  /** Called once, when the group is done. */
  done(): void;
}

export const serviceTaskWeight = 2 ** 21; // more tasks than one node ever has
const failureWeight = 2 ** 42;
const failures_max = 2 ** 10;

/** Lower is better: few failures, then few tasks of the service, then few tasks. Exact below 2^53. */
export function scoreOf(state: GroupState, candidate: Candidate): number {
  const failures = Math.min(state.failuresOn(candidate), failures_max);
  return (
    failures * failureWeight +
    state.runningOn(candidate) * serviceTaskWeight +
    Math.min(candidate.tasks, serviceTaskWeight - 1)
  );
}

/** For groups that are large compared with their class: builds its own heap. */
export class HeapPicker implements NodePicker {
  readonly #state: GroupState;
  readonly #heap: GrowingHeap<Candidate>;

  constructor(candidates: Iterable<Candidate>, state: GroupState) {
    this.#state = state;
    this.#heap = new GrowingHeap(candidates, (candidate) => scoreOf(state, candidate));
  }

  next(preferred: Candidate | undefined): Candidate | undefined {
    for (;;) {
      const best = this.#heap.top();
      if (best === undefined) return undefined;
      if (this.#state.fits(best)) return preferIfAsGood(this.#state, best, preferred);
      this.#heap.pop();
    }
  }

  done(): void {}
}

/**
 * For groups that are small compared with their class: takes nodes without tasks of the service from the class's shared heap, so that the group
 * need not check all nodes. Once none of them fits any more, it continues as a HeapPicker.
 */
export class SharedHeapPicker implements NodePicker {
  readonly #nodes: NodeClass;
  readonly #state: GroupState;
  readonly #aside: Candidate[] = [];
  #rest: HeapPicker | undefined;

  constructor(nodes: NodeClass, state: GroupState) {
    this.#nodes = nodes;
    this.#state = state;
  }

  next(preferred: Candidate | undefined): Candidate | undefined {
    if (this.#rest !== undefined) return this.#rest.next(preferred);
    const heap = this.#nodes.byTasks;
    for (let best = heap.top(); best !== undefined; best = heap.top()) {
      const untouched = this.#state.runningOn(best) === 0 && this.#state.failuresOn(best) === 0;
      if (untouched && this.#state.fits(best)) return preferIfAsGood(this.#state, best, preferred);
      heap.pop();
      this.#aside.push(best);
    }
    this.#rest = new HeapPicker(this.#aside, this.#state);
    return this.#rest.next(preferred);
  }

  done(): void {
    for (const candidate of this.#aside) this.#nodes.byTasks.push(candidate);
  }
}

/** Fills one node after the other, the fullest first. Nodes where the service keeps failing come last. */
export class BinpackPicker implements NodePicker {
  readonly #state: GroupState;
  /** The best one last. It only gets fuller, so the order holds. */
  readonly #nodes: Candidate[];

  constructor(candidates: readonly Candidate[], state: GroupState) {
    this.#state = state;
    this.#nodes = candidates
      .filter((candidate) => state.fits(candidate))
      .sort(
        (a, b) =>
          state.failuresOn(b) - state.failuresOn(a) ||
          a.reservedShare - b.reservedShare ||
          a.tasks - b.tasks ||
          b.index - a.index,
      );
  }

  next(): Candidate | undefined {
    while (this.#nodes.length > 0 && !this.#state.fits(this.#nodes.at(-1)!)) this.#nodes.pop();
    return this.#nodes.at(-1);
  }

  done(): void {}
}

/** `preferred` if it is as good as `best` for the spread of the service, regardless of other tasks; otherwise `best`. */
export function preferIfAsGood(state: GroupState, best: Candidate, preferred: Candidate | undefined): Candidate {
  if (preferred === undefined || preferred === best || !state.fits(preferred)) return best;
  const alike =
    state.runningOn(preferred) === state.runningOn(best) && state.failuresOn(preferred) <= state.failuresOn(best);
  return alike ? preferred : best;
}
