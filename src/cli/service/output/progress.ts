import type { Service } from '../../../model/api-types.js';
import { isUndecided } from '../../../model/service/release.js';
import type { Rollout } from '../../../model/status/rollout.js';
import type { CommandContext } from '../../base/context.js';
import { CliError, DaemonError } from '../../base/errors.js';
import { interruptible } from '../../base/interrupt.js';
import { createProgressLines, type ProgressLines, silentLines } from '../../base/output/progress-lines.js';
import { oneLine } from '../../base/output/table.js';
import { progressLines, type SlotPositions } from './convergence.js';
import { ProblemPrinter } from './problem-printer.js';
import { outcomeLines, watchLine } from './release-lines.js';
import { getRollouts, nodeWait_ms } from './rollouts.js';

const poll_ms = 200;

/** The change that a command waits for. */
export interface AwaitedChange {
  /** The service before it. A scheduled run that began since is the command's own. */
  before?: Service;
  /** Any other change has failed if it ends in a rollback. */
  isRollback?: boolean;
}

/**
 * Shows the progress of a service until it has converged and its tasks were stable for the update's monitoring period.
 * Ctrl-C stops the display only. Throws `CliError` once it is known that it will not: the update is paused or rolled back, a scheduled run
 * has failed, or a task that it needs is not restarted; and when a node of a global job stays away.
 */
export async function waitForService(
  context: CommandContext,
  id: string,
  quiet: boolean,
  change: AwaitedChange = {},
): Promise<void> {
  const lines = quiet ? silentLines : createProgressLines(context.out);
  const problems = new ProblemPrinter(context.err, quiet);
  await problems.during(
    interruptible(context, (signal) => new ConvergenceWatcher(context, id, change, lines, signal).run(problems)),
  );
}

class ConvergenceWatcher {
  readonly #slots: SlotPositions = new Map();
  #convergedAt_ms: number | undefined;
  #awaitsNodesSince_ms: number | undefined;
  #rollback = false;
  #sawUpdate = false;
  /** From then on only its phase counts. */
  #sawRelease = false;
  /** Of a service with a schedule. */
  #sawRun = false;
  #message = '';
  #rollbackCause = '';
  /** Empty if the daemon could not be asked. */
  #latest: Rollout[] = [];

  constructor(
    private readonly context: CommandContext,
    private readonly id: string,
    private readonly change: AwaitedChange,
    private readonly lines: ProgressLines,
    private readonly interrupted: AbortSignal,
  ) {}

