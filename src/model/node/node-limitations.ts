import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../async/clock.js';
import { compareCodeUnits } from '../text.js';
import type { NodeLimitation } from '../types.js';
import { type LimitationCode, limitationRow } from './limitations.js';

/** Longer than an election or a restart of the engine. */
const lastingFailure_ms = 15_000;
/** Each report is a Raft entry, and a reason may differ with every attempt. */
const reportInterval_ms = 2_000;
const reasonLength_max = 1_000;
export const subjects_max = 100;

/** What this node cannot do at present, and why. */
export class NodeLimitations {
  readonly #entries = new Map<string, { limitation: NodeLimitation; shownFrom_ms: number }>();
  #ofWorker: NodeLimitations | undefined;
  #onChange: (() => void) | undefined;
  #reported: readonly NodeLimitation[] = [];
  #cancel: (() => void) | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly ofDaemon?: NodeLimitations,
  ) {}

  /** For a worker, which lives shorter than its daemon. What it sets ends with it; both list everything. */
  forWorker(): NodeLimitations {
    this.#ofWorker = new NodeLimitations(this.clock, this);
    return this.#ofWorker;
  }

  /** An empty or undefined `reason` clears it. `subjects` are passed to `affects` of the code's row. */
  set(Code: LimitationCode, reason: string | undefined, subjects: readonly string[] = []): void {
    const before = this.#entries.get(Code);
    if (reason) {
      const limitation = { Code, Reason: reason.slice(0, reasonLength_max), Subjects: subjects.slice(0, subjects_max) };
      if (isDeepStrictEqual(limitation, before?.limitation)) return;
      const delay_ms = limitationRow(Code).isRetried ? lastingFailure_ms : 0;
      this.#entries.set(Code, { limitation, shownFrom_ms: before?.shownFrom_ms ?? this.clock.monotonic() + delay_ms });
    } else if (!this.#entries.delete(Code)) return;
    (this.#ofWorker ?? this).#schedule();
  }

  /** Sorted by code. */
  list(): NodeLimitation[] {
    return this.#all()
      .flatMap(({ limitation, shownFrom_ms }) => (shownFrom_ms <= this.clock.monotonic() ? [limitation] : []))
      .sort((a, b) => compareCodeUnits(a.Code, b.Code));
  }

  /** The list for managers. `onChange` is called once it is outdated. */
  report(onChange: () => void): NodeLimitation[] {
    const list = this.list();
    [this.#reported, this.#onChange] = [list, onChange];
    if (this.#all().length > list.length) this.#schedule();
    return list;
  }

  /** The worker has stopped. */
  close(): void {
    this.#cancel?.();
    this.#cancel = () => {}; // nothing is scheduled again
    if (this.ofDaemon !== undefined && this.ofDaemon.#ofWorker === this) this.ofDaemon.#ofWorker = undefined;
  }

  #all() {
    const other = this.ofDaemon ?? this.#ofWorker;
    return [...new Map([...(other === undefined ? [] : other.#entries), ...this.#entries]).values()];
  }

  #schedule(): void {
    if (this.#onChange === undefined) return;
    this.#cancel ??= this.clock.after(reportInterval_ms, () => {
      this.#cancel = undefined;
      const list = this.list();
      if (!isDeepStrictEqual(list, this.#reported)) this.#onChange?.();
      if (this.#all().length > list.length) this.#schedule();
    });
  }
}
