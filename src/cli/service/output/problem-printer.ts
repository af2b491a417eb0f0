import type { Rollout } from '../../../model/status/rollout.js';
import type { OutputStream } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { describeProblem } from '../../base/output/problem.js';
import type { ProgressLines } from '../../base/output/progress-lines.js';
import { oneLine } from '../../base/output/table.js';

/** Prints why services do not work while a command waits for them: each cause once, however often it recurs. */
export class ProblemPrinter {
  readonly #printed = new Set<string>();
  /** Causes that were left to the command's error. They are printed at the end if it lacks them. */
  readonly #deferred = new Set<string>();
  /** By service ID. */
  readonly #latest = new Map<string, Rollout>();

  constructor(
    private readonly err: OutputStream,
    private readonly isQuiet: boolean,
  ) {}

  record(rollout: Rollout, lines: ProgressLines): void {
    this.#latest.set(rollout.ID, rollout);
    if (this.isQuiet) return;
    for (const text of this.#describeNew(rollout)) {
      this.err.write(`${text}\n`);
      lines.restart?.();
    }
  }

  /** A quiet command gets only the problems that remain at its end, after its own error. */
  async during(wait: Promise<void>): Promise<void> {
    const remaining = (error = '') => [
      ...[...this.#latest.values()].flatMap((rollout) => this.#describeNew(rollout)),
      ...[...this.#deferred]
        .map(oneLine)
        .filter((cause) => !cause.split(': ').every((part) => oneLine(error).includes(part))),
    ];
    try {
      await wait;
    } catch (thrown) {
      if (thrown instanceof CliError) thrown.message = [thrown.message, ...remaining(thrown.message)].join('\n');
      throw thrown;
    }
    for (const text of remaining()) this.err.write(`${text}\n`);
    for (const { Warning } of this.#latest.values()) if (Warning) this.err.write(`warning: ${oneLine(Warning)}\n`);
  }

  #describeNew({ ID, Problems = [], Release, FinalFailure }: Rollout): string[] {
    const cause = Release && (Release.Cause ?? FinalFailure?.Message);
    return Problems.flatMap((problem) => {
      if (!this.#isNew([ID, problem.ID, problem.Facts.reason, problem.Excerpts?.length])) return [];
      const Excerpts = problem.Excerpts?.filter(({ Lines }) => this.#isNew([ID, Lines]));
      const isDeferred = cause && problem.Details.includes(cause);
      if (isDeferred) this.#deferred.add(cause);
      // The service may still recover, and only the command's own failure is an error.
      return describeProblem({ ...problem, Excerpts, ...(isDeferred && { Details: '' }) }, 'warning');
    });
  }

  #isNew(what: unknown[]): boolean {
    const { size } = this.#printed;
    return this.#printed.add(JSON.stringify(what)).size > size;
  }
}
