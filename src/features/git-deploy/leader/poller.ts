import { exponentialDelay } from '../../../model/async/backoff.js';
import { messageOf } from '../../../model/errors.js';
import type { GitSource } from '../../../model/types.js';
import { isCommitID, usesSSH } from '../location.js';
import type { ProgramResult } from '../protocol.js';
import { openRunOf, withChangedRun, withNewRun } from '../runs.js';
import { missingRefText } from '../wording.js';
import { accessOf, describeFailure } from './access.js';
import { type GitContext, updateSource } from './leader-context.js';
import { PollPrograms } from './poll-programs.js';

export const pollInterval_ms = 60_000;
const interval_ms_max = 10 * 60_000;
/** However many webhooks arrive. */
const interval_ms_min = 1_000;
const polls_max = 4;
/** One failure is no problem yet. */
const failures_min = 2;

interface PolledRepository {
  isBusy: boolean;
  polledAt_ms: number;
  failures: number;
  /** By stack: the `PollRequestedAt` that the last poll has followed. */
  requests: Map<string, string>;
}

/** Finds new commits, with one request for all stacks of a repository. A new leader begins with a poll of each. */
export class Poller {
  readonly #repositories = new Map<string, PolledRepository>();
  readonly #programs: PollPrograms;

  constructor(
    private readonly context: GitContext,
    private readonly signal: AbortSignal,
    private readonly onEnd: () => void,
  ) {
    this.#programs = new PollPrograms(context, signal);
  }

  /** Starts the polls that are due. Returns the time until the next one, unless a source changes or a poll ends before. */
  advance(watched: readonly GitSource[]): number {
    let next_ms = Number.POSITIVE_INFINITY;
    const now_ms = this.context.clock.monotonic();
    // A run that is being retried, or has not reached the server yet, asks by itself, and with its own credentials.
    const isPolled = (source: GitSource) => {
      const run = openRunOf(source);
      return (
        !isCommitID(source.Settings!.Ref) && (run === undefined || (run.Commit !== '' && run.State !== 'retrying'))
      );
    };
    const byURL = Map.groupBy(watched, ({ Settings }) => Settings!.URL);
    for (const [url, { isBusy }] of this.#repositories) if (!byURL.has(url) && !isBusy) this.#repositories.delete(url);
    for (const [url, all] of byURL) {
      const sources = all.filter(isPolled);
      const state = this.#repositories.getOrInsertComputed(url, () => newState(sources, now_ms));
      const isRequested = sources.some(({ ID, PollRequestedAt }) => (state.requests.get(ID) ?? '') !== PollRequestedAt);
      const wait_ms = isRequested
        ? interval_ms_min
        : exponentialDelay(state.failures + 1, pollInterval_ms, interval_ms_max);
      if (state.isBusy || sources.length === 0) continue;
      if (now_ms < state.polledAt_ms + wait_ms) {
        next_ms = Math.min(next_ms, state.polledAt_ms + wait_ms - now_ms);
        continue;
      }
      if ([...this.#repositories.values()].filter(({ isBusy }) => isBusy).length >= polls_max) break;
      const requests = new Map(sources.map(({ ID, PollRequestedAt }) => [ID, PollRequestedAt]));
      Object.assign(state, { isBusy: true, polledAt_ms: now_ms, requests });
      void this.#poll(sources, state)
        .catch((error) =>
          this.context.log.warn('the result of a git poll was not stored', { url, error: messageOf(error) }),
        )
        .finally(() => {
          state.isBusy = false;
          this.onEnd();
        });
    }
    return next_ms;
  }

  /** The first credentials that work stand for all. That reveals no content, because each run fetches with its own. */
  async #poll(sources: readonly GitSource[], state: PolledRepository): Promise<void> {
    const failures = new Map<GitSource, ProgramResult>();
    let heads: Map<string, string> | undefined;
    const healthyFirst = sources.toSorted((a, b) => a.PollFailure.length - b.PollFailure.length);
    for (const group of Map.groupBy(healthyFirst, credentialsOf).values()) {
      const refs = [...new Set(sources.map(({ Settings }) => Settings!.Ref))];
      const result = await this.#programs.poll(accessOf(group[0]!), refs);
      if (this.signal.aborted) return;
      if (Array.isArray(result.heads)) heads = new Map(refs.map((ref, at) => [ref, String(result.heads![at])]));
      if (heads !== undefined) break;
      for (const source of group) failures.set(source, result);
    }
    state.failures = heads === undefined ? state.failures + 1 : 0;
    for (const source of sources) {
      const [{ URL, Ref }, failure] = [source.Settings!, failures.get(source)];
      if (heads === undefined && state.failures < failures_min) continue;
      const text = heads || !failure ? '' : describeFailure(source, failure);
      const change = (current: GitSource) =>
        current.Settings!.URL === URL && current.Settings!.Ref === Ref && !current.IsPaused
          ? withPollResult(current, heads?.get(Ref), text)
          : current;
      if (change(source) !== source) await updateSource(this.context, source.ID, change);
    }
  }
}

/** A repository whose first run is under way has just been asked. */
const newState = (sources: readonly GitSource[], now_ms: number): PolledRepository => ({
  isBusy: false,
  polledAt_ms: sources.length === 0 ? now_ms : Number.NEGATIVE_INFINITY,
  failures: 0,
  requests: new Map(),
});

function credentialsOf(source: GitSource): string {
  const { url, login, sshKey, knownHosts } = accessOf(source);
  return usesSSH(url) ? sshKey + knownHosts : login;
}

/** `head`: undefined if the poll has failed; '' if the ref is gone. One run at most waits, and it takes the head that it finds. */
function withPollResult(before: GitSource, head: string | undefined, failure: string): GitSource {
  const PollFailure = head === '' ? missingRefText(before.Settings!.Ref) : failure;
  const source = PollFailure === before.PollFailure ? before : { ...before, PollFailure };
  if (!head || !isCommitID(head)) return source;
  const queued = source.Runs.find(({ State }) => State === 'queued');
  if (queued)
    return queued.Commit === head || queued.Options ? source : withChangedRun(source, queued.Number, { Commit: head });
  return head === source.Commit ? source : withNewRun(source, { Commit: head });
}
