import { decodeText, fileErrorMessage } from '../model/text-files.js';
import { ComposeError } from './errors.js';
import type { Surroundings } from './surroundings.js';

/** Reads a file with one variable per line and `#` comments. A name without `=` takes its value from the client's environment. */
export async function readEnvFile(
  context: Pick<Surroundings, 'env' | 'readFile'>,
  path: string,
  isRequired = true,
): Promise<string[]> {
  let content: Buffer;
  try {
    content = await context.readFile(path);
  } catch (thrown) {
    if (thrown instanceof ComposeError) throw thrown;
    if (!isRequired && (thrown as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw new ComposeError(fileErrorMessage(path, thrown));
  }
  const variables: string[] = [];
  for (const [at, line] of decodeText(content, path).split(/\r?\n/).entries()) {
    const trimmed = line.trimStart();
    if (trimmed === '' || trimmed.startsWith('#')) continue;
    const name = trimmed.split('=', 1)[0]!;
    if (name === '') throw new ComposeError(`no variable name on line '${line}' (${path}:${at + 1})`);
    if (/\s/.test(name)) throw new ComposeError(`variable '${name}' contains whitespaces (${path}:${at + 1})`);
    if (trimmed.includes('=')) variables.push(trimmed);
    else if (context.env[name] !== undefined) variables.push(`${name}=${context.env[name]}`);
  }
  return variables;
}
