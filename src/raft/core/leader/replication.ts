import type { Member } from '../../node.js';
import type { Context } from '../context.js';
import { ProtocolError } from '../invariant.js';
import { findMember } from '../membership.js';
import { entrySize, type MessageOf } from '../types.js';
import type { Progress } from './progress.js';
import { ProgressTracker } from './progress-tracker.js';

/** Replicates the leader's log: decides what to send to each member, and processes the answers. */
export class Replication {
  readonly tracker: ProgressTracker;
  private readonly snapshotRequests: number[] = [];
  private readonly removed = new Map<number, { member: Member; removedAt: number; ticks: number }>();

  constructor(private readonly context: Context) {
    const { log, configurations, options, id } = context;
    this.tracker = new ProgressTracker(options);
    // A new leader assumes that the others have its whole log (dissertation 3.3), and probes from there.
    this.tracker.reconfigure(configurations.latest, log.lastIndex + 1);
    const own = this.tracker.progress.get(id);
    if (own !== undefined) own.match = log.stable;
  }

  /** Applies the latest membership in the log, committed or not. */
  reconfigure(): void {
    const { configurations, log } = this.context;
    const before = this.tracker.membership;
    this.tracker.reconfigure(configurations.latest, log.lastIndex);
    for (const id of this.tracker.removedPeers.keys()) {
      const member = findMember(before, id);
      if (member !== undefined) this.removed.set(id, { member, removedAt: configurations.latestIndex, ticks: 0 });
    }
    for (const id of this.removed.keys()) if (!this.tracker.removedPeers.has(id)) this.removed.delete(id);
  }

  get removedPeers(): number {
    return this.removed.size;
  }

  removedMembers(): Member[] {
    return [...this.removed.values()].map((departed) => departed.member);
  }

  /** Stops replicating to removed members once they know of their removal, or after `limit` ticks without an answer. */
  expireRemoved(limit: number): void {
    for (const [id, departed] of this.removed) {
      const progress = this.tracker.removedPeers.get(id);
      const knows =
        progress === undefined || (progress.match >= departed.removedAt && progress.sentCommit >= departed.removedAt);
      if (!knows && departed.ticks++ < limit) continue;
      this.removed.delete(id);
      this.tracker.removedPeers.delete(id);
    }
  }

  takeSnapshotRequests(): number[] {
    return this.snapshotRequests.splice(0);
  }

  /** Sends new entries and commit indexes to all members, as far as their windows allow. */
  sendAppends(): void {
    this.tracker.forEach((progress, id) => {
      if (id !== this.context.id) this.sendAppendsTo(id, progress);
    });
  }

  private sendAppendsTo(id: number, progress: Progress): void {
    const { committed } = this.context.log;
    while (this.sendAppend(id, progress, progress.state === 'probe' && progress.sentCommit < committed)) {
      if (progress.state === 'probe') return;
    }
    if (progress.state === 'replicate') this.sendCommit(id, progress, Math.min(progress.match, committed));
  }

  /** One append; an empty one only if `allowEmpty`. False when nothing was sent. */
  private sendAppend(id: number, progress: Progress, allowEmpty: boolean): boolean {
    const { log, options } = this.context;
    if (progress.paused) return false;
    const prevIndex = progress.next - 1;
    const prevTerm = log.term(prevIndex);
    if (prevTerm === undefined) {
      this.requestSnapshot(id, progress);
      return false;
    }
    const entries = prevIndex < log.lastIndex ? log.slice(progress.next, options.maxAppendBytes) : [];
    if (entries.length === 0 && !allowEmpty) return false;
    const lastIndex = prevIndex + entries.length;
    this.context.send({ type: 'append', to: id, prevIndex, prevTerm, entries, commit: log.committed });
    let bytes = 0;
    for (const entry of entries) bytes += entrySize(entry);
    progress.sent(lastIndex, entries.length, bytes);
    progress.sentCommit = Math.max(progress.sentCommit, log.committed);
    return true;
  }

