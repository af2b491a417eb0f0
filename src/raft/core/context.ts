import type { Random } from '../../model/random.js';
import type { Configurations } from './configurations.js';
import type { RaftLog } from './log.js';
import type { Message, SnapshotMeta } from './types.js';

export interface CoreOptions {
  readonly id: number;
  /** Ticks without a leader before an election: the timeout is random, between this and twice this. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** The same while nothing is proposed. Each heartbeat wakes every member, which is most of what an idle one costs. */
  readonly idleHeartbeatTicks: number;
  /** Bytes of entries in one append; a single entry may be larger. */
  readonly maxAppendBytes: number;
  /** Unacknowledged appends to one member. Only one or two make larger batches, but cut throughput to a third. */
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
  /** Maximum size of a leader's uncommitted entries; beyond it proposals are refused. */
  readonly maxUncommittedBytes: number;
  readonly random: Random;
}

export const defaultLimits = {
  electionTicks: 10,
  heartbeatTicks: 1,
  idleHeartbeatTicks: 1,
  maxAppendBytes: 1024 * 1024,
  maxInflightMessages: 256,
  maxInflightBytes: 8 * 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
} as const;

type WithoutSender<T> = T extends unknown ? Omit<T, 'from' | 'term'> : never;
export type Outgoing = WithoutSender<Message>;

/** Shared by the parts of the core. */
export interface Context {
  readonly options: CoreOptions;
  readonly id: number;
  readonly term: number;
  readonly log: RaftLog;
  readonly configurations: Configurations;
  /** The latest snapshot on this member's disk. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Sends at once, in the current term. Only for messages that do not depend on unfinished writes to disk. */
  send(message: Outgoing): void;
}
