import type { Member } from '../node.js';
import { Configurations } from './configurations.js';
import type { Context, CoreOptions, Outgoing } from './context.js';
import { invariant } from './invariant.js';
import type { LeaderState } from './leader/leader.js';
import { type LogPosition, RaftLog } from './log.js';
import { isVoter } from './membership.js';
import type { Entry, HardState, Message, SnapshotMeta } from './types.js';

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** A proposal of this member that the leader of `term` refused. It may have been sent to a later leader since. */
export interface Refusal {
  term: number;
  session: number;
  sequence: number;
  reason: string;
}

/** A read of this member, which may proceed once `index` is applied here. */
export interface ReadState {
  request: number;
  index: number;
}

/** What was on the disk when the member started. */
export interface Recovered {
  hardState: HardState;
  /** Where the log starts: the entry just before the first one. */
  base: LogPosition;
  entries: readonly Entry[];
  /** Its index is between the base's and the last entry's. */
  snapshot: SnapshotMeta | undefined;
}

/** Everything a member knows. Term and vote only ever move forward; `leader` is 0 or the one leader of `term`. */
export class CoreState implements Context {
  term: number;
  vote: number;
  role: Role = 'follower';
  leader = 0;
  /** Set exactly while `role` is leader. */
  leaderState: LeaderState | undefined;
  /** The answers so far, exactly while `role` is candidate or pre-candidate. */
  votes: Map<number, boolean> | undefined;
  electionElapsed = 0;
  /** Whether the leader's last heartbeat said that the next may come late. */
  isLeaderIdle = false;
  /** The random part of the election timeout, below `electionTicks`. */
  private drawnTicks = 0;

  readonly log: RaftLog;
  readonly configurations = new Configurations();
  snapshot: SnapshotMeta | undefined;
  /** A snapshot that was accepted and is not installed yet. Nothing is applied until it is. */
  restoring: SnapshotMeta | undefined;

  /** This member's confirmed reads and refused proposals, until they are fetched. */
  readonly readStates: ReadState[] = [];
  readonly refusals: Refusal[] = [];

  /** Messages that can be sent immediately. */
  readonly immediate: Message[] = [];
  /** Messages that can be sent only once all earlier changes are on disk. */
  readonly afterSync: Message[] = [];
  /** The term that is known to be on disk. */
  durableTerm: number;

  constructor(
    readonly options: CoreOptions,
    recovered: Recovered,
  ) {
    const { hardState, base, entries, snapshot } = recovered;
    this.term = hardState.term;
    this.vote = hardState.vote;
    this.durableTerm = hardState.term;
    this.log = new RaftLog(base, entries);
    this.snapshot = snapshot;
    if (snapshot !== undefined) {
      invariant(snapshot.index >= base.index, 'the log starts after the snapshot');
      this.configurations.reset(snapshot.index, snapshot.membership);
      this.log.commitTo(snapshot.index);
      this.log.skipApplied(snapshot.index);
    }
    this.configurations.append(entries);
    this.log.commitTo(Math.min(hardState.commit, this.log.lastIndex));
    this.drawTimeout();
  }

  get id(): number {
    return this.options.id;
  }

  send(message: Outgoing): void {
    this.immediate.push(this.withSenderAndTerm(message));
  }

  /** Fills in sender and term. The message object is reused: copying each one would cost more than the rest of sending it. */
  private withSenderAndTerm(message: Outgoing): Message {
    const whole = message as { from?: number; term?: number };
    whole.from = this.id;
    whole.term = this.term;
    return message as Message;
  }

  /** Sends once the current term, vote and log are on disk. */
  sendAfterSync(message: Outgoing): void {
    if (message.type === 'append-response' && !message.reject && this.mergeIntoQueuedAck(message)) return;
    this.afterSync.push(this.withSenderAndTerm(message));
  }

  /** Merges this acknowledgement into the queued one, if possible: both acknowledge everything up to an index. */
  private mergeIntoQueuedAck({ to, index }: { to: number; index: number }): boolean {
    const last = this.afterSync.at(-1);
    if (last?.type !== 'append-response' || last.reject || last.to !== to || last.term !== this.term) return false;
    this.afterSync[this.afterSync.length - 1] = { ...last, index: Math.max(last.index, index) };
    return true;
  }

  private drawTimeout(): void {
    this.drawnTicks = this.options.random.below(this.options.electionTicks);
  }

  /** The shortest election timeout. */
  private get leaseTicks(): number {
    return Math.ceil(this.options.electionTicks * (this.isLeaderIdle ? 1.5 : 1));
  }

  /**
   * Below twice `electionTicks`: under an idle leader, in the upper half of that range. Under any leader 1.7 times at most, which leaves the time for an
   * election and a write far apart. Timeouts that end together split no vote (election.ts).
   */
  get electionTimeout(): number {
    const ticks = this.leaseTicks + (this.isLeaderIdle ? Math.floor(this.drawnTicks / 2) : this.drawnTicks);
    return this.leader === 0 ? ticks : Math.min(ticks, Math.ceil(1.7 * this.options.electionTicks));
  }

  private enter(role: Role, leader: number): void {
    this.role = role;
    this.leader = leader;
    this.leaderState = undefined;
    this.votes = undefined;
    this.electionElapsed = 0;
    this.isLeaderIdle = false;
    this.drawTimeout();
  }

  private enterTerm(term: number, vote: number): void {
    invariant(term > this.term, `term would go from ${this.term} to ${term}`);
    this.term = term;
    this.vote = vote;
  }

  /** `leader` is 0 if unknown. */
  becomeFollower(term: number, leader: number): void {
    if (term !== this.term) this.enterTerm(term, 0);
    this.enter('follower', leader);
  }

  becomePreCandidate(): void {
    this.enter('pre-candidate', 0);
    this.votes = new Map();
  }

  becomeCandidate(): void {
    this.enterTerm(this.term + 1, this.id);
    this.enter('candidate', 0);
    this.votes = new Map();
  }

  becomeLeader(lead: (context: Context) => LeaderState): void {
    invariant(this.role === 'candidate', `a ${this.role} cannot become leader`);
    this.enter('leader', this.id);
    this.leaderState = lead(this);
  }

  /** Whether a leader was active so recently that no election is needed (dissertation 4.2.3). */
  get hasLease(): boolean {
    return this.leader !== 0 && this.electionElapsed < this.leaseTicks;
  }

  /**
   * Whether this member may stand for election: a voter of the latest membership, or of the one before while the latest is not
   * known to be committed (4.2.2: the member being removed may be the only one that can win).
   */
  get promotable(): boolean {
    if (this.restoring !== undefined) return false;
    if (isVoter(this.configurations.latest, this.id)) return true;
    const { latestIndex } = this.configurations;
    return latestIndex > this.log.committed && isVoter(this.configurations.at(this.log.committed), this.id);
  }

  /** All members that this one exchanges messages with. */
  get peers(): Member[] {
    const { voters, learners } = this.configurations.latest;
    const departing = this.leaderState?.removedMembers() ?? [];
    return [...voters, ...learners, ...departing].filter((member) => member.id !== this.id);
  }
}
