import { stackFilter } from '../../../compose/names.js';
import type { Node, Service, Task } from '../../../model/api-types.js';
import { byAge } from '../../../model/task/slot-tasks.js';
import { objectPath } from '../../base/client/client.js';
import { encodeFilters } from '../../base/client/filter.js';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { createProgressLines, silentLines } from '../../base/output/progress-lines.js';
import { measureProgress, monitorPeriod_ms, type SlotPositions } from '../../service/output/convergence.js';
import { readLogFrames } from '../../service/output/log-frames.js';
import { describeAwaitedNodes, findFinalFailure, hasRunToItsEnd, nodeWait_ms } from '../../service/output/outcome.js';
import { getStackServices } from './stack-objects.js';

/** Less often after a while: a long wait needs no quick answer. */
const pollInterval_ms = (elapsed_ms: number) => (elapsed_ms < 30_000 ? 300 : 2_000);
/** A service whose tasks failed this often in one slot does not just wait for another one. */
const failures_max = 5;
/** The leader creates tasks at once. Without any after this time, another program does, later. */
const firstTask_ms = 3_000;
/** And this often: on a busy machine the leader is late, as the answers are. */
const firstTaskLooks = 10;
const logLines = 10;

export interface WaitOptions {
  quiet: boolean;
  /** Undefined: until everything runs, or fails. */
  timeout_ms: number | undefined;
  /** IDs of the services that the deployment left as they were. A rollback of one has led to what the file says, and is no failure. */
  unchanged?: ReadonlySet<string>;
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
  const interrupt = new AbortController();
  const stopListening = context.onInterrupt(() => interrupt.abort());
  try {
    await new StackWatcher(context, stack, ids, options, interrupt.signal).run();
  } finally {
    stopListening();
  }
}

/** What is remembered of a service between two looks at it. */
class WatchedService {
  name = '';
  readonly slots: SlotPositions = new Map();
  /** Tasks that had failed before. */
  earlierFailures: ReadonlySet<string> | undefined;
  /** The slots of the tasks that have failed since, by task: the cluster keeps only the last few tasks of a slot. */
  readonly failures = new Map<string, string>();
  /** The slots of the tasks that had started when last seen, by task. */
  started: ReadonlyMap<string, string> = new Map();
  isRollingBack = false;
  /** Since when (milliseconds of the monotonic clock) it runs as it should, or waits for a node. */
  runningSince: number | undefined;
  unplacedSince: number | undefined;
  /** The last reason why a task did not run. */
  reason = '';
}

