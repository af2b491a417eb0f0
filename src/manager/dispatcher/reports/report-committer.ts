import type { Logger } from 'winston';
import { type Clock, timestamp } from '../../../model/async/clock.js';
import { codeOf, type ErrorCode, messageOf } from '../../../model/errors.js';
import type { NodeInit, OperationInit, TaskStatus } from '../../../model/types.js';
import type { Proposer } from '../../../store/view.js';
import { ReportBuffer } from './report-buffer.js';

const transaction_bytes_max = 192 * 1024; // about a thousand reports, which every manager applies without a pause
const retry_ms = 100;

/** Errors after which the same transaction can succeed. Reports are merged, so committing one twice does no harm. */
const retryableCodes: readonly ErrorCode[] = ['unavailable', 'overloaded', 'no-leader'];

/**
 * Commits the reports of nodes in batches: while one transaction is being committed, the next reports collect. A report is retried until it
 * is committed or `clear` is called.
 */
export class ReportCommitter {
  private readonly buffer = new ReportBuffer();
  private running = false;
  private stopped = false;
  /** The last error, so that it is logged once and not ten times a second while a disk is full. */
  private lastError: ErrorCode | undefined;
  /** Incremented by `clear`: batches from before are not retried. */
  private generation = 0;

  constructor(
    private readonly proposer: Proposer,
    private readonly clock: Clock,
    private readonly log: Logger,
  ) {}

  addTask(id: string, status: TaskStatus, size_bytes: number): void {
    if (this.stopped) return;
    this.buffer.addTask(id, status, size_bytes);
    if (!this.running) void this.run();
  }

  addNode(node: NodeInit & { ID: string }): void {
    if (this.stopped) return;
    this.buffer.addNode(node);
    if (!this.running) void this.run();
  }

  /** Discards all reports. */
  clear(): void {
    this.generation += 1;
    this.buffer.take(Number.POSITIVE_INFINITY);
  }

  stop(): void {
    this.stopped = true;
    this.clear();
  }

  private async run(): Promise<void> {
    this.running = true;
    await new Promise(setImmediate); // includes what arrives in this turn of the event loop
    for (;;) {
      const batch = this.buffer.take(transaction_bytes_max);
      if (batch.length === 0) break;
      await this.commit(batch);
    }
    this.running = false;
  }

  private async commit(operations: OperationInit[]): Promise<void> {
    const { generation } = this;
    while (generation === this.generation) {
      const errorCode = await this.attempt(operations);
      if (errorCode === undefined) return;
      if (!retryableCodes.includes(errorCode)) return this.split(operations);
      await new Promise<void>((resolve) => this.clock.after(retry_ms, resolve));
    }
  }

  /** One invalid report must not block the others. */
  private async split(operations: OperationInit[]): Promise<void> {
    if (operations.length === 1) return;
    const middle = Math.ceil(operations.length / 2);
    await this.commit(operations.slice(0, middle));
    await this.commit(operations.slice(middle));
  }

  private async attempt(Operations: OperationInit[]): Promise<ErrorCode | undefined> {
    try {
      await this.proposer.propose({ Operations, Origin: 'dispatcher', Time: timestamp(this.clock) });
      this.lastError = undefined;
      return undefined;
    } catch (error) {
      const code = codeOf(error);
      if (code !== this.lastError) {
        this.log.warn('cannot commit node reports', {
          code,
          reason: messageOf(error),
          reports: Operations.length,
        });
      }
      this.lastError = code;
      return code;
    }
  }
}
