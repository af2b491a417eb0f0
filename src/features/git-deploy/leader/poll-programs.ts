import { type GitAccess, type ProgramResult, programLimits } from '../protocol.js';
import type { GitContext } from './leader-context.js';
import { describeProgramError, runProgram } from './run-program.js';

/** Each takes the memory of a Node.js process. Further repositories get a new container for each poll. */
const kept_max = 4;
/** Longer than the wait between two polls that succeed. */
const idle_ms_max = 90_000;
/** Its last poll must end before `runProgram` ends it. */
const age_ms_max = programLimits.run_ms - programLimits.git_ms;

/** Keeps containers between polls, because starting one costs far more than a poll. Each serves one repository, with one set of credentials. */
export class PollPrograms {
  readonly #idle = new Map<string, { program: PollProgram; cancelExpiry(): void }>();

  constructor(
    private readonly context: GitContext,
    private readonly signal: AbortSignal,
  ) {
    signal.addEventListener('abort', () => {
      for (const key of this.#idle.keys()) this.#take(key);
    });
  }

  /** Never rejects. The result has `heads` if the poll has succeeded. */
  async poll(access: GitAccess, refs: string[]): Promise<ProgramResult> {
    const key = JSON.stringify(access);
    const kept = this.#take(key);
    const program = kept && !kept.hasEnded ? kept : new PollProgram(this.context, access, this.signal);
    const result = await program.poll(refs);
    const isYoung = this.context.clock.monotonic() - program.startedAt_ms < age_ms_max - idle_ms_max;
    if (result.heads && isYoung && this.#idle.size < kept_max && !this.signal.aborted) {
      const cancelExpiry = this.context.clock.after(idle_ms_max, () => this.#take(key)?.end());
      this.#idle.set(key, { program, cancelExpiry });
    } else program.end();
    return result;
  }

  #take(key: string): PollProgram | undefined {
    const kept = this.#idle.get(key);
    this.#idle.delete(key);
    kept?.cancelExpiry();
    return kept?.program;
  }
}

class PollProgram {
  hasEnded = false;
  readonly startedAt_ms: number;
  readonly #end = new AbortController();
  #nextRefs = Promise.withResolvers<string[]>();
  #sendResult = (_result: ProgramResult) => {};

  constructor(context: GitContext, access: GitAccess, signal: AbortSignal) {
    this.startedAt_ms = context.clock.monotonic();

    const end = () => this.end();
    signal.addEventListener('abort', end);
    void this.#run(context, access).then((result) => {
      signal.removeEventListener('abort', end);
      this.hasEnded = true;
      this.#sendResult(result);
    });
  }

  poll(refs: string[]): Promise<ProgramResult> {
    return new Promise((resolve) => {
      this.#sendResult = resolve;
      this.#nextRefs.resolve(refs);
    });
  }

  end(): void {
    this.#end.abort();
  }

  async #run({ startGit, clock }: GitContext, access: GitAccess): Promise<ProgramResult> {
    const calls = {
      job: async () => ({ kind: 'poll' as const, access }),
      awaitPoll: (last?: ProgramResult) => {
        if (last) {
          this.#nextRefs = Promise.withResolvers();
          this.#sendResult(last);
        }
        return this.#nextRefs.promise;
      },
    };
    try {
      return await runProgram(await startGit(), { calls, clock, signal: this.#end.signal });
    } catch (error) {
      return { state: 'retrying', error: describeProgramError(error) };
    }
  }
}
