import type { Clock } from '../../../model/async/clock.js';

/**
 * What Raft says about which managers live, as a substitute for the heartbeats of their nodes. The leader hears from every manager, and stops being idle
 * when one is late. So while all managers are idle, all of them live.
 */
export class RaftLiveness {
  /** The silence of each manager in the leader's last report. None if it is of a release that does not watch them. */
  reportedSilence_ms: ReadonlyMap<string, number> = new Map();
  /** Until when each manager is known to have lived. */
  private readonly alive_ms = new Map<string, number>();

  constructor(
    private readonly clock: Clock,
    private readonly areAllIdle: () => boolean,
  ) {}

  /** A report of the leader. One that ends the idleness corrects what was assumed while a manager was silent, but not yet late. */
  recordReport(silence_ms: Readonly<Record<string, number>>, isIdle: boolean): void {
    this.reportedSilence_ms = new Map(Object.entries(silence_ms));
    if (!isIdle) this.correct((nodeID) => silence_ms[nodeID] ?? 0);
  }

  /** This manager has lost its leader, whose last message came `silence_ms` ago. Since then it would not have learnt of any loss. */
  recordLeaderLost(silence_ms: number): void {
    this.correct(() => silence_ms);
  }

  private correct(silenceOf_ms: (nodeID: string) => number): void {
    const now_ms = this.clock.monotonic();
    for (const [nodeID, alive_ms] of this.alive_ms)
      this.alive_ms.set(nodeID, Math.min(alive_ms, now_ms - silenceOf_ms(nodeID)));
  }

  /**
   * For how long Raft has not stood in for the heartbeats of the node: 0 only while it does, undefined if it never did. To be asked in every heartbeat period,
   * since the time counts from the last answer 0.
   */
  silence_ms(nodeID: string): number | undefined {
    const now_ms = this.clock.monotonic();
    if (this.reportedSilence_ms.has(nodeID) && this.areAllIdle()) {
      this.alive_ms.set(nodeID, now_ms);
      return 0;
    }
    const alive_ms = this.alive_ms.get(nodeID);
    return alive_ms === undefined ? undefined : Math.max(1, now_ms - alive_ms);
  }
}
