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
import { isOneOf } from '../../../../model/collections.js';
import { isUndecided } from '../../../../model/service/release.js';
import { failures_max, type ReleaseProgress, type Rollout, unknownReason } from '../../../../model/status/rollout.js';

/** Less often after a while: a long wait needs no quick answer. */
const pollInterval_ms = (elapsed_ms: number) => (elapsed_ms < 30_000 ? 150 : 2_000);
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
  /** A release has succeeded only at the end of its watch. */
  waitsForWatch?: boolean | undefined;
}

/**
 * Shows the progress of a stack until its release has an outcome, or without one, until its services run and its jobs have completed. Ctrl-C stops the
 * display only. Throws `CliError` if that has failed or the time is over, after printing the last lines of the logs.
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
  /** Since when (milliseconds of the monotonic clock) it runs as it should, or waits for a node. */
  runningSince: number | undefined;
  unplacedSince: number | undefined;
  /** The last reason why a task did not run. */
  reason = '';
}

interface Verdict {
  /** `dependent`: it waits for another service. */
  state: 'done' | 'progressing' | 'dependent' | 'unplaced' | 'failed';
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
    let { deployment } = options;
    let progress = { ready: 0, at: this.#startedAt };
    for (;;) {
      const all = await getRollouts(context.client, { stack: this.stack, deployment: deployment || undefined });
      const services = all.filter(({ ID }) => this.#services.has(ID));
      const now = context.clock.monotonic();
      // A deployment that changes nothing shares the outcome of the one that is under way.
      deployment ||= services.find(({ Release }) => isUndecided(Release))?.Release?.Deployment;
      const release = deployment
        ? services.find(({ Release }) => Release?.Deployment === deployment)?.Release
        : undefined;
      if (release?.Phase === 'superseded' && !release.Cause)
        throw new CliError(
          `Deployment ${deployment} was superseded before it finished: a later change has replaced or removed one of its services. To see what runs now: shoal stack history ${this.stack}`,
        );
      if (!release?.Phase) this.#checkNoneRemoved(services);
      const verdicts = services.map((service) => [service.Name, this.#follow(service, now)] as const);
      // The command's error has the cause.
      const failure = (text: string) => (text.startsWith('rolled back') ? 'has the previous version' : 'failed');
      for (const [name, { state, text }] of verdicts)
        lines.show({ id: name, text: state === 'failed' ? failure(text) : text });
      for (const service of services) {
        const isBystander = options.unchanged?.has(service.ID) || service.Release?.IsAtFault === false;
        problems.record(isBystander ? withoutRollbackProblem(service) : service, lines);
      }
      if (release?.Phase ? await this.#hasSucceeded(release, services) : await this.#areAllDone(verdicts, services)) {
        const line = release?.Phase === 'watching' ? watchLine(services) : undefined;
        return line === undefined ? undefined : lines.message(line);
      }
      const elapsed_ms = now - this.#startedAt;
      const ready = services.reduce((sum, { Ready }) => sum + Ready, 0);
      if ((ready > progress.ready && !options.timesOutWithProgress) || release?.Phase === 'watching')
        progress = { ready, at: now };
      if (options.timeout_ms !== undefined && now - progress.at >= options.timeout_ms) {
        const late = verdicts.filter(([, { state }]) => state !== 'done');
        return await this.#fail(
          late,
          services,
          `not running after ${Math.round(elapsed_ms / 1000)} seconds: ${namesOf(late)}`,
        );
      }
      await context.sleep(pollInterval_ms(elapsed_ms), this.interrupted);
      if (this.interrupted.aborted && release?.Cause) return await this.#fail([], services, oneLine(release.Cause));
      if (this.interrupted.aborted) {
        context.err.write(`The deployment continues in the background. ${this.#hint()}\n`);
        return;
      }
    }
  }

  /** Throws if the release has failed. Canaries that await their promotion, and a stopped stack, are the owner's turn. */
  async #hasSucceeded({ Phase, Message = '' }: ReleaseProgress, services: readonly Rollout[]): Promise<boolean> {
    if (isOneOf(Phase, ['rolled-back', 'failed', 'superseded'])) {
      for (const service of services) await this.#printLog(service, service.Release?.FailedTask);
      return await this.#fail(
        [],
        services,
        `Stack ${this.stack}${Phase === 'rolled-back' ? ' was' : ':'} ${oneLine(Message)}`,
      );
    }
    if (Phase === 'succeeded' || (Phase === 'watching' && !this.options.waitsForWatch)) return true;
    const changed = Phase === 'rolling' ? this.#changed(services) : [];
    return (
      changed.some(({ Note }) => Note?.AwaitsUser) && changed.every((one) => one.Note?.AwaitsUser || one.IsReached)
    );
  }

