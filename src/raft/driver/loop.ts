import { messageOf, ShoalError } from '../../model/errors.js';
import type { RaftCore } from '../core/core.js';
import type { Entry, Membership, Message } from '../core/types.js';
import { ReserveFile } from '../log/reserve.js';
import type { RaftStorage } from '../log/storage.js';
import type { SnapshotSettings } from '../node.js';
import type { RaftOptions } from '../options.js';
import { Applier } from './applier.js';
import { CommitNotices } from './commit-notices.js';
import { ConditionWaiters } from './condition-waiters.js';
import { Inbox } from './inbox.js';
import { Persister } from './persister.js';
import { Proposals } from './proposals.js';
import { ReadBarriers } from './read-barriers.js';
import { SnapshotReceiver } from './snapshot-receiver.js';
import { SnapshotSender } from './snapshot-sender.js';
import { StatusPublisher } from './status-publisher.js';
import { TickTimer } from './tick-timer.js';

export interface Timing {
  tick_ms: number;
  requestTimeout_ms: number;
  /** A number that no other run of any member has. */
  session: number;
}

/** For so many ticks without a leader, requests wait for the next one: most elections are shorter. Without a majority clients must be told soon. */
const electionGrace_ticks = 20;

/** Drives one RaftCore: passes messages and ticks to it, and its output to the disk, the network and the state machine. */
export class Loop {
  readonly proposals: Proposals;
  readonly barriers: ReadBarriers;
  readonly waiters = new ConditionWaiters();
  readonly statuses: StatusPublisher;
  readonly reserve: ReserveFile;
  private readonly applier: Applier;
  private readonly persister: Persister;
  private readonly sender: SnapshotSender;
  private readonly receiver: SnapshotReceiver;
  private readonly inbox: Inbox;
  private readonly notices: CommitNotices;
  private readonly defer: (call: () => void) => void;
  private readonly ticks: TickTimer;
  private woken = false;
  private leaderlessTicks = 0;
  private stopped = false;
  private startedAlone = false;
  /** The write to disk in progress. */
  private writing: Promise<void> = Promise.resolve();
  private snapshotting: Promise<void> = Promise.resolve();
  private announcedPeers: { membership: Membership | undefined; departing: number } = {
    membership: undefined,
    departing: 0,
  };

  constructor(
    private readonly options: RaftOptions,
    private readonly core: RaftCore,
    storage: RaftStorage,
    timing: Timing,
  ) {
    const { clock, log, stateMachine } = options;
    this.defer = options.defer ?? queueMicrotask;
    const send = (message: Message) => options.transport.send([message]);
    this.notices = new CommitNotices(clock, (messages) => options.transport.send(messages));
    this.proposals = new Proposals(core, timing.session);
    this.barriers = new ReadBarriers(core, timing.session);
    this.applier = new Applier(core, storage, stateMachine, clock, policyOf(options), (entry, result) =>
      this.applied(entry, result),
    );
    this.sender = new SnapshotSender(core, storage, send, log, options.snapshotChunkBytes ?? 1024 * 1024);
    this.receiver = new SnapshotReceiver(core, storage, send, log);
    this.reserve = new ReserveFile(options.disk, { size_bytes: options.reserveBytes ?? 0, clock, log });
    this.reserve.open(); // after a reboot, no container runs until the log has taken its task
    this.persister = new Persister(
      storage,
      this.reserve,
      this.receiver,
      stateMachine,
      clock,
      log,
      () => this.stopped,
      () => this.wake(),
    );
    this.statuses = new StatusPublisher(core, clock);
    this.inbox = new Inbox(core, this.sender, this.receiver, this.statuses, log, (work) => this.background(work));
    this.ticks = new TickTimer({
      clock,
      tick_ms: timing.tick_ms,
      ticksUntilDue: () => this.ticksUntilDue,
      onTicks: (count) => this.tick(count),
      onLate: () => core.stalled(),
    });
  }

