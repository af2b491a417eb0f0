import type { Clock } from '../../model/async/clock.js';
import type { View } from '../../store/view.js';

/** The time is not set back by less: that would make it jump by the latency of messages. */
const tolerance_ms = 1_000;
/** A leader's time that is behind by up to so much may be that of a report which has waited for a cut to heal. */
const delay_ms_max = 60_000;
/** Reports that have waited arrive together. So it counts once reports have been behind for so long. */
const confirmation_ms = 1_000;
/** A task's time stamp that is further ahead is from a clock that was wrong. */
const inheritedLead_ms_max = 3_600_000;
/** A clock that is set by more was wrong before: the new time counts at once. */
const slewed_ms_max = 3_600_000;

/**
 * The cluster's time: that of the leader, which the other managers follow and continue when one of them leads. A time stamp of one manager
 * (when a task started, or failed) then means the same to another, though their clocks differ by minutes. When the leader's clock is set,
 * by hand or after its machine slept, the cluster's time does not jump: what waits for a minute, such as a successor for a task that does
 * not stop, must not find it over at once. It is slewed instead, at twice or half its pace.
 */
export class ClusterClock implements Clock {
  readonly #clock: Clock;
  #offset_ms = 0;
  /** The time that was returned last, and when that was by the monotonic clock. */
  #lastReading: { time_ms: number; at_ms: number } | undefined;
  /** Since when, by the monotonic clock, every time that was told has been behind. */
  #behindSince_ms: number | undefined;
  /** The last log entry that was applied when a leader told its time. */
  #toldAtIndex = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    const set_ms = this.#clock.now() + this.#offset_ms;
    const at_ms = this.#clock.monotonic();
    this.#lastReading = {
      time_ms: this.#lastReading === undefined ? set_ms : slewedTime(this.#lastReading, at_ms, set_ms),
      at_ms,
    };
    return this.#lastReading.time_ms;
  }

  monotonic(): number {
    return this.#clock.monotonic();
  }

  after(delay_ms: number, call: () => void): () => void {
    return this.#clock.after(delay_ms, call);
  }

  /**
   * For a new leader, which may never have been in contact with the one before it: time continues from the latest time stamp of a task.
   * Only tasks that were created or updated since a leader last told its time count: a manager that has just started may stamp by a wrong clock.
   */
  continueFrom(view: Pick<View, 'list'>): void {
    let latest = '';
    for (const { UpdatedAt, Status, Version } of view.list('Task')) {
      if ((Version?.Index ?? 0) <= this.#toldAtIndex) continue;
      if (UpdatedAt > latest) latest = UpdatedAt;
      if (Status !== null && Status.AppliedAt > latest) latest = Status.AppliedAt;
    }
    const time_ms = Date.parse(latest);
    if (time_ms > this.now() && time_ms < this.now() + inheritedLead_ms_max) this.#set(time_ms);
  }

  /**
   * `time_ms`: what the leader has told as its time, in milliseconds since 1970. A delay only makes that seem earlier, so a later time always counts.
   * A manager that lagged would, as the next leader, take the age of a copy and the loss of a promotion for less than they are.
   * `appliedIndex`: the last log entry that this manager has applied.
   */
  synchronise(time_ms: number, appliedIndex: number): void {
    this.#toldAtIndex = appliedIndex;
    const behind_ms = this.now() - time_ms;
    if (behind_ms > tolerance_ms && behind_ms <= delay_ms_max) {
      this.#behindSince_ms ??= this.monotonic();
      if (this.monotonic() - this.#behindSince_ms < confirmation_ms) return;
    }
    if (behind_ms >= 0 && behind_ms <= tolerance_ms) this.#behindSince_ms = undefined;
    else this.#set(time_ms);
  }

  #set(time_ms: number): void {
    this.#behindSince_ms = undefined;
    this.#offset_ms = time_ms - this.#clock.now();
    this.#lastReading = undefined;
  }
}

/** The time after the `last` reading, on the way to `set_ms`, which the clock shows now. */
function slewedTime(last: { time_ms: number; at_ms: number }, at_ms: number, set_ms: number): number {
  const passed_ms = at_ms - last.at_ms;
  const off_ms = set_ms - (last.time_ms + passed_ms);
  if (Math.abs(off_ms) <= tolerance_ms || Math.abs(off_ms) > slewed_ms_max) return set_ms;
  return last.time_ms + passed_ms * (off_ms > 0 ? 2 : 0.5);
}
