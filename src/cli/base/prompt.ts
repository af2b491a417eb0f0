import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { PassThrough } from 'node:stream';
import type { OutputStream } from './context.js';
import { CliError } from './errors.js';

/** Whether somebody types the input. */
export const isTerminal = (input: Readable): boolean => (input as Readable & { isTTY?: boolean }).isTTY === true;

/**
 * Asks for secrets, a line each. A terminal does not show what is typed. Once the input has ended, the rest are ''. All questions go through one call:
 * a reader takes more from a pipe than its first line.
 */
export async function readSecrets(input: Readable, out: OutputStream, questions: readonly string[]): Promise<string[]> {
  const terminal = isTerminal(input);
  const unseen = new PassThrough().resume();
  const lines = createInterface({ input, terminal, historySize: 0, ...(terminal && { output: unseen }) });
  let isInterrupted = false;
  lines.on('SIGINT', () => {
    isInterrupted = true;
    lines.close();
  });
  const answers = lines[Symbol.asyncIterator]();
  const secrets: string[] = [];
  try {
    for (const question of questions) {
      out.write(question);
      const { done, value } = await answers.next();
      if (terminal) out.write('\n');
      if (isInterrupted) throw new CliError('interrupted', { exitCode: 130 });
      secrets.push(done === true ? '' : value);
    }
    return secrets;
  } finally {
    lines.close();
  }
}

/** Undefined if the input ends, or `signal` is aborted, without an answer. */
export async function askYesOrNo(
  input: Readable,
  out: OutputStream,
  question: string,
  { signal, yes = /^y(?:es)?$/i }: { signal?: AbortSignal; yes?: RegExp } = {},
): Promise<boolean | undefined> {
  out.write(`${question} [y/N] `);
  const lines = createInterface({ input, signal });
  const { value } = input.readableEnded ? {} : await lines[Symbol.asyncIterator]().next();
  lines.close();
  return value === undefined ? undefined : yes.test(value.trim());
}
