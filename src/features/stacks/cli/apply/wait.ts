import { objectPath } from '../../../../cli/base/client/client.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { interruptible } from '../../../../cli/base/interrupt.js';
import { createProgressLines, silentLines } from '../../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../../cli/base/output/table.js';
import { progressSummary } from '../../../../cli/service/output/convergence.js';
import { readLogFrames } from '../../../../cli/service/output/log-frames.js';
import { ProblemPrinter } from '../../../../cli/service/output/problem-printer.js';
import { outcomeLines, watchLine } from '../../../../cli/service/output/release-lines.js';
import { getRollouts, nodeWait_ms } from '../../../../cli/service/output/rollouts.js';
import { maskOutput } from '../../../../model/access/mask-output.js';
import { failures_max, type Rollout } from '../../../../model/status/rollout.js';
import { checkNotSuperseded } from './superseded.js';

/** Less often after a while: a long wait needs no quick answer. */
const pollInterval_ms = (elapsed_ms: number) => (elapsed_ms < 30_000 ? 300 : 2_000);
/** While all services run, and only a short monitoring period has to pass. */
const lastPollInterval_ms = 100;
const shortMonitor_ms = 5_000;
/** The leader creates tasks at once. Without any after this time, another program does, later. */
const firstTask_ms = 3_000;
/** And this often: on a busy machine the leader is late, as the answers are. */
const firstTaskLooks = 10;
const logLines = 10;

export interface WaitOptions {
  quiet: boolean;
  /** Undefined: until everything runs, or fails. */
  timeout_ms: number | undefined;
  /** Otherwise the time counts anew whenever more tasks are ready than before: slow starters are updated one after another. */
  timesOutWithProgress?: boolean;
  /** IDs of the services that the deployment left as they were. A rollback of one has led to what the file says, and is no failure. */
  unchanged?: ReadonlySet<string>;
  /** The deployment's number in the stack's history, if it has one. */
  deployment?: number | undefined;
}

/**
 * Shows the progress of a stack until its services have run for the monitoring period of their updates, and jobs have completed. Ctrl-C stops the display
 * only. Throws `CliError` when an update was rolled back or paused, a task keeps failing or is not restarted, a service was removed, or the time is over, after printing the last lines of the logs.
 */
export async function waitForStack(
  context: CommandContext,
  stack: string,
  ids: readonly string[],
  options: WaitOptions,
): Promise<void> {
  if (ids.length === 0) return;
  const problems = new ProblemPrinter(context.err, options.quiet);
  await problems.during(
    interruptible(context, (signal) => new StackWatcher(context, stack, ids, options, signal).run(problems)),
  );
}

function withoutRollbackProblem({ Problems = [], ...rollout }: Rollout): Rollout {
  return { ...rollout, Problems: Problems.filter(({ Code }) => Code !== 'update-rolled-back') };
}

/** What is remembered of a service between two looks at it. */
class WatchedService {
  name = '';
  /** The last failure of each slot, and how many it has had since the deployment. Undefined before the first look. */
  failures: Map<string, { at: string; count: number }> | undefined;
  isRollingBack = false;
  /** Since when (milliseconds of the monotonic clock) it runs as it should, or waits for a node. */
  runningSince: number | undefined;
  unplacedSince: number | undefined;
  /** The last reason why a task did not run. */
  reason = '';
}

interface Verdict {
  /** Only of verified releases: `undoing`, on its way back to the previous one; `dependent`, it waits for another service. */
  state: 'done' | 'progressing' | 'undoing' | 'dependent' | 'unplaced' | 'failed';
  text: string;
  /** Of which the log tells more. */
  failedTask?: { ID: string; Slot: string } | undefined;
}

type Verdicts = readonly (readonly [name: string, Verdict])[];

const namesOf = (verdicts: Verdicts) => verdicts.map(([name]) => name).join(', ');

class StackWatcher {
  readonly #services: ReadonlyMap<string, WatchedService>;
  readonly #startedAt: number;

  constructor(
    private readonly context: CommandContext,
    private readonly stack: string,
    ids: readonly string[],
    private readonly options: WaitOptions,
    private readonly interrupted: AbortSignal,
  ) {
    this.#services = new Map(ids.map((id) => [id, new WatchedService()]));
    this.#startedAt = context.clock.monotonic();
  }

