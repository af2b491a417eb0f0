import type { Runtime } from '../model/runtime.js';
import type { CoreOptions } from './core/context.js';
import type { Disk } from './log/disk.js';
import type { RecordCipher } from './log/record-cipher.js';
import type { Member, StateMachine } from './node.js';
import type { Transport } from './transport/transport.js';

/** The parts and settings of one member of a Raft group. */
export interface RaftOptions extends Runtime {
  self: Member;
  /** The member's own directory, see log/node-disk.ts. Existing data takes precedence over `bootstrap`. */
  disk: Disk;
  /** Encrypts the log and the snapshots on the disk; without it they are not encrypted. Members may have different ciphers. */
  cipher?: RecordCipher;
  transport: Transport;
  /** Empty; it is restored from the snapshot and the log before `startRaft` resolves (as far as known to be committed). */
  stateMachine: StateMachine;
  /** The member has stopped after a fatal error: its disk failed, or its state contradicts the protocol. */
  onFatal?: (error: Error) => void;
  /** For a new cluster only: its first voters, the same on each of them. Members that join later have none. */
  bootstrap?: readonly Member[];
  /** The member's log was created by `initialiseLog`, or it took part before. Its log must exist then, or it does not start. */
  isRestart?: boolean;
  /** The survivor of a lost majority becomes the only member; it keeps everything in its log. */
  forceNewCluster?: boolean;
  /** Length of a tick in milliseconds; the heartbeat goes out every tick. 100 when absent. */
  tick_ms?: number;
  /** A follower starts an election after one to two times this without a leader. Default: 10 ticks. */
  electionTimeout_ms?: number;
  /** A snapshot is taken after this many applied entries. 10,000 when absent (Docker's SnapshotInterval). */
  snapshotEveryEntries?: number;
  /** ... or after this many bytes of them. When absent, 8 to 64 MiB, by the size of the last snapshot. */
  snapshotEveryBytes?: number;
  /** A snapshot travels in chunks of this many bytes. 1 MiB when absent. */
  snapshotChunkBytes?: number;
  /** Entries kept behind a snapshot for slow followers. 500 when absent (Docker's LogEntriesForSlowFollowers); 16 MiB of them at most. */
  trailingEntries?: number;
  /** Timeout of proposals and reads. 5,000 when absent. */
  requestTimeout_ms?: number;
  /**
   * Calls back after everything that has arrived was processed, so that it is handled as one batch: `setImmediate` where requests and
   * messages arrive over sockets. `queueMicrotask` when absent.
   */
  defer?: (call: () => void) => void;
  /** Limits of messages between members; see defaultLimits in core/context.ts. */
  limits?: Partial<Omit<CoreOptions, 'id' | 'random' | 'electionTicks'>>;
  /** Disk space that is held for the log: see log/reserve.ts. None when absent. */
  reserveBytes?: number;
  /** Size of a log segment in bytes. 16 MiB when absent. */
  segmentBytes?: number;
}
