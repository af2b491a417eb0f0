import type { Clock } from '../../model/async/clock.js';
import type { BackgroundCommand } from './background-command.js';
import type { KernelTools } from './kernel-tools.js';

export interface MonitorCommandOptions {
  tools: KernelTools;
  clock: Clock;
  command: Parameters<KernelTools['run']>[0];
  args: readonly string[];
  /** What the command writes, in whole lines. */
  onOutput: (text: string) => void;
}

const restart_ms = 60_000;
/** `nft monitor` leaks memory with every change of the rules, so its process is replaced. */
const lifetime_ms = 600_000;
/** For the new process to subscribe before the old one ends. Changes in that time are reported twice. */
const overlap_ms = 5_000;

/** A command that writes what changes in the kernel, for as long as that is needed. */
export class MonitorCommand {
  private running: BackgroundCommand | undefined;
  private replaced: BackgroundCommand | undefined;
  private cancelTimer = () => {};
  private startedAt_ms = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: MonitorCommandOptions) {}

  /** False where the command is missing, or has ended. */
  get isRunning(): boolean {
    return this.running !== undefined;
  }

  /** Starts it, unless it is running or was started within the last minute. Returns whether it did. */
  start(): boolean {
    const { clock } = this.options;
    if (this.running !== undefined || clock.monotonic() - this.startedAt_ms < restart_ms) return false;
    this.spawn();
    return this.running !== undefined;
  }

  async close(): Promise<void> {
    const { running, replaced } = this;
    this.cancelTimer();
    this.running = this.replaced = undefined;
    this.startedAt_ms = Number.NEGATIVE_INFINITY;
    await Promise.all([running?.stop(), replaced?.stop()]);
  }

  private spawn(): void {
    const { tools, clock, command, args, onOutput } = this.options;
    this.startedAt_ms = clock.monotonic();
    let hasEnded = false;
    let partialLine = '';
    const started = tools.start?.(command, args, {
      onOutput: (text) => {
        const all = partialLine + text;
        const end = all.lastIndexOf('\n') + 1;
        partialLine = all.slice(end);
        if (end > 0) onOutput(all.slice(0, end));
      },
      onEnd: () => {
        hasEnded = true;
        if (this.running === started) this.running = undefined;
      },
    });
    this.running = hasEnded ? undefined : started;
    this.cancelTimer();
    if (this.running !== undefined) this.cancelTimer = clock.after(lifetime_ms, () => this.replace());
  }

  private replace(): void {
    const { running } = this;
    if (running === undefined) return;
    this.replaced = running;
    this.spawn();
    this.options.clock.after(overlap_ms, () => void running.stop());
  }
}
