import type { Clock } from '../../model/async/clock.js';
import type { RaftStatus } from '../../raft/node.js';

/** Longer than a machine commonly stands still, and short enough for the 3 s that a lost leader may cost. */
const gone_ms = 2_500;
/** So long after a loss the group is not idle, and a member that lives is heard many times a second. */
const busy_ms = 5_000;
const busySilence_ms_max = 1_000;

/** Tells that the former leader is gone, seconds before its node is marked as down. */
export class LostLeader {
  #leader = 0;
  #lost: { id: number; heard_ms: number } | undefined;

  /** `reportedSilence_ms`: see RaftLiveness. */
  constructor(
    private readonly status: () => RaftStatus,
    private readonly reportedSilence_ms: (nodeID: string) => number | undefined,
    private readonly clock: Clock,
  ) {
    this.statusChanged();
  }

  statusChanged(): void {
    const { leader, lostLeaderSilence_ms = 0 } = this.status();
    if (this.#leader !== 0 && leader !== this.#leader)
      this.#lost = { id: this.#leader, heard_ms: this.clock.monotonic() - lostLeaderSilence_ms };
    this.#leader = leader;
  }

  isGone(nodeID: string): boolean {
    if (this.#lost === undefined) return false;
    const { id, heard_ms } = this.#lost;
    const { role, leader, members, silence_ms } = this.status();
    if (leader === 0 || leader === id || members.find((one) => one.id === id)?.nodeID !== nodeID) return false;
    const silent_ms = (role === 'leader' ? silence_ms.get(id) : this.reportedSilence_ms(nodeID)) ?? 0;
    const since_ms = this.clock.monotonic() - heard_ms;
    // The leader's last report may be from right after its election.
    return silent_ms >= gone_ms || (since_ms >= gone_ms && since_ms < busy_ms && silent_ms >= busySilence_ms_max);
  }
}