  async run(problems: ProblemPrinter): Promise<void> {
    await this.#follow(problems).catch((thrown: unknown) => {
      if (thrown instanceof CliError) thrown.message = [thrown.message, ...outcomeLines(this.#latest)].join('\n');
      throw thrown;
    });
    const line = watchLine(this.#latest);
    if (line !== undefined) this.lines.message(line);
  }

  async #follow(problems: ProblemPrinter): Promise<void> {
    for (;;) {
      this.#latest = [];
      const rollout = await this.fetchRollout();
      this.#latest = [rollout];
      problems.record(rollout, this.lines);
      const { Mode, IsReached, MonitorMilliseconds: monitor_ms, FinalFailure, Waiting, Release } = rollout;
      const isJob = Mode.endsWith('job');
      this.#sawRelease ||= isUndecided(Release);
      if (this.#sawRelease && Release?.Phase) {
        if (await this.#followRelease(rollout)) continue;
        return;
      }
      const isUpdated = this.isUpdateFinished(rollout);
      if (FinalFailure) throw new CliError(`${isJob ? 'job' : 'service'} failed: ${FinalFailure.Message}`);
      if (isUpdated && !(Release && Waiting?.For === 'other')) return;
      const now_ms = this.context.clock.monotonic();
      // Of a global service only the tasks that are updated already are counted.
      const isHalfway = (Mode === 'global' || Release) && rollout.Update?.State === 'updating';
      if (this.#convergedAt_ms !== undefined && now_ms - this.#convergedAt_ms >= monitor_ms && !isHalfway) {
        this.failIfRolledBack();
        this.lines.show({ id: 'verify', text: `Service ${this.id} converged` });
        if (this.#message !== '') this.lines.show({ id: 'rollback', text: this.#message });
        return;
      }
      this.#sawRun ||= rollout.Runs?.some(({ State }) => State === 'running') ?? false;
      for (const line of progressLines(rollout, this.#slots, this.#rollback)) this.lines.show(line);
      if (rollout.Note?.AwaitsUser) return;
      if (!isJob) this.verify(IsReached, monitor_ms, now_ms);
      else if (this.isJobFinished(rollout)) return;
      this.failIfNodesStayAway(
        Waiting?.For === 'own-node' || (Release && Waiting?.For === 'node') ? Waiting : undefined,
        now_ms,
      );
      await this.context.sleep(poll_ms, this.interrupted);
      if (this.interrupted.aborted) {
        if (!IsReached) this.reportBackground();
        return;
      }
    }
  }

  /** Returns whether to go on waiting. Throws if the release has failed. */
  async #followRelease(rollout: Rollout): Promise<boolean> {
    const { Phase, Message } = rollout.Release!;
    if (Phase === 'rolled-back') throw new CliError(`service ${oneLine(Message ?? '')}`);
    if (Phase === 'failed') throw new CliError(`service update failed: ${oneLine(Message ?? '')}`);
    for (const line of progressLines(rollout, this.#slots, rollout.Update?.State === 'rollback_started'))
      this.lines.show(line);
    if (!isUndecided(rollout.Release) || rollout.Note?.AwaitsUser) return false;
    await this.context.sleep(poll_ms, this.interrupted);
    if (this.interrupted.aborted) this.reportBackground();
    return !this.interrupted.aborted;
  }

  private fetchRollout(): Promise<Rollout> {
    return getRollouts(this.context.client, { service: this.id }).then(
      ([rollout]) => rollout!,
      (thrown: unknown) => this.failWithHint(thrown),
    );
  }

  /** Throws if its scheduled run did not complete. */
  private isJobFinished({ Runs, IsReached }: Rollout): boolean {
    const started = Runs?.filter(({ StartedAt }) => StartedAt) ?? [];
    const iteration = this.change.before?.JobStatus?.JobIteration?.Index ?? Number.POSITIVE_INFINITY;
    const own = started.find(({ Iteration = 0 }) => Iteration > iteration);
    if (own ? own.State === 'running' : !IsReached) return false;
    const run = own ?? (this.#sawRun ? started.at(-1) : undefined);
    if (run?.State === 'failed') throw new CliError(`the run failed: ${run.Message ?? ''}`);
    if (run?.State === 'replaced') throw new CliError('the run was replaced by a later one before it was complete');
    if (run !== undefined || !Runs) this.lines.message('job complete');
    return true;
  }

  private failIfNodesStayAway(awaited: Rollout['Waiting'], now_ms: number): void {
    this.#awaitsNodesSince_ms = awaited === undefined ? undefined : (this.#awaitsNodesSince_ms ?? now_ms);
    if (awaited === undefined || now_ms - this.#awaitsNodesSince_ms! < nodeWait_ms) return;
    if (awaited.For === 'node') throw new CliError(`a task keeps waiting for a node: ${awaited.Message}`);
    throw new CliError(
      `job not complete: it ${awaited.Message}\nThe job will continue there later. To check it: shoal service ps ${this.id}`,
    );
  }

  private failIfRolledBack(): void {
    if (!this.#rollback || this.change.isRollback) return;
    throw new CliError(`service rolled back: ${this.#rollbackCause || this.#message}`);
  }

  /** Whether the current update is finished. */
  private isUpdateFinished({ Update: status }: Rollout): boolean {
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
        this.#rollbackCause = status.Message ?? '';
        return false;
      case 'rollback_paused':
        throw new CliError(`service rollback paused: ${status.Message ?? ''}`);
      case 'rollback_completed':
        if (this.#convergedAt_ms === undefined) this.#message = status.Message ?? '';
        this.#rollback = true;
        this.failIfRolledBack();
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
