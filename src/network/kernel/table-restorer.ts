import type { Clock } from '../../model/async/clock.js';
import { tableName } from './identifiers.js';

export interface TableRestorerOptions {
  clock: Clock;
  /** Restores our tables if they are missing. Never rejects. */
  restore: () => Promise<void>;
}

/** Pause after a restoration, in multiples of the time that it took: a program that flushes the rules all the time must not keep this one busy. */
const pauseFactor = 10;

/** Has our nft tables restored as soon as another program deletes them, from what `nft monitor destroy` writes. */
export class TableRestorer {
  private isBusy = false;
  private isPending = false;
  private isClosed = false;

  constructor(private readonly options: TableRestorerOptions) {}

  /** Takes whole lines. */
  read(text: string): void {
    this.isClosed = false;
    if (text.split('\n').some(isDeletion)) void this.restore();
  }

  /** Restores nothing until the next `read`. */
  close(): void {
    this.isClosed = true;
  }

  private async restore(): Promise<void> {
    this.isPending = true;
    if (this.isBusy) return;
    this.isBusy = true;
    this.isPending = false;
    const { clock, restore } = this.options;
    const began_ms = clock.monotonic();
    await restore();
    clock.after(pauseFactor * (clock.monotonic() - began_ms), () => {
      this.isBusy = false;
      if (this.isPending && !this.isClosed) void this.restore();
    });
  }
}

/** The kernel may have dropped events: then any may be missing. */
const isDeletion = (line: string) =>
  line === `delete table ip ${tableName}` || line === `delete table ip6 ${tableName}` || line.includes('lost');
