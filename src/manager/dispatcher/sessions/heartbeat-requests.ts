import type { Clock } from '../../../model/async/clock.js';
import type { Session } from './session.js';

/** Further nodes keep their own time: a manager with that many is never asleep for long, and a longer round would hold up its other work. */
const sessionsPerRound_max = 100;

export interface HeartbeatRequestsOptions {
  clock: Clock;
  /** Of that session, or of the rounds. */
  heartbeat_ms(session?: Session): number;
  sessions(): Iterable<Session>;
}

/**
 * Asks the nodes for their heartbeats, all at the same moment. A message that wakes a manager costs several times as much as one of several. Nodes for
 * which Raft stands in are left alone.
 */
export class HeartbeatRequests {
  /** The sessions that the last round left out. */
  private readonly paused = new Set<Session>();
  private cancel = () => {};

  constructor(private readonly options: HeartbeatRequestsOptions) {
    this.scheduleRound();
  }

  /** To be called when Raft may no longer stand in for a node: part of its time to answer may be over already. */
  resume(): void {
    for (const session of this.paused) if (this.ask(session)) this.paused.delete(session);
  }

  stop(): void {
    this.cancel();
  }

  private scheduleRound(): void {
    this.cancel = this.options.clock.after(this.options.heartbeat_ms(), () => {
      this.paused.clear();
      let count = 0;
      for (const session of this.options.sessions()) {
        if (++count > sessionsPerRound_max) break;
        if (!this.ask(session)) this.paused.add(session);
      }
      this.scheduleRound();
    });
  }

  private ask(session: Session): boolean {
    if (session.isPaused) return false;
    session.requestHeartbeat(this.options.heartbeat_ms(session));
    return true;
  }
}
