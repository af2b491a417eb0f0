import { SerialQueue } from '../../../model/async/serial-queue.js';
import { despiteRestarts, type UpgradeMeans } from './means.js';
import { type RunRecord, runLife_ms } from './stored-run.js';

/** Keeps the stored run of a command, which shuts out other commands for as long as it is renewed. */
export class RunKeeper {
  private readonly writes = new SerialQueue();
  private readonly ended = new AbortController();
  private run: RunRecord | undefined;

  constructor(
    private readonly means: UpgradeMeans,
    private readonly interrupt: AbortSignal,
  ) {}

  /** Throws if another command has a run. */
  async advance(progress: Omit<RunRecord, 'State' | 'Cause'>): Promise<void> {
    const run: RunRecord = { ...progress, State: 'running', Cause: '' };
    await this.writes.run(async () => {
      await despiteRestarts(this.means, this.interrupt, () => this.means.record(run));
      if (this.run === undefined) void this.keepRenewing();
      this.run = run;
    });
  }

  /** Does not throw: a run that cannot be changed expires, and the user is to see why it has ended. */
  async end(stop?: Pick<RunRecord, 'State' | 'Cause'>): Promise<void> {
    this.ended.abort();
    const { run, means } = this;
    if (run === undefined) return;
    const write = () => (stop === undefined ? means.forget() : means.record({ ...run, ...stop }));
    await this.writes.run(() => despiteRestarts(means, this.interrupt, write)).catch(() => {});
  }

  private async keepRenewing(): Promise<void> {
    for (;;) {
      await this.means.sleep(runLife_ms / 3, this.ended.signal);
      if (this.ended.signal.aborted) return;
      // It fails while this node's daemon restarts. Whether another command has taken over shows before the next node.
      await this.writes.run(() => this.means.record(this.run!)).catch(() => {});
    }
  }
}