  /** Throws if one has failed, or if only services are left that no node can run. */
  async #areAllDone(verdicts: Verdicts, services: readonly Rollout[]): Promise<boolean> {
    const inState = (wanted: Verdict['state']) => verdicts.filter(([, { state }]) => state === wanted);
    if (inState('failed').length > 0) await this.#fail(inState('failed'), services);
    if (inState('unplaced').length > 0 && inState('progressing').length === 0)
      await this.#fail(inState('unplaced'), services, `No node can run ${namesOf(inState('unplaced'))} now.`);
    return inState('done').length === verdicts.length;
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
    const text = progressSummary(rollout, update === 'rollback_started');
    if (['paused', 'rollback_paused', 'rollback_completed'].includes(update))
      return {
        state: 'failed',
        text: `${update === 'rollback_completed' ? 'rolled back' : update.replace('_', ' ')}: ${message}`,
        failedTask,
      };
    if (FinalFailure) return { state: 'failed', text: FinalFailure.Message, failedTask: FinalFailure.Task };
    if (rollout.Note?.AwaitsUser || (IsReached && Mode.endsWith('job'))) return { state: 'done', text };
    if (IsReached) {
      watched.runningSince ??= now;
      const wasMonitored = isUnchanged ? Release?.IsStable : update === 'completed';
      const hasLasted = wasMonitored || now - watched.runningSince >= rollout.MonitorMilliseconds;
      return {
        state: hasLasted && update !== 'updating' && update !== 'rollback_started' ? 'done' : 'progressing',
        text,
      };
    }
    watched.runningSince = undefined;
    if (most >= failures_max)
      return { state: 'failed', text: `${text}: ${error || watched.reason || unknownReason}`, failedTask };
    if (Waiting === undefined) {
      watched.unplacedSince = undefined;
      // Errors with port numbers or times differ each time, and are shown once.
      if (error !== '' && withoutNumbers(error) !== withoutNumbers(watched.reason)) watched.reason = error;
      return { state: 'progressing', text: error === '' ? text : `${text}: ${watched.reason}` };
    }
    watched.unplacedSince = Waiting.For === 'other' ? undefined : (watched.unplacedSince ?? now);
    const isUnplaced = now - (watched.unplacedSince ?? now) >= nodeWait_ms;
    // A node that is away runs its part of a global job later.
    if (isUnplaced && Waiting.For === 'own-node') return { state: 'done', text: `${text}: ${Waiting.Message}` };
    const waiting = Waiting.For === 'other' ? 'dependent' : 'progressing';
    return { state: isUnplaced ? 'unplaced' : waiting, text: `${text}: ${Waiting.Message}` };
  }

  async #fail(failed: Verdicts, services: readonly Rollout[], ...heading: string[]): Promise<never> {
    for (const [name, { failedTask }] of failed)
      await this.#printLog(services.find(({ Name }) => Name === name)!, failedTask);
    // The error of a job has its own line, and is also part of the cause of each service that waited for it.
    const jobErrors = services.flatMap(({ FinalFailure }) => (FinalFailure?.Task ? `: ${FinalFailure.Message}` : []));
    const reasons = failed.map(
      ([name, { text }]) => `${name}: ${jobErrors.reduce((rest, error) => rest.replace(error, ''), text)}`,
    );
    throw new CliError([...heading, ...reasons, ...outcomeLines(this.#changed(services)), this.#hint()].join('\n'));
  }

  /** Prints the last lines that the task has logged, unless a problem had them. */
  async #printLog({ Name, Problems }: Rollout, task: Verdict['failedTask']): Promise<void> {
    if (task === undefined || Problems?.some(({ Facts, Excerpts }) => Facts.task && Excerpts)) return;
    const log = await this.#lastLines(task.ID).catch((thrown: unknown) => {
      if (!(thrown instanceof CliError)) throw thrown;
      return ''; // a task without a container has no log
    });
    if (log !== '') this.context.err.write(`\nLast lines of ${Name}.${task.Slot}:\n${log}\n`);
  }

  async #lastLines(id: string): Promise<string> {
    const query = { stdout: true, stderr: true, tail: String(logLines) };
    const stream = await this.context.client.stream(objectPath('tasks', id, 'logs'), { query });
    const lines: string[] = [];
    for await (const { payload } of readLogFrames(stream)) lines.push(payload.toString('utf8'));
    return maskOutput(lines.join(''), []).replace(/^(?=.)/gm, '  ');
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

const withoutNumbers = (text: string): string => text.replace(/\d+/g, '0');