interface Verdict {
  state: 'done' | 'progressing' | 'unplaced' | 'failed';
  text: string;
  /** Of which the log tells more. */
  failedTask?: Task | undefined;
}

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

  async run(): Promise<void> {
    const { context, options } = this;
    const lines = options.quiet ? silentLines : createProgressLines(context.out);
    let looks = 0;
    for (;;) {
      const { services, tasks, nodes } = await this.#fetchState();
      const now = context.clock.monotonic();
      this.#checkNoneRemoved(services);
      const verdicts: [Service, Verdict][] = [];
      for (const service of services) {
        const own = tasks.filter(({ ServiceID }) => ServiceID === service.ID);
        const verdict = this.#judge(service, own, nodes, now);
        const final =
          verdict.state === 'failed' ? undefined : await findFinalFailure(context.client, service, own, nodes);
        verdicts.push([service, final ? { state: 'failed', text: final.reason, failedTask: final.task } : verdict]);
      }
      for (const [service, { text }] of verdicts) lines.show({ id: nameOf(service), text });
      const failed = verdicts.filter(([, { state }]) => state === 'failed');
      if (failed.length > 0) return await this.#fail(failed);
      if (verdicts.every(([, { state }]) => state === 'done')) return;
      const elapsed_ms = now - this.#startedAt;
      const isPlanned = tasks.length > 0 || services.every(({ Spec }) => Spec?.Mode?.Replicated?.Replicas === 0);
      looks += 1;
      const isLate = elapsed_ms >= firstTask_ms && looks >= firstTaskLooks;
      if (!isPlanned && options.timeout_ms !== undefined && isLate) return this.#leave('No task was created yet.');
      const waiting = verdicts.filter(([, { state }]) => state === 'unplaced').map(([service]) => nameOf(service));
      if (waiting.length > 0 && verdicts.every(([, { state }]) => state === 'done' || state === 'unplaced')) {
        return this.#leave(`No node can run ${waiting.join(', ')} now.`);
      }
      if (options.timeout_ms !== undefined && elapsed_ms >= options.timeout_ms) {
        const late = verdicts.filter(([, { state }]) => state !== 'done').map(([service]) => nameOf(service));
        throw new CliError(
          `not running after ${Math.round(elapsed_ms / 1000)} seconds: ${late.join(', ')}\n${this.#hint()}`,
        );
      }
      await context.sleep(pollInterval_ms(elapsed_ms), this.interrupted);
      if (this.interrupted.aborted) return this.#leave('');
    }
  }

  async #fetchState(): Promise<{ services: Service[]; tasks: Task[]; nodes: Set<string> }> {
    const { client } = this.context;
    const filters = encodeFilters([stackFilter(this.stack), ['_up-to-date', 'true']]);
    const [services, tasks, nodes] = await Promise.all([
      getStackServices(this.context, this.stack),
      client.get<Task[]>('/tasks', { query: { filters } }),
      client.get<Node[]>('/nodes'),
    ]);
    const up = nodes.filter(({ Status }) => Status?.State !== 'down').map(({ ID = '' }) => ID);
    return { services: services.filter(({ ID = '' }) => this.#services.has(ID)), tasks, nodes: new Set(up) };
  }

  #checkNoneRemoved(services: readonly Service[]): void {
    for (const [id, watched] of this.#services) {
      const service = services.find(({ ID }) => ID === id);
      if (service === undefined) throw new CliError(`service ${watched.name || id} was removed during the deployment`);
      watched.name = nameOf(service);
    }
  }

  #judge(service: Service, tasks: readonly Task[], nodes: ReadonlySet<string>, now: number): Verdict {
    const watched = this.#services.get(service.ID ?? '')!;
    const { State: state = '', Message: message = '' } = service.UpdateStatus ?? {};
    const isAsWanted = this.options.unchanged?.has(service.ID ?? '') === true;
    const update = (isAsWanted && asUpdate[state]) || state;
    const failures = tasks.filter(isFailed);
    watched.earlierFailures ??= new Set(failures.map(({ ID = '' }) => ID));
    const recent = failures.filter(({ ID = '' }) => !watched.earlierFailures!.has(ID)).sort(byAge);
    const failedTask = recent.at(-1);
    if (update === 'rollback_started') watched.isRollingBack = true;
    if (['paused', 'rollback_paused', 'rollback_completed'].includes(update))
      return { state: 'failed', text: `${update.replace('_', ' ')}: ${message}`, failedTask };
    for (const task of recent) watched.failures.set(task.ID ?? '', slotOf(task));
    countVanished(watched, tasks);
    const progress = measureProgress(service, tasks, nodes, watched.slots, watched.isRollingBack);
    const text = progress.lines[0]?.text ?? '';
    if (progress.awaitsUser) return { state: 'done', text };
    if (progress.converged || hasRunToItsEnd(service, tasks, nodes)) {
      if (service.Spec?.Mode?.ReplicatedJob || service.Spec?.Mode?.GlobalJob) return { state: 'done', text };
      watched.runningSince ??= now;
      const monitor_ms = monitorPeriod_ms(service);
      const isStable = now - watched.runningSince >= monitor_ms && update !== 'updating' && !watched.isRollingBack;
      return { state: isStable ? 'done' : 'progressing', text };
    }
    watched.runningSince = undefined;
    const most = Math.max(0, ...countEach(watched.failures.values()).values());
    if (most >= failures_max) {
      const reason = failedTask?.Status?.Err || watched.reason || unknownReason;
      return { state: 'failed', text: `${text}: ${reason}`, failedTask: failedTask ?? tasks.find(isFailed) };
    }
    const pending = tasks.find(({ Status }) => Status?.State === 'pending' && Status.Err);
    const reason = pending?.Status?.Err ?? describeAwaitedNodes(service, tasks);
    if (reason === undefined) {
      watched.unplacedSince = undefined;
      const error = failedTask?.Status?.Err ?? '';
      // Errors with port numbers or times differ each time, and are shown once.
      if (error !== '' && withoutNumbers(error) !== withoutNumbers(watched.reason)) watched.reason = error;
      return { state: 'progressing', text: error === '' ? text : `${text}: ${watched.reason}` };
    }
    if (pending && /^waits for /.test(reason)) return { state: 'progressing', text: `${text}: ${reason}` };
    watched.unplacedSince ??= now;
    return {
      state: now - watched.unplacedSince >= nodeWait_ms ? 'unplaced' : 'progressing',
      text: `${text}: ${reason}`,
    };
  }

  /** Prints the last lines that the failed tasks logged. */
  async #fail(failed: readonly (readonly [Service, Verdict])[]): Promise<never> {
    for (const [service, { failedTask }] of failed) {
      if (failedTask === undefined || failedTask.ServiceID !== service.ID) continue; // else of one that it waits for
      const log = await this.#lastLines(failedTask).catch((thrown: unknown) => {
        if (!(thrown instanceof CliError)) throw thrown;
        return ''; // a task without a container has no log
      });
      if (log !== '') this.context.err.write(`\nLast lines of ${nameOf(service)}.${slotOf(failedTask)}:\n${log}\n`);
    }
    const reasons = failed.map(([service, { text }]) => `${nameOf(service)}: ${text}`);
    throw new CliError(`${reasons.join('\n')}\n${this.#hint()}`);
  }

  async #lastLines({ ID = '' }: Task): Promise<string> {
    const query = { stdout: true, stderr: true, tail: String(logLines) };
    const stream = await this.context.client.stream(objectPath('tasks', ID, 'logs'), { query });
    const lines: string[] = [];
    for await (const { payload } of readLogFrames(stream)) lines.push(payload.toString('utf8'));
    return lines.join('').replace(/^(?=.)/gm, '  ');
  }

  #leave(reason: string): void {
    const words = [reason, 'The deployment continues in the background.', this.#hint()];
    this.context.err.write(`${words.filter((one) => one !== '').join(' ')}\n`);
  }

  #hint(): string {
    return `To see its tasks: shoal stack ps ${this.stack}`;
  }
}