  async run(problems: ProblemPrinter): Promise<void> {
    const { context, options } = this;
    const lines = options.quiet ? silentLines : createProgressLines(context.out);
    let looks = 0;
    let progress = { ready: 0, at: this.#startedAt };
    for (;;) {
      const all = await getRollouts(context.client, { stack: this.stack });
      const services = all.filter(({ ID }) => this.#services.has(ID));
      const now = context.clock.monotonic();
      this.#checkNoneRemoved(services);
      const verdicts = services.map((service) => [service.Name, this.#follow(service, now)] as const);
      const isVerified = services.some(({ Release }) => Release);
      // The command's error has the cause.
      for (const [name, { state, text }] of verdicts)
        lines.show({ id: name, text: isVerified && state === 'failed' ? 'failed' : text });
      for (const service of services)
        problems.record(options.unchanged?.has(service.ID) ? withoutRollbackProblem(service) : service, lines);
      const inState = (...states: Verdict['state'][]) => verdicts.filter(([, { state }]) => states.includes(state));
      const failed = inState('failed');
      if (failed.length > 0 && inState('undoing').length === 0) return await this.#fail(failed, services);
      if (inState('done').length === verdicts.length) {
        const changed = this.#changed(services);
        if (options.deployment) await checkNotSuperseded(context, this.stack, options.deployment, changed);
        const line = watchLine(changed);
        return line === undefined ? undefined : lines.message(line);
      }
      const elapsed_ms = now - this.#startedAt;
      const isPlanned =
        services.some(({ IsPlanned, Desired }) => IsPlanned && Desired > 0) ||
        services.every(({ IsPlanned, IsReached }) => IsPlanned || IsReached);
      looks += 1;
      const isLate = elapsed_ms >= firstTask_ms && looks >= firstTaskLooks && !isVerified;
      if (!isPlanned && options.timeout_ms !== undefined && isLate) return this.#leave('No task was created yet.');
      const unplaced = inState('unplaced');
      if (unplaced.length > 0 && inState('progressing', 'undoing').length === 0) {
        const heading = `No node can run ${namesOf(unplaced)} now.`;
        return isVerified ? await this.#fail(unplaced, services, heading) : this.#leave(heading);
      }
      const ready = services.reduce((sum, { Ready }) => sum + Ready, 0);
      if (ready > progress.ready && !options.timesOutWithProgress) progress = { ready, at: now };
      if (options.timeout_ms !== undefined && now - progress.at >= options.timeout_ms) {
        const late = verdicts.filter(([, { state }]) => state !== 'done');
        const heading = `not running after ${Math.round(elapsed_ms / 1000)} seconds: ${namesOf(late)}`;
        return await this.#fail(isVerified ? late : [], services, heading);
      }
      const isMonitorShort = this.#changed(services).every((one) => one.MonitorMilliseconds <= shortMonitor_ms);
      const isAboutToEnd = isVerified && isMonitorShort && services.every(({ IsReached }) => IsReached);
      await context.sleep(isAboutToEnd ? lastPollInterval_ms : pollInterval_ms(elapsed_ms), this.interrupted);
      if (this.interrupted.aborted && failed.length > 0) return await this.#fail(failed, services);
      if (this.interrupted.aborted) return this.#leave('');
    }
  }

  #changed(services: readonly Rollout[]): Rollout[] {
    return services.filter(({ ID }) => !this.options.unchanged?.has(ID));
  }

  #checkNoneRemoved(services: readonly Rollout[]): void {
    for (const [id, watched] of this.#services) {
      const service = services.find(({ ID }) => ID === id);
      if (service === undefined) throw new CliError(`service ${watched.name || id} was removed during the deployment`);
      watched.name = service.Name;
    }
  }

  /** Whether to wait on, by what the daemon says and for how long it has said so. */
  #follow(rollout: Rollout, now: number): Verdict {
    const { ID, Mode, IsReached, FinalFailure, Waiting, Release } = rollout;
    const watched = this.#services.get(ID)!;
    const { State: state = '', Message: message = '' } = rollout.Update ?? {};
    const isUnchanged = this.options.unchanged?.has(ID);
    const update = (isUnchanged && asUpdate[state]) || state;
    const { most, error, failedTask } = countFailures(watched, rollout);
    if (update === 'rollback_started') watched.isRollingBack = true;
    const text = progressSummary(rollout, watched.isRollingBack);
    if (Release?.IsFailing) return { state: 'undoing', text };
    if (update === 'rollback_completed' && Release?.Cause)
      return { state: 'failed', text: `rolled back: ${oneLine(Release.Cause)}`, failedTask };
    if (['paused', 'rollback_paused', 'rollback_completed'].includes(update))
      return { state: 'failed', text: `${update.replace('_', ' ')}: ${message}`, failedTask };
    if (FinalFailure) return { state: 'failed', text: FinalFailure.Message, failedTask: FinalFailure.Task };
    const ongoing = Release && watched.isRollingBack ? 'undoing' : 'progressing';
    if (rollout.Note?.AwaitsUser || (IsReached && Mode.endsWith('job'))) return { state: 'done', text };
    if (IsReached) {
      watched.runningSince ??= now;
      const wasMonitored = Release && (isUnchanged ? Release.IsStable : update === 'completed');
      const hasLasted = wasMonitored || now - watched.runningSince >= rollout.MonitorMilliseconds;
      return { state: hasLasted && update !== 'updating' && !watched.isRollingBack ? 'done' : ongoing, text };
    }
    watched.runningSince = undefined;
    if (most >= failures_max)
      return { state: 'failed', text: `${text}: ${error || watched.reason || unknownReason}`, failedTask };
    if (Waiting === undefined) {
      watched.unplacedSince = undefined;
      // Errors with port numbers or times differ each time, and are shown once.
      if (error !== '' && withoutNumbers(error) !== withoutNumbers(watched.reason)) watched.reason = error;
      return { state: ongoing, text: error === '' ? text : `${text}: ${watched.reason}` };
    }
    watched.unplacedSince = Waiting.For === 'other' ? undefined : (watched.unplacedSince ?? now);
    const isUnplaced = now - (watched.unplacedSince ?? now) >= nodeWait_ms;
    const waiting = Release && Waiting.For === 'other' ? 'dependent' : ongoing;
    return { state: isUnplaced ? 'unplaced' : waiting, text: `${text}: ${Waiting.Message}` };
  }

  /** Prints the last lines that the failed tasks logged, unless a problem had them. */
  async #fail(failed: Verdicts, services: readonly Rollout[], ...heading: string[]): Promise<never> {
    for (const [name, { failedTask }] of failed) {
      const { Problems } = services.find(({ Name }) => Name === name)!;
      if (failedTask === undefined || Problems?.some(({ Facts, Excerpts }) => Facts.task && Excerpts)) continue;
      const log = await this.#lastLines(failedTask.ID).catch((thrown: unknown) => {
        if (!(thrown instanceof CliError)) throw thrown;
        return ''; // a task without a container has no log
      });
      if (log !== '') this.context.err.write(`\nLast lines of ${name}.${failedTask.Slot}:\n${log}\n`);
    }
    // The error of a job has its own line, and is also part of the cause of each service that waited for it.
    const jobErrors = services.flatMap(({ Release, FinalFailure }) =>
      Release && FinalFailure?.Task ? `: ${FinalFailure.Message}` : [],
    );
    const reasons = failed.map(
      ([name, { text }]) => `${name}: ${jobErrors.reduce((rest, error) => rest.replace(error, ''), text)}`,
    );
    throw new CliError([...heading, ...reasons, ...outcomeLines(this.#changed(services)), this.#hint()].join('\n'));
  }

  async #lastLines(id: string): Promise<string> {
    const query = { stdout: true, stderr: true, tail: String(logLines) };
    const stream = await this.context.client.stream(objectPath('tasks', id, 'logs'), { query });
    const lines: string[] = [];
    for await (const { payload } of readLogFrames(stream)) lines.push(payload.toString('utf8'));
    return maskOutput(lines.join(''), []).replace(/^(?=.)/gm, '  ');
  }

  #leave(reason: string): void {
    const words = [reason, 'The deployment continues in the background.', this.#hint()];
    this.context.err.write(`${words.filter((one) => one !== '').join(' ')}\n`);
  }

  #hint(): string {
    return `To see its tasks: shoal stack ps ${this.stack}`;
  }
}

/** The most failures that a slot has had since the first look, and what is known of the last one. */
function countFailures(watched: WatchedService, { Failures }: Rollout) {
  watched.failures ??= new Map(Failures.map(({ Slot, At }) => [Slot, { at: At, count: 0 }]));
  const seen = watched.failures;
  for (const { Slot, At } of Failures) {
    const { at, count = 0 } = seen.get(Slot) ?? {};
    if (At !== at) seen.set(Slot, { at: At, count: count + 1 });
  }
  const recent = Failures.filter(({ Slot }) => seen.get(Slot)!.count > 0).sort((a, b) => (a.At < b.At ? 1 : -1));
  const { Slot = '', TaskID, Err: error = '' } = recent[0] ?? {};
  const most = [...seen.values()].reduce((highest, { count }) => Math.max(highest, count), 0);
  return { most, error, failedTask: TaskID === undefined ? undefined : { ID: TaskID, Slot } };
}

const asUpdate: Readonly<Record<string, string>> = { rollback_started: 'updating', rollback_completed: 'completed' };
const unknownReason =
  'a task keeps failing, and the cluster keeps no failed tasks: to see why, shoal swarm update --task-history-limit 5';

const withoutNumbers = (text: string): string => text.replace(/\d+/g, '0');
