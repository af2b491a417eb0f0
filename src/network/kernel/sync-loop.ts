import type { Clock } from '../../model/async/clock.js';
import { SerialQueue } from '../../model/async/serial-queue.js';

/**
 * `changes` applies the difference to the state that was applied last, `all` to the state that is read from the kernel. `ports` reads only the
 * ports of bridges. Each includes those before it.
 */
const scopes = ['changes', 'ports', 'all'] as const;
export type SyncScope = (typeof scopes)[number];

export interface SyncLoopOptions {
  /** Never rejects. */
  sync: (work: SyncScope) => Promise<void>;
  /** Whether there is state to keep in sync while nothing is requested. */
  isNeeded: () => boolean;
  /** Whether every change is recorded, and nothing else needs another synchronisation soon. */
  isSettled: () => boolean;
  clock: Clock;
}

/** Minimum interval at which the kernel's state is read and compared because it has changed. */
const resyncInterval_ms = 3_000;
/** The same while no change is recorded: some are not reported. */
const settledInterval_ms = 60_000;
/** Changes mostly come several at a time. */
const gather_ms = 1_000;

/** The requests that one synchronisation covers. */
class Round {
  scope: SyncScope = 'changes';
  readonly ended = Promise.withResolvers<void>();
}

/** Runs one synchronisation at a time, which covers all requests that came meanwhile, and a full one after changes and periodically. */
export class SyncLoop {
  private running: Promise<void> | undefined;
  /** The round that has not begun yet. */
  private pending: Round | undefined;
  private latest: Round | undefined;
  private readonly queue = new SerialQueue();
  private isClosed = false;
  private cancelResync = () => {};
  /** When the kernel's state was last read. */
  private readAt_ms: number;
  /** The first change since then. */
  private changedAt_ms: number | undefined;

  constructor(private readonly options: SyncLoopOptions) {
    this.readAt_ms = options.clock.monotonic();
  }

  /** Resolves at the end of the first synchronisation that begins after it: later requests may keep the loop busy for long. */
  request(work: SyncScope): Promise<void> {
    this.pending ??= new Round();
    this.latest = this.pending;
    if (scopes.indexOf(work) > scopes.indexOf(this.pending.scope)) this.pending.scope = work;
    this.running ??= this.runExclusively(() => this.run());
    return this.latest.ended.promise;
  }

  /** The kernel's state has changed, possibly by another program: it is read again soon. */
  recordChange(): void {
    if (this.changedAt_ms !== undefined) return;
    this.changedAt_ms = this.options.clock.monotonic();
    if (this.running === undefined) this.scheduleResync();
  }

  /** Resolves once the requests made so far are done. */
  async whenDone(): Promise<void> {
    await this.latest?.ended.promise;
  }

  /** One at a time: a half-applied change must not be taken for the kernel's state. */
  runExclusively<T>(work: () => Promise<T>): Promise<T> {
    return this.queue.run(work);
  }

  /** Starts no other synchronisation, and resolves once the last one is done. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.cancelResync();
    await this.running;
  }

  private async run(): Promise<void> {
    while (this.pending !== undefined && !this.isClosed) {
      const round = this.pending;
      this.pending = undefined;
      // Without this, changes that follow each other closely would put off the next full synchronisation for ever.
      const scope = this.resyncDelay_ms <= 0 ? 'all' : round.scope;
      this.cancelResync();
      const now_ms = this.options.clock.monotonic();
      if (scope === 'all') this.readAt_ms = now_ms;
      this.changedAt_ms = scope === 'all' ? undefined : (this.changedAt_ms ?? now_ms);
      await this.options.sync(scope);
      round.ended.resolve();
    }
    this.pending?.ended.resolve(); // closed
    // At once: a request from now on needs another run.
    this.running = undefined;
    this.scheduleResync();
  }

  private scheduleResync(): void {
    this.cancelResync();
    if (this.isClosed || !this.options.isNeeded()) return;
    const delay_ms = Math.max(0, this.resyncDelay_ms);
    this.cancelResync = this.options.clock.after(delay_ms, () => void this.request('all'));
  }

  /** Until the next full synchronisation is due. */
  private get resyncDelay_ms(): number {
    const { clock, isSettled } = this.options;
    const { changedAt_ms, readAt_ms } = this;
    const isQuiet = changedAt_ms === undefined && isSettled();
    const due_ms = readAt_ms + (isQuiet ? settledInterval_ms : resyncInterval_ms);
    const gathered_ms = changedAt_ms === undefined ? due_ms : changedAt_ms + gather_ms;
    return Math.max(due_ms, gathered_ms) - clock.monotonic();
  }
}