/**
 * Counts tasks that had started and are gone as failures: with a task history limit of 0 or 1, the cluster removes a failed task as soon as it has a
 * successor.
 */
function countVanished(watched: WatchedService, tasks: readonly Task[]): void {
  const present = new Set(tasks.map(({ ID }) => ID));
  const slots = new Set(tasks.map(slotOf));
  for (const [id, slot] of watched.started) if (!present.has(id) && slots.has(slot)) watched.failures.set(id, slot);
  const started = tasks.filter(({ Status }) => hasStarted.has(Status?.State ?? ''));
  watched.started = new Map(started.map((task) => [task.ID ?? '', slotOf(task)]));
}

const asUpdate: Readonly<Record<string, string>> = { rollback_started: 'updating', rollback_completed: 'completed' };
const hasStarted: ReadonlySet<string> = new Set(['preparing', 'ready', 'starting', 'running']);
const unknownReason =
  'a task keeps failing, and the cluster keeps no failed tasks: to see why, shoal swarm update --task-history-limit 5';

const nameOf = ({ Spec, ID }: Service): string => Spec?.Name ?? ID ?? '';
const slotOf = ({ Slot, NodeID }: Task): string => String(Slot || NodeID || 0);
const isFailed = ({ Status }: Task): boolean => ['failed', 'rejected'].includes(Status?.State ?? '');
const withoutNumbers = (text: string): string => text.replace(/\d+/g, '0');

function countEach(items: Iterable<string>): Map<string, number> {
  const counts = new Map<string, number>();
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1);
  return counts;
}
