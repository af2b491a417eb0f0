import { GrowingHeap } from './heap.js';
import type { Candidate } from './nodes.js';
import {
  BinpackPicker,
  type GroupState,
  type NodePicker,
  preferIfAsGood,
  scoreOf,
  serviceTaskWeight,
} from './pickers.js';
import { type Branch, loadOf, type SpreadTree } from './spread.js';

/**
 * Evens out the tasks of a service over the branches of its spread preferences, level by level, and over nodes at the end. It
 * takes only the branches and nodes that it checks out of the shared tree, so a small service costs little even with many nodes.
 *
 * The keys of the shared heaps ignore tasks of the service, so they are lower bounds of this picker's keys. Items from their top are moved to its
 * own heap, until the top of that one is certainly the best.
 */
export class SpreadPicker implements NodePicker {
  readonly #tree: SpreadTree;
  readonly #state: GroupState;
  /** Tasks of the service in a branch, including those on nodes that are full. */
  readonly #running = new Map<Branch, number>();
  readonly #branches = new Map<Branch, GrowingHeap<Branch>>();
  readonly #nodes = new Map<Branch, GrowingHeap<Candidate>>();
  /** Branches with no room left: room only shrinks during a batch. */
  readonly #full = new Set<Branch>();
  readonly #taken: (() => void)[] = [];
  /** By innermost branch, if the nodes within each are filled one after the other. */
  readonly #binpackers: Map<Branch, BinpackPicker> | undefined;

  constructor(tree: SpreadTree, state: GroupState, isBinpacked = false) {
    this.#binpackers = isBinpacked ? new Map() : undefined;
    this.#tree = tree;
    this.#state = state;
    for (const candidate of state.occupiedNodes()) this.#count(tree.pathOf(candidate), state.runningOn(candidate));
  }

  next(preferred: Candidate | undefined): Candidate | undefined {
    const preferredPath = preferred === undefined ? [] : this.#tree.pathOf(preferred);
    const chosen = this.#pick(this.#tree.root, preferred, preferredPath);
    if (chosen === undefined) return undefined;
    const path = this.#tree.pathOf(chosen);
    this.#count(path, 1);
    for (const branch of path) branch.tasks++;
    return chosen;
  }

  done(): void {
    for (const putBack of this.#taken) putBack();
  }

  #count(path: readonly Branch[], tasks: number): void {
    for (const branch of path) this.#running.set(branch, this.#runningIn(branch) + tasks);
  }

  #runningIn(branch: Branch): number {
    return this.#running.get(branch) ?? 0;
  }

  #pick(branch: Branch, preferred: Candidate | undefined, preferredPath: readonly Branch[]): Candidate | undefined {
    if (branch.nodes !== undefined && this.#binpackers !== undefined) {
      return this.#binpackers.getOrInsertComputed(branch, () => new BinpackPicker(branch.members, this.#state)).next();
    }
    if (branch.nodes !== undefined) {
      const best = this.#bestNode(branch, branch.nodes);
      const isThere = preferredPath.includes(branch);
      return best === undefined ? undefined : preferIfAsGood(this.#state, best, isThere ? preferred : undefined);
    }
    const preferredChild = preferredPath.find(({ parent }) => parent === branch);
    for (let best = this.#bestChild(branch); best !== undefined; best = this.#bestChild(branch)) {
      const alike =
        preferredChild !== undefined &&
        preferredChild !== best &&
        this.#runningIn(preferredChild) === this.#runningIn(best);
      for (const child of alike && !this.#full.has(preferredChild) ? [preferredChild, best] : [best]) {
        const found = this.#pick(child, preferred, preferredPath);
        if (found !== undefined) return found;
        this.#full.add(child);
      }
    }
    return undefined;
  }

  #bestChild(branch: Branch): Branch | undefined {
    const keyOf = (child: Branch) =>
      this.#runningIn(child) * serviceTaskWeight + Math.min(loadOf(child), serviceTaskWeight - 1);
    const ours = this.#branches.getOrInsertComputed(branch, () => new GrowingHeap<Branch>([], keyOf));
    for (;;) {
      const known = ours.top();
      if (known !== undefined && this.#full.has(known)) {
        ours.pop();
        continue;
      }
      const unknown = branch.children.top();
      if (unknown === undefined || (known !== undefined && keyOf(known) <= loadOf(unknown))) return known;
      this.#take(branch.children, unknown);
      ours.push(unknown);
    }
  }

  #bestNode(branch: Branch, shared: GrowingHeap<Candidate>): Candidate | undefined {
    const keyOf = (candidate: Candidate) => scoreOf(this.#state, candidate);
    const ours = this.#nodes.getOrInsertComputed(branch, () => new GrowingHeap<Candidate>([], keyOf));
    for (;;) {
      const known = ours.top();
      if (known !== undefined && !this.#state.fits(known)) {
        ours.pop();
        continue;
      }
      const unknown = shared.top();
      if (unknown === undefined || (known !== undefined && keyOf(known) <= unknown.tasks)) return known;
      this.#take(shared, unknown);
      ours.push(unknown);
    }
  }

  #take<Item>(heap: GrowingHeap<Item>, top: Item): void {
    heap.pop();
    this.#taken.push(() => heap.push(top));
  }
}
