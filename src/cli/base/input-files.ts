import { fileErrorMessage } from '../../model/text-files.js';
import type { CommandContext } from './context.js';
import { CliError } from './errors.js';

const hasBlock = /-----BEGIN ([A-Z0-9 ]+)-----[^-]+-----END \1-----/;

/**
 * Reads a PEM file given by a flag. `notRead` (a prefix) and `notPEM` are Docker's messages for
 * an unreadable file and for one without PEM blocks.
 */
export async function readPemFile(
  context: CommandContext,
  path: string,
  { flag, value, notRead, notPEM }: { flag: string; value: string; notRead: string; notPEM: string },
): Promise<string> {
  const invalid = (what: string) =>
    new CliError(`invalid argument ${JSON.stringify(value)} for "--${flag}" flag: ${what}`, { exitCode: 125 });
  const content = await context.readFile(path).catch((thrown: unknown) => {
    throw invalid(`${notRead}${fileErrorMessage(path, thrown)}`);
  });
  const text = content.toString('utf8');
  if (!hasBlock.test(text)) throw invalid(notPEM);
  return text;
}
