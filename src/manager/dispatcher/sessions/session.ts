import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../../model/async/clock.js';
import { missedHeartbeats_max, periodsPerIdleHeartbeat } from '../../../model/node/heartbeats.js';
import type { FromNode, ToNodeInit } from '../../../model/types.js';

export type SessionCall = grpc.ServerDuplexStream<FromNode, ToNodeInit>;

const unreadMessages_max = 2_000; // messages; a node that stops reading is disconnected before it uses up the manager's memory

export interface NodeSessionOptions {
  call: SessionCall;
  clock: Clock;
  heartbeat_ms: number;
  /** Of the node: see RaftLiveness. */
  raftSilence_ms(): number | undefined;
}

/** One node's session: its stream, its last sign of life, and the routes that it has applied. */
export class Session {
  /** Tasks that get no new connections, but to which the node still has open ones. */
  tasksWithConnections: ReadonlySet<string> = new Set();
  /** Whether the node has said that its routes end with this session. */
  removesRoutes = false;
  /** Whether the node has asked for a lease in this session. It must leave a lost manager before that ends, so its period is never lengthened. */
  holdsLeases = false;
  /** See `connectedTasks`. */
  possibleFormerTasks: readonly string[] | undefined;
  private readonly call: SessionCall;
  private readonly clock: Clock;
  private readonly raftSilence_ms: () => number | undefined;
  private lastActivity_ms: number;
  /** The heartbeat period that the node was last sent. */
  private announcedHeartbeat_ms: number;
  /** The same at its last message: it may have been silent for that long when a shorter one is sent. */
  private followedHeartbeat_ms: number;
  private sentRevision = 0;
  private ackedRevision = 0;
  private ended = false;

  constructor(
    readonly nodeID: string,
    /** Raft index of the registration. Messages under an older epoch are ignored. */
    readonly epoch: number,
    { call, clock, heartbeat_ms, raftSilence_ms }: NodeSessionOptions,
  ) {
    this.call = call;
    this.clock = clock;
    this.raftSilence_ms = raftSilence_ms;
    this.lastActivity_ms = clock.monotonic();
    this.announcedHeartbeat_ms = this.followedHeartbeat_ms = heartbeat_ms;
  }

  send(message: ToNodeInit): void {
    if (this.ended) return;
    this.call.write(message);
    if (this.call.writableLength > unreadMessages_max)
      this.call.destroy(new Error('the node is not reading its session stream'));
  }

  recordActivity(): void {
    this.followedHeartbeat_ms = this.announcedHeartbeat_ms;
    this.lastActivity_ms = this.clock.monotonic();
  }

  /** Answers a heartbeat, with the period that the node must keep from now on. */
  acknowledge(heartbeat_ms: number): void {
    this.followedHeartbeat_ms = heartbeat_ms;
    this.send({ HeartbeatAck: this.announce(heartbeat_ms) });
  }

  recordLeaseRequest(configured_ms: number): void {
    if (!this.holdsLeases && this.announcedHeartbeat_ms > configured_ms) this.acknowledge(configured_ms);
    this.holdsLeases = true;
  }

  requestHeartbeat(heartbeat_ms: number): void {
    this.send({ HeartbeatRequest: this.announce(heartbeat_ms) });
  }

  private announce(heartbeat_ms: number): { HeartbeatPeriod: number } {
    this.announcedHeartbeat_ms = heartbeat_ms;
    return { HeartbeatPeriod: Math.round(heartbeat_ms * 1e6) };
  }

  /** Whether Raft stands in for the node's heartbeats now. */
  get isPaused(): boolean {
    return this.raftSilence_ms() === 0;
  }

  /** For how long there has been no sign that the node lives. Raft's count only as long as the node's rare heartbeats show that the session works. */
  get silent_ms(): number {
    const sinceMessage_ms = this.clock.monotonic() - this.lastActivity_ms;
    const pause_ms_max = missedHeartbeats_max * periodsPerIdleHeartbeat * this.followedHeartbeat_ms;
    const sinceRaft_ms = Math.max(this.raftSilence_ms() ?? sinceMessage_ms, sinceMessage_ms - pause_ms_max);
    return Math.min(sinceMessage_ms, sinceRaft_ms);
  }

  /** Whether the node has missed too many heartbeats. A shorter period counts only once the node knows it. */
  hasExpired(heartbeat_ms: number): boolean {
    return this.silent_ms >= missedHeartbeats_max * Math.max(heartbeat_ms, this.followedHeartbeat_ms);
  }

  recordSentRoutes(revision: number): void {
    this.sentRevision = revision;
  }

  /** Revisions that the node was never sent are not accepted. */
  recordAppliedRoutes(revision: number, busy: Iterable<string>): void {
    this.ackedRevision = Math.max(this.ackedRevision, Math.min(revision, this.sentRevision));
    this.tasksWithConnections = new Set(busy);
  }

  /** The newest routes that the node has applied. */
  get appliedRevision(): number {
    return this.ackedRevision;
  }

  /** The index of the store up to which the node has applied all routes; `index` is the present one. */
  routesAppliedUpTo(index: number): number {
    return this.ackedRevision === this.sentRevision ? index : this.ackedRevision;
  }

  /** Whether it holds back no task: it has ended, or the node has applied all routes and has no connections to tasks outside them. */
  get isSettled(): boolean {
    return this.ended || (this.ackedRevision === this.sentRevision && this.tasksWithConnections.size === 0);
  }

  /** Ends the stream. An error is sent to the node. */
  end(error?: Partial<grpc.StatusObject>): void {
    if (this.ended) return;
    this.ended = true;
    if (error === undefined) this.call.end();
    else this.call.emit('error', error);
  }
}
