import { decodeLossy, decodeText, fileErrorMessage } from '../model/text-files.js';
import { escapedCharacters } from '../template/quote.js';
import { ComposeError } from './errors.js';
import { type Environment, substitute, variableOf } from './interpolate.js';
import { Budget, checkFileSize } from './limits.js';
import type { Surroundings } from './surroundings.js';

/** What reading files of variables needs. */
export interface EnvFileContext extends Pick<Surroundings, 'readFile'> {
  /** Called for every variable that a file uses and nothing sets; it is replaced by an empty string. */
  missing(file: string, variable: string): void;
  /** That of the project; without it, each file has its own. */
  readonly budget?: Budget;
}

export interface DotenvOptions {
  /** The variables of the files before this one. The result has them too. */
  earlier?: ReadonlyMap<string, string>;
  /** Called for a value that is not the text behind its `=`. */
  interpreted?(line: number): void;
  /** Called for a value that is followed by a word, which Compose drops. */
  cut?(line: number): void;
  budget?: Budget | undefined;
}

const blank = /(?:\s|#[^\n]*)*/y;
const name = /(?:export[^\S\n]+)?([\p{L}\p{N}_.[\]-]+)[^\S\n]*(?:([=:])([^\S\n]*)|(?=$|\n|#))/uy;
const doubleQuoted = /"((?:\\[\s\S]|[^"\\])*)"/y;
/** Where a backslash before the only closing quote would leave the value open, it is a backslash. */
const singleQuoted = /'((?:\\[\s\S]|[^'\\])*|[^']*)'/y;
const restOfLine = /[^\n]*/y;
const endOfLine = /[^\S\n]*(?:[#\n]|$)/y;
const escapeSequence = /\\(?:([abfnrtv\\"$])|0(\d{0,3}))/g;
const escaped: Readonly<Record<string, string>> = { ...escapedCharacters, $: '$$' }; // `$$` is no variable

/**
 * Parses a file of variables as Compose does: quotes are removed, ` #` behind a value begins a comment, and variables are replaced, but not within single
 * quotes. Quoted values may have several lines. `environment` comes before the file's earlier variables, and gives a name without `=` its value.
 * Throws `ComposeError` with file and line.
 */
export function parseDotenv(
  text: string,
  file: string,
  environment: Environment,
  missing: (variable: string) => void,
  { earlier, interpreted, cut, budget = new Budget() }: DotenvOptions = {},
): Map<string, string> {
  const found = new Map(earlier);
  budget.meter('env files', file)(1 + found.size, text.length);
  const meter = budget.meter('variables');
  const lookUp = (variable: string) => {
    const value = variableOf(environment, variable) ?? found.get(variable);
    meter(1, value?.length);
    return value;
  };
  const source = text.includes('\n') ? text : text.replaceAll('\r', '\n');
  let [at, line] = [0, 1];
  const peek = (pattern: RegExp) => {
    pattern.lastIndex = at;
    return pattern.exec(source);
  };
  const take = (pattern: RegExp) => {
    const match = peek(pattern);
    at += match?.[0].length ?? 0;
    line += (match?.[0].split('\n').length ?? 1) - 1;
    return match;
  };
  const takeValue = (key: string): string => {
    const quote = source[at];
    if (quote !== '"' && quote !== "'") {
      const plain = take(restOfLine)![0].split(' #', 1)[0]!.trimEnd();
      return substitute(plain, { lookUp, missing });
    }
    const [, inner] = take(quote === '"' ? doubleQuoted : singleQuoted) ?? [];
    if (inner === undefined) throw new ComposeError(`the value of ${key} has no closing quote`);
    if (quote === "'") return inner.replace(/\\([\s\S])/g, (all, one) => (one === "'" ? one : all));
    return substitute(inner.replace(escapeSequence, unescaped), { lookUp, missing });
  };
  /** The variable whose closing quote stands before this place, on the same line. */
  let before: string | undefined;
  for (take(blank); at < source.length; take(blank)) {
    const first = line;
    try {
      meter(1);
      const [, key, separator, spaces] = take(name) ?? [];
      if (key === undefined && before !== undefined)
        throw new ComposeError(`the value of ${before} continues after its closing quote; put all of it in quotes`);
      if (key === undefined)
        throw new ComposeError(`${JSON.stringify(peek(restOfLine)![0].trim())} is not a variable: expected NAME=VALUE`);
      const raw = before === undefined && `${spaces}${peek(restOfLine)![0].replace(/\r$/, '')}`;
      const value = separator === undefined ? lookUp(key) : takeValue(key);
      if (value !== undefined) found.set(key, value);
      if (before !== undefined) cut?.(first);
      else if (separator !== undefined && value !== raw) interpreted?.(first);
      before = peek(endOfLine) ? undefined : key;
    } catch (thrown) {
      throw thrown instanceof ComposeError ? new ComposeError(`${thrown.message} (${file}:${first})`) : thrown;
    }
  }
  return found;
}

/** `\0` and three octal digits are a character; of other digits Compose drops the zero. */
function unescaped(_: string, letter: string | undefined, digits: string): string {
  if (letter !== undefined) return escaped[letter]!;
  return /^[0-3][0-7]{2}$/.test(digits) ? String.fromCharCode(Number.parseInt(digits, 8)) : `\\${digits}`;
}

/** A file that is not required may be missing, or a folder, as the `.env` of Python is. */
export async function readDotenv(
  context: EnvFileContext,
  path: string,
  environment: Environment,
  { isRequired = true, ...options }: DotenvOptions & { isRequired?: boolean },
): Promise<Map<string, string>> {
  let content: Buffer;
  try {
    content = await context.readFile(path);
  } catch (thrown) {
    const isAbsent = ['ENOENT', 'EISDIR', 'ENOTDIR'].includes((thrown as NodeJS.ErrnoException).code ?? '');
    if (!isAbsent || isRequired) throw new ComposeError(fileErrorMessage(path, thrown), { cause: thrown });
    content = Buffer.alloc(0);
  }
  checkFileSize(content, path);
  const missing = (variable: string) => context.missing(path, variable);
  const text = decodeLossy(content);
  if (text.includes('\0')) decodeText(content, path); // throws with the line
  const found = parseDotenv(text, path, environment, missing, { ...options, budget: context.budget });
  // Comments may have invalid bytes, but values must not.
  if (found.values().some((value) => value.includes('\uFFFD'))) decodeText(content, path);
  return found;
}