  get isStopped(): boolean {
    return this.stopped;
  }
  /** Index of the last applied entry. */
  get appliedIndex(): number {
    return this.applier.appliedIndex;
  }
  /** Why nothing can be written to disk at the moment. */
  get diskProblem(): string | undefined {
    return this.persister.diskProblem;
  }
  /** See RaftStatus. */
  get isBehind(): boolean {
    const { core } = this;
    return this.diskProblem !== undefined && core.role !== 'leader' && core.lacksOnDisk && !this.knowsAllAlone;
  }
  /** Whether it has applied all that was ever acknowledged, whether or not it leads. */
  get knowsAllAlone(): boolean {
    return this.startedAlone && this.core.isOnlyVoter && this.appliedIndex === this.core.committed;
  }

  /**
   * Starts ticking. A single member is the leader, and has applied its whole log, before this resolves; with a full disk it leads
   * later, as soon as there is space.
   */
  async start(): Promise<void> {
    this.options.transport.start(this.options.self, {
      receive: (messages) => this.receive(messages),
      unreachable: (id) => {
        this.core.unreachable(id);
        this.wake();
      },
    });
    this.ticks.start();
    this.startedAlone = this.core.isOnlyVoter;
    if (!this.startedAlone) return this.wake();
    this.core.commitStored();
    this.core.campaign();
    this.wake();
    await this.waiters.until(() => this.stopped || this.isCaughtUp || (!!this.diskProblem && this.knowsAllAlone));
  }

  /** Whether there is no leader, but probably will be soon. */
  get isElecting(): boolean {
    return this.core.leader === 0 && this.leaderlessTicks < electionGrace_ticks;
  }

  /** Whether no request waits for its outcome. */
  get isIdle(): boolean {
    return this.proposals.isEmpty && this.barriers.isEmpty;
  }

  /** Whether this member leads and has applied its whole log. */
  private get isCaughtUp(): boolean {
    return this.core.role === 'leader' && this.applier.appliedIndex === this.core.lastIndex;
  }

  private get ticksUntilDue(): number {
    const { core, sender, persister } = this;
    if (core.leader === 0 || !this.isIdle || !sender.isEmpty || persister.diskProblem !== undefined) return 1;
    // The tick that starts an election comes alone: after a stall, messages of the leader may be waiting to be read.
    return core.role === 'leader' ? core.ticksUntilDue : Math.max(1, core.ticksUntilDue - 1);
  }

  private tick(count: number): void {
    if (this.stopped) return;
    this.guard(() => {
      const now_ms = this.options.clock.monotonic();
      for (let tick = 0; tick < count; tick++) {
        this.core.tick();
        this.countLeaderlessTicks();
        this.proposals.tick(now_ms);
        this.barriers.tick(now_ms);
        this.sender.tick();
      }
      this.handOverWhenDiskIsFull();
    });
    this.wake();
  }

  private countLeaderlessTicks(): void {
    this.leaderlessTicks = this.core.leader === 0 ? this.leaderlessTicks + 1 : 0;
    if (this.leaderlessTicks !== electionGrace_ticks) return;
    this.proposals.failUnsent();
    this.barriers.failUnsent();
  }

  /** A leader with a full disk accepts no proposals; another member may have space. */
  private handOverWhenDiskIsFull(): void {
    if (this.persister.diskProblem === undefined || this.core.role !== 'leader' || this.core.isTransferring) return;
    try {
      this.core.transferLeadership();
    } catch (error) {
      this.options.log.debug('cannot transfer leadership', { reason: messageOf(error) });
    }
  }

  private receive(messages: readonly Message[]): void {
    if (this.stopped) return;
    this.ticks.catchUp();
    this.guard(() => this.inbox.take(messages));
    this.notices.received(messages, this.core.lastIndex);
    this.wake();
  }

  private background(work: Promise<void>): void {
    work.then(
      () => this.wake(),
      (error) => this.fail(error),
    );
  }

