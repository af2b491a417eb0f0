import { isDeepStrictEqual } from 'node:util';
import { exponentialDelay } from '../../model/async/backoff.js';
import type { Clock } from '../../model/async/clock.js';
import { restartWindow_ms } from '../../model/node/restart-window.js';
import type { PeerStatus } from '../../model/status/local-status.js';
import type { LiveTasks, PeerTasksClient } from '../../model/types.js';
import { type Corrections, LiveEndpoints, type SentEndpoints } from './live-endpoints.js';
import { TaskStream } from './task-stream.js';

/** The tasks of this node. */
export interface OwnTasks {
  /** The same object until they change. */
  readonly current: LiveTasks;
  /** Returns the unsubscribe function. */
  onChange(call: () => void): () => void;
}

export interface TaskWatchOptions {
  nodeID: string;
  own: OwnTasks;
  sent(): SentEndpoints;
  /** The reachable peers that this node sends to: host:port of their cluster ports, by node id. */
  peers(): ReadonlyMap<string, string>;
  connect(nodeID: string, address: string): PeerTasksClient;
  /** There are other `endpoints`, or other `unobserved` nodes. */
  onChange(): void;
  clock: Clock;
}

const round_ms = 1_000;
/** A node that only moves to another manager asks nobody. */
const firstRound = 2;
/** A manager that is back has outdated routes until the other nodes have reconnected and reported. */
const lingerRounds = 15;
/** Each is a TLS handshake. */
const opensPerRound_max = 16;
/** Further peers take turns. */
const streams_max = 128;
const retryRounds_max = 8;
/** So that a peer that 5,000 nodes send to keeps up with their handshakes. */
const busyRounds = 60;
/** Ends before the kernel of a stopped daemon turns clients away, however late the first and the last attempt were. */
const daemonRestartRounds = restartWindow_ms / round_ms - retryRounds_max - firstRound;

interface AskedPeer {
  dueRound: number;
  failures: number;
  isReporting?: boolean;
  refusedSinceRound?: number | undefined;
}

/** Follows the tasks that this node sends to, for as long as no manager does (docs/decisions/0089-nodes-without-managers.md). */
export class TaskWatch {
  private readonly asked = new Map<string, AskedPeer>();
  /** The oldest first. */
  private readonly streams = new Map<string, TaskStream>();
  /** By node id. */
  private readonly corrections = new Map<string, Corrections>();
  /** As of the loss of the session: tasks that a manager adds later may be newer than a report. */
  private sent: SentEndpoints | undefined;
  private round = 0;
  /** Set once a manager is back. */
  private lastRound: number | undefined;
  private cancelRound: (() => void) | undefined;
  private unsubscribe = () => {};
  /** Nodes that cannot see their own tasks, because their engine or daemon is down. */
  readonly unobserved = new Set<string>();
  /** Undefined while the managers' routes count as they are. */
  endpoints: LiveEndpoints | undefined;

  constructor(private readonly options: TaskWatchOptions) {}

  /** The session is lost. */
  begin(): void {
    const { own, nodeID, clock } = this.options;
    this.lastRound = undefined;
    this.disconnect(); // after a short session, all reports are compared with its routes
    this.unsubscribe = own.onChange(() => this.record(nodeID, own.current));
    this.cancelRound ??= clock.after(round_ms, () => this.runRound());
  }

  /** A manager is back. */
  finish(): void {
    if (this.round < firstRound) this.close();
    else this.lastRound = this.round + lingerRounds;
  }

  stateOf(nodeID: string): PeerStatus['State'] {
    if (this.unobserved.has(nodeID)) return 'unobserved';
    return this.asked.get(nodeID)?.isReporting ? 'reporting' : 'unknown';
  }

  close(): void {
    this.cancelRound?.();
    this.cancelRound = undefined;
    this.round = 0;
    this.disconnect();
    for (const known of [this.asked, this.corrections, this.unobserved]) known.clear();
    if (this.endpoints === undefined) return;
    this.endpoints = undefined;
    this.options.onChange();
  }

  private disconnect(): void {
    this.unsubscribe();
    for (const stream of this.streams.values()) stream.close();
    this.streams.clear();
    this.sent = undefined;
  }

  private runRound(): void {
    const { own, nodeID, clock } = this.options;
    if (++this.round === this.lastRound) return void this.close();
    this.cancelRound = clock.after(round_ms, () => this.runRound());
    this.record(nodeID, own.current);
    for (const stream of this.streams.values()) stream.ping();
    if (this.round >= firstRound) this.openStreams();
  }

  /** Those first that have waited longest. Each node begins behind its own id, so that not all ask the same peers at once. */
  private openStreams(): void {
    const rank = (id: string) => `${id > this.options.nodeID ? 0 : 1}${id}`;
    const due = [...this.options.peers()]
      .filter(([id]) => this.lastRound === undefined || this.corrections.has(id) || this.unobserved.has(id))
      .map(([id, address]) => ({
        id,
        address,
        peer: this.asked.getOrInsertComputed(id, () => ({ dueRound: 0, failures: 0 })),
      }))
      .filter(({ id, peer }) => !this.streams.has(id) && peer.dueRound <= this.round)
      .sort((a, b) => a.peer.dueRound - b.peer.dueRound || (rank(a.id) < rank(b.id) ? -1 : 1));
    for (const { id, address, peer } of due.slice(0, opensPerRound_max)) this.open(id, address, peer);
    for (const [id, stream] of [...this.streams].slice(0, -streams_max)) {
      stream.close();
      this.streams.delete(id);
    }
  }

  private open(id: string, address: string, peer: AskedPeer): void {
    peer.dueRound = this.round;
    const stream = new TaskStream(this.options.connect(id, address), {
      onReport: (report) => {
        peer.failures = 0;
        peer.isReporting = true;
        peer.refusedSinceRound = undefined;
        this.record(id, report);
      },
      onEnd: (end) => {
        this.streams.delete(id);
        peer.isReporting &&= end === 'busy';
        peer.dueRound =
          this.round + (end === 'busy' ? busyRounds : exponentialDelay(++peer.failures, 1, retryRounds_max));
        if (end !== 'refused') return; // perhaps a firewall: its tasks stay as they were
        peer.refusedSinceRound ??= this.round;
        if (this.round - peer.refusedSinceRound >= daemonRestartRounds) this.record(id, undefined);
      },
    });
    this.streams.set(id, stream);
  }

  /** `report`: undefined if the node's daemon is down. */
  private record(id: string, report: LiveTasks | undefined): void {
    const { nodeID } = this.options;
    const listsTasks = report !== undefined && !report.IsUnassigned;
    const isUnobserved = !listsTasks || report.IsEngineDown;
    const before: Corrections = this.corrections.get(id) ?? new Map();
    this.sent ??= this.options.sent();
    const found = listsTasks ? this.sent.compare(id, report, id === nodeID) : before;
    if (isDeepStrictEqual(found, before) && isUnobserved === this.unobserved.has(id)) return;
    if (found.size > 0) this.corrections.set(id, found);
    else this.corrections.delete(id);
    if (isUnobserved) this.unobserved.add(id);
    else this.unobserved.delete(id);
    this.endpoints = new LiveEndpoints(nodeID, new Map([...this.corrections.values()].flatMap((some) => [...some])));
    this.options.onChange();
  }
}
