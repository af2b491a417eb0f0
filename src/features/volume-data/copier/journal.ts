import { closeSync, openSync, readSync } from 'node:fs';
import type { CopyState } from './copy-state.js';
import { writeFully } from './disk-table.js';
import type { RecordSource } from './records.js';
import { startWriteBack } from './system-calls.js';

const batch_bytes = 256 * 1024;
const writeBackEvery_bytes = 8 * 1024 ** 2;

/** Keeps the records of passes as they came, in a file for each pass that changes something. */
export class JournalWriter {
  private readonly batch = Buffer.allocUnsafeSlow(batch_bytes);
  private batched = 0;
  private file: { fd: number; size: number; writtenBack: number } | undefined;
  private files = 0;

  constructor(
    private readonly state: CopyState,
    private readonly onWrite: (bytes: number) => void,
  ) {}

  add(record: Buffer): void {
    if (this.batched + record.length > batch_bytes) this.writeBatch();
    if (record.length > batch_bytes) this.write(record);
    else this.batched += record.copy(this.batch, this.batched);
  }

  /** `record` is the one that ends it. The pass is on disk afterwards. */
  async endPass(record: Buffer): Promise<void> {
    if (!this.file && this.batched === 0) return;
    this.add(record);
    this.writeBatch();
    const { fd } = this.file as { fd: number };
    await this.state.flush(fd);
    closeSync(fd);
    this.file = undefined;
  }

  /** Lets go of a pass that has not ended, so that its room can be freed. */
  close(): void {
    if (this.file) closeSync(this.file.fd);
    this.file = undefined;
  }

  private writeBatch(): void {
    this.write(this.batch.subarray(0, this.batched));
    this.batched = 0;
  }

  private write(bytes: Buffer): void {
    this.file ??= { fd: openSync(this.state.journalFile(++this.files), 'wx', 0o600), size: 0, writtenBack: 0 };
    const { file } = this;
    writeFully(file.fd, bytes, file.size);
    file.size += bytes.length;
    this.onWrite(bytes.length);
    if (file.size - file.writtenBack < writeBackEvery_bytes) return;
    startWriteBack(file.fd);
    file.writtenBack = file.size;
  }
}

export const journalSource = (fd: number): RecordSource => ({
  read(into, at) {
    const length = readSync(fd, into, at, Math.min(into.length - at, batch_bytes), null);
    if (length === 0) throw new Error('the journal of the copy is damaged: it ends too early');
    return length;
  },
});
