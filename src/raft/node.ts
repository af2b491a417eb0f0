/**
 * The interface of Raft for the rest of the product: proposals go in, are applied in the same order on every member, and return their
 * results.
 *
 * - core/: the protocol as a pure state machine
 * - log/: the write-ahead log and snapshots on disk
 * - driver/: runs the core with disk, network and state machine
 * - transport/, wire/: messages between members over gRPC, and their encoding
 *
 * start-raft.ts puts them together. docs/internals/raft.md describes operation.
 */
export interface RaftNode {
  /**
   * Replicates `data` and resolves with what the state machine's `apply` returned for it here, once it was applied here.
   * Any member may propose: a follower's proposal is forwarded to the leader. Throws ShoalError `no-leader`, `overloaded`,
   * or `unavailable` when the outcome is unknown.
   * `term`: the only term in which it may be accepted. Throws `out-of-sequence` once that is impossible.
   */
  propose(data: Uint8Array, term?: number): Promise<{ index: number; result: unknown }>;

  /** Resolves once everything acknowledged before the call is applied here (ReadIndex, dissertation 6.4). */
  readBarrier(): Promise<void>;

  /**
   * Adds a voter, on the leader only, else `no-leader`. Resolves once it is committed as a learner, so that it can be told its
   * id and start; it is promoted automatically when it has caught up. If the id exists already, changes its address.
   */
  addMember(member: Member): Promise<void>;
  /** Removes a member, on the leader only, else `no-leader`; resolves once that is committed. The leader may remove itself. */
  removeMember(id: number): Promise<void>;
  /** Hands leadership to `id`, or to the most advanced voter; resolves when this node is not the leader any more. */
  transferLeadership(id?: number): Promise<void>;

  /**
   * Lets the log use more of its reserve for a while, for a change that frees disk space. If the disk is full, it resolves once this member takes
   * proposals again, or has waited a few seconds for that.
   */
  openReserve(): Promise<void>;

  /** Changes the given settings. */
  setSnapshotPolicy(policy: Partial<SnapshotSettings>): void;

  status(): RaftStatus;
  /** Calls back after every change of leader, term, membership, `diskProblem` or `isBehind`; the returned function unsubscribes. */
  onStatus(call: (status: RaftStatus) => void): () => void;

  /** Flushes and stops; there are no callbacks afterwards. With `handOver` a leader transfers its leadership first. */
  stop(options?: { handOver?: boolean }): Promise<void>;
}

/** Settings of the cluster for the snapshots of its managers. */
export interface SnapshotSettings {
  /** A snapshot is taken after this many applied entries. */
  everyEntries: number;
  /** Number of entries kept for slow followers after a snapshot; fewer if they exceed 16 MiB. */
  trailingEntries: number;
  /** Number of older snapshots kept on disk, with the log since the oldest of them. */
  keepOld: number;
}

export interface Member {
  /** Raft's id of the member: positive, never used twice in a cluster. */
  id: number;
  /** The id of its node in the cluster. */
  nodeID: string;
  /** host:port where its peers reach it. */
  address: string;
}

export interface RaftStatus {
  id: number;
  term: number;
  role: 'follower' | 'pre-candidate' | 'candidate' | 'leader';
  /** 0 if unknown. */
  leader: number;
  commitIndex: number;
  appliedIndex: number;
  members: readonly (Member & { learner: boolean })[];
  /** On a leader: milliseconds since the last message of each other member. */
  silence_ms: ReadonlyMap<number, number>;
  /** On a member that followed a leader and has none now: milliseconds since that one's last message. */
  lostLeaderSilence_ms?: number;
  /** Why nothing can be written to disk at the moment. */
  diskProblem?: string;
  /** Because of that it cannot follow the others: its state stays as it is, and `readBarrier` throws. */
  isBehind?: boolean;
}

/** What the log is applied to. Entries are applied one at a time, in order of index, each exactly once after a restore. */
export interface StateMachine {
  apply(index: number, data: Uint8Array): unknown;
  /** The whole state as of the last applied index, as chunks; must not see later writes while it is being read. */
  snapshot(): AsyncIterable<Uint8Array>;
  /** Replaces the whole state. */
  restore(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void>;
}
