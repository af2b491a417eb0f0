import { exponentialDelay } from '../../../model/async/backoff.js';
import { timestamp } from '../../../model/async/clock.js';
import { complete } from '../../../model/encoding/codec.js';
import { messageOf } from '../../../model/errors.js';
import { staysStopped } from '../../../model/service/downtime.js';
import type { GitRun, GitSource } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { objectsOfStack } from '../../stacks/stack-objects.js';
import { findUnpulledRun, isRunOpen, openRunOf, sourceStateOf, withCancelledRuns, withNewRun } from '../runs.js';
import { ActiveRun, withClaimedRun } from './active-run.js';
import { type GitContext, updateSource } from './leader-context.js';
import { Poller } from './poller.js';

/** Nothing announces a change of leader, or that the wait of a run is over. */
const look_ms = 1_000;
/** While no run is open. It also finds the sources that a snapshot has brought, and the releases that are due to be tried again. */
const idleLook_ms = 30_000;
/** Builds share the leader's CPUs and memory with its tasks. */
const runs_max = 2;
const retry = { first_ms: 15_000, max_ms: 5 * 60_000 };
/** Slower, because each attempt is a deployment in the stack's history. */
const pullRetry = { first_ms: 60_000, max_ms: 15 * 60_000 };
/** A push must not interrupt the migration of the one before it. A deployment that takes longer may need the next push to end. */
const rollout_ms_max = 10 * 60_000;

/** On the leader: polls the repositories of stacks, and does their runs. It runs beside the API, which its runs use like any client. */
export class GitWatcher {
  /** By stack; undefined while a run is being claimed. */
  readonly #runs = new Map<string, ActiveRun | undefined>();
  readonly #unwatch: () => void;
  #leadership: { poller: Poller; end: AbortController } | undefined;
  #cancelLook = () => {};
  #isStopped = false;
  /** Before that, only a commit or another role gives a reason to read all sources. */
  #idleUntil_ms = 0;

