import type { Clock } from '../../model/async/clock.js';
import { heartbeat_ms_default, periodsPerIdleHeartbeat } from '../../model/node/heartbeats.js';
import type { FromNodeInit, ToNode } from '../../model/types.js';

export interface HeartbeatsOptions {
  clock: Clock;
  /** Of the session's manager, if this node is a manager too: see RaftLiveness. */
  raftSilence_ms(): number | undefined;
  send(message: FromNodeInit): void;
  /** Called in every period, and when its length changes. */
  onPeriod(): void;
}

/**
 * The node's side of the heartbeats of one session. It answers the manager's requests, and sends a heartbeat itself after a period without one. Between two
 * managers it pauses while Raft shows that both live.
 */
export class Heartbeats {
  period_ms = heartbeat_ms_default;
  private received_ms: number;
  /** Until when Raft has shown that the manager lives. */
  private aliveInRaft_ms = Number.NEGATIVE_INFINITY;
  /** When the first message was sent that nothing has followed from the manager. Raft says nothing about the path that it took. */
  private unanswered_ms: number | undefined;
  /** Until then the session may not be open, or its manager expects a heartbeat in every period. */
  private wasEverAsked = false;
  private wasAskedInPeriod = false;
  private cancel = () => {};

  constructor(private readonly options: HeartbeatsOptions) {
    this.received_ms = options.clock.monotonic();
    this.schedule();
  }

  /** For how long there has been no sign that the manager lives and can be reached. */
  get silent_ms(): number {
    const now_ms = this.options.clock.monotonic();
    return now_ms - Math.max(this.received_ms, Math.min(this.aliveInRaft_ms, this.unanswered_ms ?? now_ms));
  }

  recordSent(): void {
    this.unanswered_ms ??= this.options.clock.monotonic();
  }

  /** Anything has come from the manager. */
  recordReceived({ Welcome, HeartbeatAck, HeartbeatRequest }: Partial<ToNode> = {}): void {
    this.received_ms = this.options.clock.monotonic();
    if (HeartbeatRequest) {
      this.wasEverAsked = this.wasAskedInPeriod = true;
      this.options.send({ Heartbeat: { Requested: true } });
    }
    this.unanswered_ms = undefined; // a requested heartbeat gets no answer
    const period_ms = ((Welcome ?? HeartbeatAck ?? HeartbeatRequest)?.HeartbeatPeriod ?? 0) / 1e6;
    if (period_ms <= 0 || period_ms === this.period_ms) return;
    this.period_ms = period_ms;
    this.cancel();
    this.schedule();
    this.options.onPeriod();
  }

  stop(): void {
    this.cancel();
  }

  private schedule(): void {
    this.cancel = this.options.clock.after(this.period_ms, () => {
      this.schedule();
      const isPaused = this.consultRaft();
      if (!isPaused && !this.wasAskedInPeriod) this.options.send({ Heartbeat: {} });
      this.wasAskedInPeriod = false;
      this.options.onPeriod();
    });
  }

  /** Notes what Raft says of the manager. Returns whether that stands in for this period's heartbeat. */
  private consultRaft(): boolean {
    const silence_ms = this.wasEverAsked ? this.options.raftSilence_ms() : undefined;
    if (silence_ms === undefined) return false;
    const now_ms = this.options.clock.monotonic();
    // A manager that lives counts the same silence. The node gives up half a period sooner, so that it has moved before it is marked down.
    this.aliveInRaft_ms = now_ms - (silence_ms === 0 ? 0 : silence_ms + this.period_ms / 2);
    // Rounded: the last answer came a little after the start of its period.
    const isDue = Math.round((now_ms - this.received_ms) / this.period_ms) >= periodsPerIdleHeartbeat;
    return silence_ms === 0 && this.unanswered_ms === undefined && !isDue;
  }
}
