import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { messageOf } from '../../model/errors.js';
import type { Ready } from '../core/core.js';
import type { ReserveFile } from '../log/reserve.js';
import type { RaftStorage } from '../log/storage.js';
import { isDiskFull } from '../log/write-ahead-log.js';
import type { StateMachine } from '../node.js';
import type { SnapshotReceiver } from './snapshot-receiver.js';

const retry_ms = 500;
/** Two blocks, which most writes fit in. It doubles until the write succeeds. */
const release_bytes_first = 8 * 1024;

/** Writes one Ready after the other to disk. While the disk is full it takes space from the reserve, and then retries; any other failure is final. */
export class Persister {
  /** Why nothing can be written at the moment. */
  diskProblem: string | undefined;

  constructor(
    private readonly storage: RaftStorage,
    private readonly reserve: ReserveFile,
    private readonly receiver: SnapshotReceiver,
    private readonly stateMachine: StateMachine,
    private readonly clock: Clock,
    private readonly log: Logger,
    private readonly stopping: () => boolean,
    /** Called when `diskProblem` is set or cleared. */
    private readonly onProblemChange: () => void,
  ) {}

  /** Resolves when all of it is durable, and a snapshot in it restored; false when the node stopped first. */
  async persist(ready: Ready): Promise<boolean> {
    const { snapshot, entries, hardState } = ready;
    if (snapshot !== undefined) {
      const incoming = this.receiver.acceptedFile(snapshot);
      if (!(await this.untilDone(() => this.storage.placeIncoming(incoming)))) return false;
      this.receiver.placed();
    }
    if (snapshot !== undefined || entries.length > 0 || hardState !== undefined) {
      const reset = snapshot === undefined ? undefined : { index: snapshot.index, term: snapshot.term };
      if (!(await this.untilDone(() => this.storage.append({ reset, entries, hardState })))) return false;
    }
    if (snapshot !== undefined) await this.stateMachine.restore(snapshot.index, this.storage.chunks(snapshot));
    return true;
  }

  private async untilDone(write: () => Promise<void>): Promise<boolean> {
    let release_bytes = release_bytes_first;
    for (;;) {
      try {
        await write();
        if (this.diskProblem !== undefined) {
          this.diskProblem = undefined;
          this.log.info('the disk is writable again');
          this.onProblemChange();
        }
        return true;
      } catch (error) {
        if (!isDiskFull(error)) throw error;
        const isReleased = await this.reserve.release(release_bytes);
        release_bytes = isReleased ? 2 * release_bytes : release_bytes_first;
        if (isReleased) continue;
        if (this.diskProblem === undefined) {
          this.diskProblem = `the disk of this manager is full: ${messageOf(error)}; free disk space for its state directory`;
          this.log.error('the disk is full', { reason: messageOf(error) });
          this.onProblemChange();
        }
      }
      await new Promise<void>((resolve) => this.clock.after(retry_ms, resolve));
      if (this.stopping()) return false;
    }
  }
}