  constructor(
    readonly context: GitContext,
    private readonly isLeader: () => boolean,
  ) {
    this.#unwatch = context.manager.watch(({ changes }) => {
      if (changes.some(({ kind }) => kind === 'GitSource' || kind === 'Deployment')) this.#wake();
    });
    this.#wake();
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
    this.#cancelLook();
    this.#resign();
  }

  #wake(): void {
    this.#idleUntil_ms = 0;
    this.#lookAfter(0);
  }

  #lookAfter(delay_ms: number): void {
    this.#cancelLook();
    if (!this.#isStopped) this.#cancelLook = this.context.clock.after(delay_ms, () => this.#look());
  }

  #resign(): void {
    this.#leadership?.end.abort();
    this.#leadership = undefined;
    for (const run of this.#runs.values()) run?.abort();
  }

  #look(): void {
    const { manager, clock } = this.context;
    const hasSources = manager.view.count('GitSource') > 0;
    this.#lookAfter(hasSources ? look_ms : idleLook_ms);
    if (!hasSources || !this.isLeader()) {
      this.#resign();
      return;
    }
    if (this.#leadership && clock.monotonic() < this.#idleUntil_ms) return;
    const sources = [...manager.view.list('GitSource')];
    for (const [stack, run] of this.#runs) if (run && !run.findIn(manager.view.get('GitSource', stack))) run.abort();
    const watched = sources.filter((source) => sourceStateOf(manager.view, source, clock.now()) === 'watching');
    const isRequested = (source: GitSource) => Number(Boolean(openRunOf(source)?.Options));
    for (const source of sources.sort((a, b) => isRequested(b) - isRequested(a))) this.#advance(source);
    if (this.#leadership === undefined) {
      const end = new AbortController();
      this.#leadership = { end, poller: new Poller(this.context, end.signal, () => this.#wake()) };
    }
    const untilPoll_ms = this.#leadership.poller.advance(watched);
    const isIdle = this.#runs.size === 0 && !sources.some(openRunOf);
    this.#idleUntil_ms = isIdle ? clock.monotonic() + Math.min(untilPoll_ms, idleLook_ms) : 0;
  }

  #advance({ ID: stack }: GitSource): void {
    const { context } = this;
    const { view } = context.manager;
    const source = view.get('GitSource', stack)!;
    const next = (current: GitSource, state: View) =>
      nextState(state, current, context.clock.now(), timestamp(context.clock));
    const active = this.#runs.get(stack);
    if (active && withoutUnwantedRuns(view, source, context.clock.now()) !== source) active.abort();
    if (this.#runs.has(stack) || this.#runs.size >= runs_max || next(source, view) === undefined) return;
    this.#runs.set(stack, undefined);
    const work = async () => {
      const claimed = await updateSource(context, stack, next);
      if (!claimed || openRunOf(claimed)?.State !== 'running' || this.#leadership === undefined) return;
      const run = new ActiveRun(context, claimed);
      this.#runs.set(stack, run);
      await run.complete();
    };
    work().then(
      () => {
        this.#runs.delete(stack);
        this.#wake();
      },
      (error) => {
        context.log.warn('the state of a git run was not stored', { stack, error: messageOf(error) });
        context.clock.after(retry.first_ms, () => this.#runs.delete(stack));
      },
    );
  }
}

/** What nobody has asked for ends once the stack is no longer watched; so do the retries of any run. */
function withoutUnwantedRuns(view: View, source: GitSource, now_ms: number): GitSource {
  if (!source.Runs.some(isRunOpen)) return source;
  const state = sourceStateOf(view, source, now_ms);
  const reasons = {
    paused: 'watching was paused',
    manual: 'watching was turned off',
    removed: 'the stack was removed',
    revoked: 'its access token has expired or was removed',
  };
  if (state === 'watching') return source;
  return withCancelledRuns(
    source,
    reasons[state],
    ({ Options, State }) => !Options || State === 'retrying' || state === 'revoked',
  );
}

/** The source after its next step; undefined if none is due. Call it only while this manager does no run of the source. */
function nextState(view: View, source: GitSource, now_ms: number, now: string): GitSource | undefined {
  const [wanted, run] = [withoutUnwantedRuns(view, source, now_ms), openRunOf(source)];
  if (wanted !== source) return wanted;
  if (run === undefined) return withRetriedPull(view, source, now_ms);
  if (run.State === 'queued' && !run.Options && run.Commit === source.Commit)
    return { ...source, Runs: source.Runs.filter((one) => one !== run) }; // the run before it has fetched that commit
  return isDue(view, source, run, now_ms) ? withClaimedRun(view, source, run, now) : undefined;
}

/** Queues another run once the wait is over. Polls go on meanwhile, so that a push need not wait. */
function withRetriedPull(view: View, source: GitSource, now_ms: number): GitSource | undefined {
  const failed = source.Commit !== '' && findUnpulledRun(view, source);
  if (!failed || sourceStateOf(view, source, now_ms) !== 'watching') return undefined;
  const failures = source.Runs.filter(({ Digest }) => Digest === failed.Digest).length;
  const wait_ms = exponentialDelay(failures, pullRetry.first_ms, pullRetry.max_ms);
  const { KeptCommit } = failed.Options ?? {};
  const fields = KeptCommit ? { Options: complete('GitRunOptions', { KeptCommit }) } : {};
  return hasPassed(source.Runs.at(-1)!.EndedAt, wait_ms, now_ms) ? withNewRun(source, fields) : undefined;
}

const hasPassed = (time: string, wait_ms: number, now_ms: number) => Math.abs(now_ms - Date.parse(time)) >= wait_ms;

function isDue(view: View, source: GitSource, { State, Options, Attempts, EndedAt }: GitRun, now_ms: number): boolean {
  if (State === 'retrying')
    return (
      source.PollRequestedAt > EndedAt ||
      hasPassed(EndedAt, exponentialDelay(Attempts, retry.first_ms, retry.max_ms), now_ms)
    );
  const last = view.get('Deployment', source.DeploymentID);
  if (State === 'running' || Options || last?.Outcome?.State !== 'pending') return true;
  return (
    hasPassed(last.CreatedAt, rollout_ms_max, now_ms) || objectsOfStack(view, 'Service', source.ID).some(staysStopped)
  );
}
