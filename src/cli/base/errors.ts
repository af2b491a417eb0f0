import type { ErrorCode } from '../../model/errors.js';
import type { Reason } from '../../model/types.js';

/** What the exit codes of all commands mean. */
export const exitCodes: readonly (readonly [code: number, meaning: string])[] = [
  [0, 'The command succeeded.'],
  [1, 'The command failed. The reason is on standard error.'],
  [125, 'The command line is wrong.'],
  [130, 'The command was interrupted.'],
];

/** An error to print on standard error, with the exit code. Invalid command lines exit with 125, as in Docker. */
export class CliError extends Error {
  readonly exitCode: number;

  constructor(message: string, options: { exitCode?: number; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'CliError';
    this.exitCode = options.exitCode ?? 1;
  }
}

/** An error response of the daemon. */
export class DaemonError extends CliError {
  readonly status: number;
  /** Docker's engine gives none. */
  code: ErrorCode | undefined;
  Reasons: Reason[] | undefined;

  /** `shown` is the text for the user. */
  constructor(status: number, message: string, shown = `Error response from daemon: ${message}`) {
    super(shown);
    this.name = 'DaemonError';
    this.status = status;
  }

  /** The text without the words that name "the daemon", for messages that say which one it was. */
  get answer(): string {
    return this.message.replace(/^Error response from daemon: /, '');
  }
}

/** The daemon is not running or refuses access. */
export class DaemonUnreachableError extends CliError {}

export const isNotFound = (thrown: unknown): boolean => thrown instanceof DaemonError && thrown.status === 404;

/** No answer, no leader, or a proxy's word that it got none. */
export function leavesOutcomeOpen(thrown: unknown): boolean {
  return thrown instanceof DaemonError ? [502, 503, 504].includes(thrown.status) : thrown instanceof CliError;
}

/** Runs `act` for each item, continues after errors and returns their messages. */
export async function collectFailures<T>(items: readonly T[], act: (item: T) => Promise<void>): Promise<string[]> {
  const failures: string[] = [];
  for (const item of items) {
    try {
      await act(item);
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
      failures.push(thrown.message);
    }
  }
  return failures;
}

/** Runs `act` for each reference, continues after errors and throws them together at the end. */
export async function forEachReference(
  references: readonly string[],
  act: (reference: string) => Promise<void>,
): Promise<void> {
  const failures = await collectFailures(references, act);
  if (failures.length > 0) throw new CliError(failures.join('\n'));
}