  /** After an error in `call` the state of this member cannot be trusted, so it stops. */
  private guard(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.fail(error);
    }
  }

  private fail(error: unknown): void {
    if (this.stopped) return;
    this.options.log.error('raft stopped after a fatal error', {
      reason: messageOf(error),
      stack: (error as Error).stack,
    });
    this.shutDown();
    this.options.transport.stop().catch(() => {});
    this.options.onFatal?.(error instanceof Error ? error : new Error(messageOf(error)));
  }

  /** Schedules the next round of work, after everything that happens in this moment, so that it is done in batches. */
  wake(): void {
    if (this.woken || this.stopped) return;
    this.woken = true;
    this.defer(() => {
      this.woken = false;
      if (!this.stopped) this.guard(() => this.work());
    });
  }

  private work(): void {
    const { core, persister } = this;
    this.startedAlone &&= core.isOnlyVoter; // another leader may have committed more than this member has heard of
    core.refuseProposals(persister.diskProblem && 'the disk of the leader is full');
    if (this.isBehind) this.barriers.failAll();
    this.proposals.dispatch();
    this.barriers.dispatch();
    this.announcePeers();
    this.sendMessages();
    this.startWriting();
    if (this.applier.run()) this.options.clock.after(0, () => this.wake());
    for (const { request, index } of core.takeReadStates()) {
      this.barriers.confirm(request, index, this.applier.appliedIndex);
    }
    for (const refusal of core.takeRefusals()) this.proposals.refused(refusal);
    for (const id of core.takeSnapshotRequests()) this.background(this.sender.start(id));
    if (this.applier.snapshotDue && persister.diskProblem === undefined) this.startSnapshot();
    this.sendMessages();
    this.statuses.publishChanges(this.isBehind ? 'behind' : persister.diskProblem ? 'full' : 'writable');
    this.waiters.checkAll();
    this.ticks.update();
  }

  private announcePeers(): void {
    const { membership, removedPeers: departing } = this.core;
    if (membership === this.announcedPeers.membership && departing === this.announcedPeers.departing) return;
    this.announcedPeers = { membership, departing };
    this.options.transport.setPeers(this.core.peers);
  }

  private sendMessages(): void {
    this.notices.send(this.core.takeMessages());
  }

  private startWriting(): void {
    const ready = this.core.takeReady();
    if (ready === undefined) return;
    const { snapshot, entries, hardState, messages } = ready;
    const done = () => {
      if (snapshot !== undefined) {
        this.applier.restored(snapshot);
        this.proposals.restored(snapshot.term);
        this.barriers.applied(snapshot.index);
      }
      this.core.synced(ready);
      if (messages.length > 0) this.options.transport.send(messages);
    };
    if (snapshot === undefined && entries.length === 0 && hardState === undefined) {
      done();
      this.startWriting();
      return;
    }
    this.writing = this.persister.persist(ready).then(
      (durable) => {
        if (!durable || this.stopped) return;
        this.guard(done);
        this.wake();
      },
      (error) => this.fail(error),
    );
  }

  private startSnapshot(): void {
    const done = this.options.metrics?.child('raft').startTimer('snapshot_latency_seconds');
    this.snapshotting = this.applier.takeSnapshot().then(
      () => {
        done?.();
        this.wake();
      },
      (error) => {
        if (!this.stopped) this.options.log.error('cannot take a snapshot', { reason: messageOf(error) });
      },
    );
  }

  private applied(entry: Entry, result: unknown): void {
    this.proposals.applied(entry, result);
    this.barriers.applied(entry.index);
  }

  /** Rejects all waiting requests, and cancels timers. A write to disk in progress is completed. */
  shutDown(): void {
    this.stopped = true;
    this.ticks.stop();
    this.notices.flush();
    this.statuses.close();
    this.sender.shutDown();
    this.proposals.failAll();
    this.barriers.failAll();
    this.waiters.failAll(stoppedError());
  }

  setSnapshotPolicy(policy: Partial<SnapshotSettings>): void {
    this.applier.setPolicy(policy);
    this.wake();
  }

  /** Call after `shutDown`; once it resolves, the disk is not used any more. */
  async close(): Promise<void> {
    await this.writing;
    await this.snapshotting;
    await this.receiver.close();
    await this.reserve.close();
  }
}

export function stoppedError(): ShoalError {
  return new ShoalError('unavailable', 'this manager has stopped');
}

function policyOf(options: RaftOptions) {
  return {
    everyEntries: options.snapshotEveryEntries ?? 10_000,
    everyBytes: options.snapshotEveryBytes,
    trailingEntries: options.trailingEntries ?? 500,
    keepOld: 0,
  };
}
