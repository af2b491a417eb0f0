import { isJob } from '../../../model/service/service-mode.js';
import type { Node, Service, Task } from '../../base/client/api-types.js';
import { objectPath } from '../../base/client/client.js';
import { encodeFilters } from '../../base/client/filter.js';
import type { CommandContext } from '../../base/context.js';
import { CliError, DaemonError } from '../../base/errors.js';
import { createProgressLines, type ProgressLines, silentLines } from '../../base/output/progress-lines.js';
import { isBetweenRuns, measureProgress, monitorPeriod_ms, type SlotPositions } from './convergence.js';

const poll_ms = 200;

/**
 * Shows the progress of a service until it has converged and its tasks were stable for the update's monitoring period.
 * Ctrl-C stops the display only. Throws `CliError` when an update or rollback is paused.
 */
export async function waitForService(context: CommandContext, id: string, quiet: boolean): Promise<void> {
  const lines = quiet ? silentLines : createProgressLines(context.out);
  const interrupt = new AbortController();
  const stopListening = context.onInterrupt(() => interrupt.abort());
  try {
    await new ConvergenceWatcher(context, id, lines, interrupt.signal).run();
  } finally {
    stopListening();
  }
}

class ConvergenceWatcher {
  readonly #slots: SlotPositions = new Map();
  #convergedAt_ms: number | undefined;
  #rollback = false;
  #sawUpdate = false;
  /** Of a service with a schedule. */
  #sawRun = false;
  #message = '';

  constructor(
    private readonly context: CommandContext,
    private readonly id: string,
    private readonly lines: ProgressLines,
    private readonly interrupted: AbortSignal,
  ) {}

  async run(): Promise<void> {
    for (;;) {
      const [service, tasks, activeNodes] = await this.fetchState().catch((thrown: unknown) =>
        this.failWithHint(thrown),
      );
      if (this.isUpdateFinished(service)) return;
      const monitor_ms = monitorPeriod_ms(service);
      const now_ms = this.context.clock.monotonic();
      if (this.#convergedAt_ms !== undefined && now_ms - this.#convergedAt_ms >= monitor_ms) {
        this.lines.show({ id: 'verify', text: `Service ${this.id} converged` });
        if (this.#message !== '') this.lines.show({ id: 'rollback', text: this.#message });
        return;
      }
      this.#sawRun ||= service.ScheduleStatus != null && !isBetweenRuns(service);
      const { lines, converged, awaitsUser } = measureProgress(
        service,
        tasks,
        activeNodes,
        this.#slots,
        this.#rollback,
      );
      for (const line of lines) this.lines.show(line);
      if (awaitsUser) return;
      if (converged && isJob(service.Spec?.Mode)) {
        const last = service.ScheduleStatus?.Runs?.findLast(({ StartedAt }) => StartedAt);
        if (this.#sawRun && last?.State === 'failed') throw new CliError(`the run failed: ${last.Message ?? ''}`);
        if (this.#sawRun || !service.ScheduleStatus) this.lines.message('job complete');
        return;
      }
      this.verify(converged, monitor_ms, now_ms);
      await this.context.sleep(poll_ms, this.interrupted);
      if (this.interrupted.aborted) {
        if (!converged) this.reportBackground();
        return;
      }
    }
  }

  private fetchState(): Promise<[Service, Task[], Set<string>]> {
    const { client } = this.context;
    const filters = encodeFilters([
      ['service', this.id],
      ['_up-to-date', 'true'],
    ]);
    return Promise.all([
      client.get<Service>(objectPath('services', this.id)),
      client.get<Task[]>('/tasks', { query: { filters } }),
      client
        .get<Node[]>('/nodes')
        .then((nodes) => new Set(nodes.filter((node) => node.Status?.State !== 'down').map((node) => node.ID ?? ''))),
    ]);
  }

  /** Whether the current update is finished. */
  private isUpdateFinished({ UpdateStatus: status }: Service): boolean {
    switch (status?.State) {
      case 'updating':
        this.#rollback = false;
        this.#sawUpdate = true;
        return false;
      case 'completed':
        // An update that was complete from the start is an earlier one.
        return this.#sawUpdate && this.#convergedAt_ms === undefined;
      case 'paused':
        throw new CliError(`service update paused: ${status.Message ?? ''}`);
      case 'rollback_started':
        if (!this.#rollback && status.Message) this.lines.show({ id: 'rollback', text: status.Message });
        this.#rollback = true;
        return false;
      case 'rollback_paused':
        throw new CliError(`service rollback paused: ${status.Message ?? ''}`);
      case 'rollback_completed':
        if (this.#convergedAt_ms === undefined) this.#message = status.Message ?? '';
        this.#rollback = true;
        return false;
    }
    return false;
  }

  private verify(converged: boolean, monitor_ms: number, now_ms: number): void {
    if (!converged) {
      if (this.#convergedAt_ms !== undefined) this.lines.show({ id: 'verify', text: 'Detected task failure' });
      this.#convergedAt_ms = undefined;
      return;
    }
    this.#convergedAt_ms ??= now_ms;
    const left_s = Math.max(1, Math.ceil((monitor_ms - (now_ms - this.#convergedAt_ms)) / 1000));
    this.lines.show({ id: 'verify', text: `Waiting ${left_s} seconds to verify that tasks are stable...` });
  }

  /** The daemon became unreachable or lost its leader. The cluster applies the change nevertheless. */
  private failWithHint(thrown: unknown): never {
    if (!(thrown instanceof CliError) || (thrown instanceof DaemonError && thrown.status < 500)) throw thrown;
    const then = `The change is saved and continues in the background. To check it, run on any manager: shoal service ps ${this.id}`;
    throw new CliError(`${thrown.message}\n${then}`, { exitCode: thrown.exitCode, cause: thrown });
  }

  private reportBackground(): void {
    this.lines.message('Operation continuing in background.');
    this.lines.message(`Use \`shoal service ps ${this.id}\` to check progress.`);
  }
}
