import type { Clock } from '../../../model/async/clock.js';

/** Longer than the pauses within an update, so that managers do not fall idle between its steps. */
const idleAfter_ms = 10_000;
/** Half of the difference from the leader's time that a manager tolerates (ClusterClock). */
const clockChange_ms_max = 500;

/** Whether nothing has happened on this manager for a while that it needs the reports of the others for. */
export class Idleness {
  private active_ms = 0;
  /** Wall time minus monotonic time, at the last activity. */
  private clockOffset_ms = 0;

  constructor(private readonly clock: Clock) {
    this.recordActivity();
  }

  recordActivity(): void {
    this.active_ms = this.clock.monotonic();
    this.clockOffset_ms = this.clock.now() - this.active_ms;
  }

  /** A clock that was set counts as activity: the reports carry the leader's time. */
  check(): boolean {
    const now_ms = this.clock.monotonic();
    if (Math.abs(this.clock.now() - now_ms - this.clockOffset_ms) > clockChange_ms_max) this.recordActivity();
    return now_ms - this.active_ms >= idleAfter_ms;
  }
}
