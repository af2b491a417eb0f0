/** After a longer gap between two records, as when the process stalled or its clock was set, nothing is known of the time between. */
const gap_ms_max = 15_000;
/** A state is reported once it has lasted this long, since every report is an entry of Raft's log. */
const state_ms_min = 10_000;

/** What a leader has seen of a service lately. It only ever delays a change, so a new leader can begin without it. */
export class ScaleHistory {
  /** Each was needed more recently than the one before it, and is lower. */
  private peaks: { at: number; replicas: number }[] = [];
  private state = { name: '', since: 0 };

  /** Records the replicas that are needed now, and returns the most of the last `window_ms`. At a time that was not seen, all `current` ones were. */
  peak(needed: number, current: number, now: number, window_ms: number): number {
    const last = this.peaks.at(-1);
    const isContinuous = last !== undefined && now - last.at <= gap_ms_max;
    const replicas = isContinuous ? needed : Math.max(needed, current);
    this.peaks = this.peaks.filter((peak) => peak.replicas > replicas && now - peak.at < window_ms);
    this.peaks.push({ at: now, replicas });
    return this.peaks[0]!.replicas;
  }

  /** Records the present state, and returns whether it is time to report it. */
  hasLasted(name: string, now: number): boolean {
    if (name !== this.state.name) this.state = { name, since: now };
    return now - this.state.since >= state_ms_min;
  }
}
