import { request } from '../../data/api.js';
import { Observable } from '../../data/observable.js';
import { whileShown } from '../../data/page-visibility.js';
import { LogDecoder, type ShownLine } from './log-decoder.js';

/** More lines than this are not kept: the oldest go first. */
export const keptLines_max = 200_000;
/** How much older lines go at once, since each time the whole list is copied. */
const dropped_lines = 20_000;
const retry_ms = 2_000;
/** When nothing has arrived for so long, the past is over. */
const quiet_ms = 700;

export interface LogState {
  /** Grows in place; another list once older lines went. */
  lines: readonly ShownLine[];
  /** Whether lines still arrive that were written before the page asked. */
  isLoading: boolean;
  /** Whether a task has written as much as was asked for, and so probably more before that. */
  hasOlder: boolean;
  /** Why nothing arrives, while the page tries again. */
  problem: string;
}

/** Of a log that was just requested. */
export const nothingRead: LogState = { lines: [], isLoading: true, hasOlder: false, problem: '' };

/** Follows the merged log of a service's tasks. `tail`: how many lines of each task's past, or `all`. */
export class LogFeed {
  readonly state = new Observable<LogState>({ ...nothingRead, lines: [] });
  private lines: ShownLine[] = [];
  private readonly closed = new AbortController();
  private isDrawing = false;

  constructor(
    private readonly serviceID: string,
    private readonly tail: string,
  ) {
    void this.follow();
  }

  close(): void {
    this.closed.abort();
  }

  private async follow(): Promise<void> {
    while (!this.closed.signal.aborted) {
      try {
        await whileShown(this.closed.signal, (shown) => this.receive(shown));
        return this.update({ isLoading: false }); // the service was removed
      } catch (error) {
        if (this.closed.signal.aborted) return;
        this.update({ isLoading: false, problem: (error as Error).message });
      }
      await new Promise((resolve) => setTimeout(resolve, retry_ms));
    }
  }

  private async receive(signal: AbortSignal): Promise<void> {
    const query = new URLSearchParams({
      stdout: '1',
      stderr: '1',
      timestamps: '1',
      details: '1',
      follow: '1',
      archive: '1',
      tail: this.tail,
    });
    // After a lost connection the log begins anew, so that no line is missing or there twice.
    const response = await request('GET', `/services/${this.serviceID}/logs?${query}`, { signal });
    this.lines = [];
    const isFirst = this.state.value.lines.length === 0; // else the page shows what it has until the past has arrived
    this.update({ ...(isFirst && { lines: this.lines }), isLoading: true, problem: '' });
    const decoder = new LogDecoder(response.headers.get('Content-Type') !== 'application/vnd.docker.raw-stream');
    const reader = response.body!.getReader();
    const startedAt = new Date().toISOString();
    /** How many lines of its past each task has sent. */
    const past = new Map<string, number>();
    let hasOlder = false;
    let quiet: ReturnType<typeof setTimeout> | undefined;
    try {
      for (;;) {
        if (this.state.value.isLoading) quiet = setTimeout(() => this.finishLoading(), quiet_ms);
        const { value, done } = await reader.read();
        clearTimeout(quiet);
        if (done) return;
        for (const line of decoder.push(value)) {
          // What the manager says itself belongs to what came before it.
          if (line.time === '') line.time = this.lines.at(-1)?.time ?? '';
          this.lines.push(line);
          if (line.task === '' || line.time >= startedAt) continue;
          const source = line.isArchived ? 'archive' : line.task; // archived tasks share one tail
          const count = (past.get(source) ?? 0) + 1;
          past.set(source, count);
          hasOlder ||= count >= Number(this.tail);
        }
        if (this.lines.length > keptLines_max) this.lines = this.lines.slice(dropped_lines);
        if (hasOlder !== this.state.value.hasOlder) this.update({ hasOlder });
        if (this.state.value.isLoading && (this.lines.at(-1)?.time ?? '') >= startedAt) this.finishLoading();
        else if (isFirst || !this.state.value.isLoading) this.scheduleUpdate({ lines: this.lines });
      }
    } finally {
      clearTimeout(quiet);
    }
  }

  /** The manager does not wait for long until each task's past has arrived, so that the first lines come soon but not quite in order. */
  private finishLoading(): void {
    this.lines = this.lines.slice().sort((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
    this.update({ lines: this.lines, isLoading: false });
  }

  private update(change: Partial<LogState>): void {
    this.state.set({ ...this.state.value, ...change });
  }

  /** However fast lines arrive, the page is drawn once a frame at most. */
  private scheduleUpdate(change: Partial<LogState>): void {
    const last = this.state.value;
    Object.assign(last, change);
    if (this.isDrawing) return;
    this.isDrawing = true;
    requestAnimationFrame(() => {
      this.isDrawing = false;
      this.update({});
    });
  }
}