  /** Sends the commit index if the member does not have it yet. If the message is lost, the next heartbeat has it. */
  private sendCommit(id: number, progress: Progress, commit: number): void {
    if (progress.sentCommit >= commit) return;
    progress.sentCommit = commit;
    this.context.send({ type: 'commit', to: id, commit });
  }

  private requestSnapshot(id: number, progress: Progress): void {
    const { snapshot } = this.context;
    // No snapshot for a member that does not answer.
    if (snapshot === undefined || !progress.recentlyActive) return;
    progress.becomeSnapshot(snapshot.index);
    this.snapshotRequests.push(id);
  }

  /**
   * `isIdle`: a member whose answer would say nothing new gets none. One that would not wait for the next gets a `commit`, which keeps it from an
   * election as well and is not answered.
   */
  sendHeartbeats(readSequence: number, isIdle: boolean): void {
    const { committed } = this.context.log;
    this.tracker.forEach((progress, id) => {
      // Beyond its match the member's log may differ from ours, so it must not commit there.
      const commit = Math.min(progress.match, committed);
      if (id === this.context.id) progress.readSequence = readSequence;
      else if (!isIdle) this.context.send({ type: 'heartbeat', to: id, commit, readSequence });
      else if (!this.hasAnswered(progress, readSequence))
        this.context.send({ type: 'heartbeat', to: id, commit, readSequence, idle: true });
      else if (!progress.knowsIdleness) this.context.send({ type: 'commit', to: id, commit });
    });
  }

  /** Whether the member counts for the next check of the quorum already, and has confirmed all entries and reads. */
  private hasAnswered(progress: Progress, readSequence: number): boolean {
    const hasAllEntries = progress.state === 'replicate' && progress.match === this.context.log.lastIndex;
    return progress.recentlyActive && hasAllEntries && progress.readSequence >= readSequence;
  }

  appendResponse(message: MessageOf<'append-response'>): void {
    const { log } = this.context;
    const progress = this.tracker.get(message.from);
    if (progress === undefined) return;
    progress.recentlyActive = true;
    if (message.reject) {
      // From the hint, skip back over whole terms that the member cannot have (dissertation 3.3).
      const candidate =
        message.hintTerm > 0 ? log.lastWithTermUpTo(message.hintIndex, message.hintTerm).index : message.hintIndex;
      if (!progress.refused(message.index, candidate)) return;
      if (progress.state === 'replicate') progress.becomeProbe();
      this.sendAppend(message.from, progress, true);
      return;
    }
    if (message.index > log.lastIndex) throw new ProtocolError(`entry ${message.index} acknowledged, never sent`);
    const advanced = progress.acknowledged(message.index);
    if (!advanced && !(progress.state === 'probe' && progress.match === message.index)) return;
    if (progress.state === 'probe') progress.becomeReplicate();
    else if (progress.state === 'replicate') progress.inflight.freeTo(message.index);
    else if (progress.match >= log.base.index) {
      progress.becomeProbe();
      progress.becomeReplicate();
    }
  }

  heartbeatResponse(message: MessageOf<'heartbeat-response'>): void {
    const { log } = this.context;
    const progress = this.tracker.get(message.from);
    if (progress === undefined) return;
    progress.recentlyActive = true;
    progress.probeSent = false;
    progress.knowsIdleness = message.idle === true;
    progress.readSequence = Math.max(progress.readSequence, message.readSequence);
    if (progress.state === 'replicate' && progress.inflight.full) progress.inflight.freeFirst();
    // Earlier appends may have been lost: even an empty one shows what the member lacks.
    if (progress.match < log.lastIndex || progress.state === 'probe') this.sendAppend(message.from, progress, true);
  }

  /** Messages to this member were lost: probes its log before sending more. */
  unreachable(id: number): void {
    const progress = this.tracker.get(id);
    if (progress?.state === 'replicate') progress.becomeProbe();
  }

  snapshotReport(id: number, delivered: boolean): void {
    const progress = this.tracker.get(id);
    if (progress?.state !== 'snapshot') return;
    if (delivered) progress.becomeProbe();
    else progress.snapshotFailed();
    // The member must restore it first: its answer to the next heartbeat starts the stream.
    progress.probeSent = true;
  }
}
