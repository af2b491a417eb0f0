import { contains, type State } from './database.js';
import type { Write } from './programs.js';
import type { RecoverableData, StoredState } from './recoverable-data.js';

export const hour_ms = 3_600_000;
/** As promised, whatever the product's constant says. */
export const week_ms = 7 * 24 * hour_ms;

/** What somebody has asked for. */
export interface Removal {
  matches(stored: StoredState): boolean;
  /** Whether it also covers a later write. By default, those of the tasks that exist when it is asked for. */
  covers?(write: Write): boolean;
  /** From when the data may be deleted, counted from the request. By default, after the trash's seven days. */
  delay_ms?: number;
  /** Until it is due, a service that is deployed again must get the data. */
  awaitsService?: boolean;
}

/** The removals that the owner has asked for. They are the only reason for which data may leave use, or be deleted. */
export class Removals {
  readonly #asked = new Map<Removal, { due_ms: number; states: Set<State>; covers(write: Write): boolean }>();
  /** Until their own next removal, whatever happens to later states. */
  readonly #restored = new Set<State>();

  constructor(
    private readonly data: RecoverableData,
    private readonly tasks: ReadonlyMap<string, unknown>,
    private readonly now: () => number,
  ) {
    data.discard(({ state }) => this.isDue(state));
  }

  ask(removal: Removal): Removal {
    const taskIDs = new Set(this.tasks.keys());
    const states = new Set(this.data.all().flatMap((one) => (!one.snapshot && removal.matches(one) ? one.state : [])));
    for (const state of states) this.#restored.delete(state);
    const covers = removal.covers ?? (({ task }: Write) => taskIDs.has(task.ID));
    this.#asked.set(removal, { due_ms: this.now() + (removal.delay_ms ?? week_ms), states, covers });
    return removal;
  }

  withdraw(removal: Removal): void {
    this.#asked.delete(removal);
  }

  recordWrite(stored: StoredState): void {
    for (const [removal, { states, covers }] of this.#asked)
      if (covers(stored.state as Write) && removal.matches(stored)) states.add(stored.state);
  }

  restore(state: State): void {
    this.#restored.add(state);
    for (const { states } of this.#asked.values()) states.delete(state);
  }

  includes(removal: Removal, state: State): boolean {
    return this.#asked.get(removal)?.states.has(state) ?? false;
  }

  isRemoved(state: State): boolean {
    return this.#of(state).length > 0;
  }

  isDue(state: State): boolean {
    return this.#of(state).some(([, { due_ms }]) => due_ms <= this.now());
  }

  isGivenUp(state: State): boolean {
    return this.#of(state).some(([{ awaitsService }, { due_ms }]) => !awaitsService || due_ms <= this.now());
  }

  /** A removal includes all earlier states of the same data, except those that a restore has brought back. */
  #of(state: State) {
    if (this.#restored.has(state)) return [];
    return [...this.#asked].filter(([, { states }]) => [...states].some((one) => contains(one, state)));
  }
}
