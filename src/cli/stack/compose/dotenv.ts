import { escapedCharacters } from '../../../template/quote.js';
import type { CommandContext } from '../../base/context.js';
import { CliError, fileErrorMessage } from '../../base/errors.js';
import { decodeText } from '../../base/input-files.js';
import { type Environment, substitute, type Variables, variableOf } from './interpolate.js';

/** What reading files of variables needs. */
export interface EnvFileContext extends Pick<CommandContext, 'env' | 'readFile'> {
  /** Called for every variable that a file uses and nothing sets; it is replaced by an empty string. */
  missing(file: string, variable: string): void;
}

const name = /^[ \t]*(?:export[ \t]+)?([A-Za-z0-9_.[\]-]+)[ \t]*(?:([=:])[ \t]*|(?=$|\n|#))/;
/** The text up to the closing quote, then what follows on its last line. */
const quoted = { '"': /^"((?:\\[\s\S]|[^"\\])*)"([^\n]*)/, "'": /^'((?:\\'|[^'])*)'([^\n]*)/ } as const;
const escapeSequence = /\\([abfnrtv\\"'$]|0[0-7]{1,3})/g;
const escaped: Readonly<Record<string, string>> = { ...escapedCharacters, $: '$$' }; // `$$` is no variable

/**
 * Parses a file of variables as Compose does: quotes are removed, ` #` begins a comment, and variables are replaced, but not within single
 * quotes. Quoted values may have several lines. `environment` comes before the file's earlier variables, and gives a name without `=` its value.
 * Throws `CliError` with file and line.
 */
export function parseDotenv(
  text: string,
  file: string,
  environment: Environment,
  missing: Variables['missing'],
): Map<string, string> {
  const found = new Map<string, string>();
  const lookUp = (variable: string) => variableOf(environment, variable) ?? found.get(variable);
  const variables = { lookUp, missing };
  const source = text.replace(/\r\n?/g, '\n');
  const refuse = (at: number, what: string) =>
    new CliError(`${what} (${file}:${source.slice(0, at).split('\n').length})`);
  const replaced = (value: string, at: number) => {
    try {
      return substitute(value, variables);
    } catch (thrown) {
      throw thrown instanceof CliError ? refuse(at, thrown.message) : thrown;
    }
  };
  for (let at = 0; at < source.length; ) {
    const rest = source.slice(at);
    const blank = /^[ \t]*(?:#[^\n]*)?(?:\n|$)/.exec(rest);
    if (blank !== null) {
      at += Math.max(blank[0].length, 1);
      continue;
    }
    const match = name.exec(rest);
    const line = rest.split('\n', 1)[0]!;
    if (match === null) throw refuse(at, `${JSON.stringify(line.trim())} is not a variable: expected NAME=VALUE`);
    const [{ length }, key = '', separator] = match;
    if (separator === undefined) {
      const inherited = lookUp(key);
      if (inherited !== undefined) found.set(key, inherited);
      at += line.length + 1;
      continue;
    }
    const value = rest.slice(length);
    const quote = value[0] === '"' || value[0] === "'" ? value[0] : undefined;
    if (quote === undefined) {
      const plain = value.split('\n', 1)[0]!;
      found.set(key, replaced(plain.replace(/(^|\s)#.*$/, '').trim(), at));
      at += length + plain.length + 1;
      continue;
    }
    const closed = quoted[quote].exec(value);
    if (closed === null) throw refuse(at, `the value of ${key} has no closing quote`);
    const [{ length: end }, inner = '', after = ''] = closed;
    if (!/^\s*(#.*)?$/.test(after))
      throw refuse(at, `the value of ${key} goes on after its closing quote; put all of it in quotes`);
    found.set(
      key,
      quote === "'"
        ? inner.replaceAll("\\'", "'")
        : replaced(
            inner.replace(escapeSequence, (_, one: string) =>
              one.startsWith('0') ? String.fromCharCode(Number.parseInt(one, 8)) : escaped[one]!,
            ),
            at,
          ),
    );
    at += length + end + 1;
  }
  return found;
}

/** Undefined when the file does not exist and is not required. */
export async function readDotenv(
  context: EnvFileContext,
  path: string,
  environment: Environment,
  isRequired = true,
): Promise<Map<string, string> | undefined> {
  let content: Buffer;
  try {
    content = await context.readFile(path);
  } catch (thrown) {
    if (!isRequired && (thrown as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new CliError(fileErrorMessage(path, thrown), { cause: thrown });
  }
  return parseDotenv(decodeText(content, path), path, environment, (variable) => context.missing(path, variable));
}
