import type { Clock } from '../../model/async/clock.js';
import type { RaftCore } from '../core/core.js';
import type { RaftStatus } from '../node.js';

/** `behind`: it is full, and the other members go on. */
type DiskState = 'writable' | 'full' | 'behind';
type PublishedStatus = Pick<RaftCore, 'role' | 'leader' | 'term' | 'membership'>;

/** Reports the status of this member, and its changes to listeners. */
export class StatusPublisher {
  private readonly listeners = new Set<() => void>();
  private readonly lastHeard_ms = new Map<number, number>();
  private leadingSince_ms = 0;
  /** The last leader other than this member. A follower gets messages from its leader all the time. */
  private lastLeader = 0;
  /** Whether that was the last leader of all. */
  private hasFollowed = false;
  private published: PublishedStatus;
  private publishedDisk: DiskState = 'writable';

  constructor(
    private readonly core: RaftCore,
    private readonly clock: Clock,
  ) {
    this.published = this.snapshot();
  }

  recordActivity(id: number): void {
    this.lastHeard_ms.set(id, this.clock.monotonic());
  }

  currentStatus(appliedIndex: number): RaftStatus {
    const { core } = this;
    const { voters, learners } = core.membership;
    const members = [
      ...voters.map((member) => ({ ...member, learner: false })),
      ...learners.map((member) => ({ ...member, learner: true })),
    ];
    const silence_ms = new Map<number, number>();
    if (core.role === 'leader') {
      const now_ms = this.clock.monotonic();
      for (const { id } of members) {
        // Before this member led, only the former leader sent messages to it regularly, so only its silence may have begun earlier.
        const since_ms = id === this.lastLeader ? 0 : this.leadingSince_ms;
        const heard_ms = Math.max(this.lastHeard_ms.get(id) ?? this.leadingSince_ms, since_ms);
        if (id !== core.id) silence_ms.set(id, now_ms - heard_ms);
      }
    }
    const { id, term, role, leader, committed } = core;
    const status = { id, term, role, leader, commitIndex: committed, appliedIndex, members, silence_ms };
    const heard_ms = leader === 0 && this.hasFollowed ? this.lastHeard_ms.get(this.lastLeader) : undefined;
    return heard_ms === undefined ? status : { ...status, lostLeaderSilence_ms: this.clock.monotonic() - heard_ms };
  }

  private snapshot(): PublishedStatus {
    const { role, leader, term, membership } = this.core;
    return { role, leader, term, membership };
  }

  /** Calls the listeners if role, leader, term, membership or the state of the disk changed since the last time. */
  publishChanges(disk: DiskState): void {
    const { published, core } = this;
    const same = published.role === core.role && published.leader === core.leader && published.term === core.term;
    if (same && published.membership === core.membership && disk === this.publishedDisk) return;
    this.publishedDisk = disk;
    this.published = this.snapshot();
    if (core.leader !== 0) this.hasFollowed = core.leader !== core.id;
    if (core.leader !== 0 && core.leader !== core.id) this.lastLeader = core.leader;
    if (published.role !== 'leader' && core.role === 'leader') this.leadingSince_ms = this.clock.monotonic();
    for (const call of [...this.listeners]) call();
  }

  listen(call: () => void): () => void {
    this.listeners.add(call);
    return () => this.listeners.delete(call);
  }

  close(): void {
    this.listeners.clear();
  }
}
