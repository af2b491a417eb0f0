import type { Clock } from '../../model/async/clock.js';
import type { RaftCore } from '../core/core.js';
import { type Entry, entrySize, type SnapshotMeta } from '../core/types.js';
import type { RaftStorage } from '../log/storage.js';
import type { SnapshotSettings, StateMachine } from '../node.js';

/** Applying pauses after this long, so that messages and timers are not delayed. */
const slice_ms = 20;
const batchBytes = 64 * 1024;
/** Maximum size of the entries kept after a snapshot: 500 entries with a thousand tasks each would need as much memory as the snapshot. */
const trailingBytes = 16 * 1024 * 1024;

export interface SnapshotPolicy extends SnapshotSettings {
  /** Undefined: see `logBytes_max`. */
  everyBytes: number | undefined;
}

/** The log is held in memory, so a small cluster keeps it short. A large one spends at most an eighth of its writes on snapshots, up to 64 MiB. */
function logBytes_max(snapshotBytes: number): number {
  return Math.min(Math.max(8 * snapshotBytes, 8 * 1024 * 1024), 64 * 1024 * 1024);
}

/** Applies committed entries to the state machine in order, and takes snapshots of it. */
export class Applier {
  /** Index of the last applied entry. */
  appliedIndex: number;
  private bytesSinceSnapshot = 0;
  /** Of the last snapshot that this run has taken. */
  private snapshotBytes = 0;
  private saving = false;
  /** Takes no snapshot before this index: after a failure, the next attempt waits for some more entries. */
  private notBefore = 0;

  constructor(
    private readonly core: RaftCore,
    private readonly storage: RaftStorage,
    private readonly stateMachine: StateMachine,
    private readonly clock: Clock,
    private policy: SnapshotPolicy,
    private readonly applied: (entry: Entry, result: unknown) => void,
  ) {
    this.appliedIndex = core.applied;
  }

  /** True when there is more to apply. */
  run(): boolean {
    const until_ms = this.clock.monotonic() + slice_ms;
    while (this.core.hasCommitted) {
      for (const entry of this.core.takeCommitted(batchBytes)) this.apply(entry);
      if (this.clock.monotonic() >= until_ms) return this.core.hasCommitted;
    }
    return false;
  }

  private apply(entry: Entry): void {
    const result = entry.type === 'normal' ? this.stateMachine.apply(entry.index, entry.data) : undefined;
    this.appliedIndex = entry.index;
    this.bytesSinceSnapshot += entrySize(entry);
    this.applied(entry, result);
  }

  /** Takes effect when it is next checked whether a snapshot is due. */
  setPolicy(changed: Partial<SnapshotPolicy>): void {
    this.policy = { ...this.policy, ...changed };
    this.notBefore = 0;
  }

  /** The state machine was restored from a snapshot. */
  restored(meta: SnapshotMeta): void {
    this.appliedIndex = meta.index;
    this.bytesSinceSnapshot = 0;
  }

  get snapshotDue(): boolean {
    const { core, policy } = this;
    if (this.saving || this.appliedIndex !== core.applied || this.appliedIndex < this.notBefore) return false;
    const entries = this.appliedIndex - (core.snapshot?.index ?? 0);
    const everyBytes = policy.everyBytes ?? logBytes_max(this.snapshotBytes);
    return entries > 0 && (entries >= policy.everyEntries || this.bytesSinceSnapshot >= everyBytes);
  }

  /** Writes a snapshot of the current state, and compacts the log. If the disk fails, it throws, and nothing has changed. */
  async takeSnapshot(): Promise<void> {
    const { core, storage, policy } = this;
    this.saving = true;
    this.bytesSinceSnapshot = 0;
    this.notBefore = this.appliedIndex + Math.ceil(policy.everyEntries / 10);
    try {
      const meta = core.describeSnapshot();
      // Started before any other entry can be applied, so that the snapshot has exactly this state.
      const chunks = this.stateMachine.snapshot()[Symbol.asyncIterator]();
      const first = chunks.next();
      await storage.saveSnapshot(meta, this.counted(chunks, first));
      this.notBefore = 0;
      core.snapshotTaken(meta, { entries: policy.trailingEntries, bytes: trailingBytes });
      // A snapshot of the leader may have arrived in the meantime. Until it is installed, a restart begins with this one.
      const newest = core.restoring ? meta : (core.snapshot ?? meta);
      await storage.compact(newest, Math.min(core.firstIndex - 1, newest.index), this.policy.keepOld);
    } finally {
      this.saving = false;
    }
  }

  private async *counted(
    chunks: AsyncIterator<Uint8Array>,
    first: Promise<IteratorResult<Uint8Array>>,
  ): AsyncIterable<Uint8Array> {
    this.snapshotBytes = 0;
    for (let next = await first; next.done !== true; next = await chunks.next()) {
      this.snapshotBytes += next.value.length;
      yield next.value;
    }
  }
}
