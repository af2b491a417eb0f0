import { posix, sep } from 'node:path';

// The rules of .dockerignore as Docker applies them, quirks included. No library has them: the one on npm follows Docker 19.03.

interface Rule {
  pattern: string;
  /** Whether its line begins with `!`. */
  isException: boolean;
  matches(path: string): boolean;
}

export interface IgnoreVerdict {
  isIgnored: boolean;
  /** For each rule, whether it has applied to the path or to a parent. */
  applied: readonly boolean[];
}

export class Dockerignore {
  readonly #rules: Rule[];

  /** Throws if a pattern is invalid. */
  constructor(text: string) {
    this.#rules = text
      .replace(/^\uFEFF/, '')
      .split('\n')
      .filter((line) => !line.startsWith('#') && line.trim() !== '')
      .map((line) => readRule(line.trim()));
  }

  /** The last rule that applies decides. Docker tries a rule only where it would change the verdict so far, and only then is it inherited. */
  judge(path: string, parent: IgnoreVerdict | undefined): IgnoreVerdict {
    let isIgnored = false;
    const applied = this.#rules.map(({ isException, matches }, index) => {
      const applies = parent?.applied[index] || (isException === isIgnored && matches(path));
      if (applies) isIgnored = !isException;
      return applies;
    });
    return { isIgnored, applied };
  }

  /** Before it sends a file, BuildKit tries all rules on the file and its parents. If that verdict is another, the file arrives empty. */
  withholds(path: string): boolean {
    if (!this.#rules.some(({ isException }) => isException)) return false;
    const paths = path.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'));
    return this.#rules.findLast(({ matches }) => paths.some(matches))?.isException === false;
  }

  /** Whether an ignored directory is searched for exceptions. */
  searches(directory: string): boolean {
    return this.#rules.some(({ isException, pattern }) => {
      const start = pattern.replace(/\/\*\*$/, '').replace(/\/\*$/, '');
      const mayLeadAnywhere = /[*?[\]\\^]/.test(start);
      return isException && (mayLeadAnywhere || `${pattern}/`.startsWith(`${directory}/`));
    });
  }
}

function readRule(line: string): Rule {
  const clean = (path: string) => posix.normalize(path.replaceAll(sep, '/')).replace(/(?<=.)\/$|^\/(?=.)/g, '');
  const cleaned = line.replace(/^(!?)\s*(.+)$/s, (_, mark, path) => mark + clean(path)).trim();
  const isException = cleaned.startsWith('!');
  const pattern = cleaned.slice(Number(isException));
  try {
    if (/^!\/?$/.test(cleaned)) throw new SyntaxError('an exception needs a pattern');
    return { pattern, isException, matches: compile(pattern) };
  } catch (cause) {
    throw new Error(`the pattern ${line} is invalid`, { cause });
  }
}

const isLiteral = (text: string) => !/[*?[\]\\]/.test(text);

/** Before plain text, `**` also matches a part of a name. Elsewhere it matches whole directories, or at the end everything. */
function compile(pattern: string): (path: string) => boolean {
  const [head, tail] = [pattern.slice(0, -2), pattern.slice(2)];
  if (isLiteral(pattern)) return (path) => path === pattern;
  if (pattern === `**${tail}` && isLiteral(tail)) return (path) => `/${path}`.endsWith(tail);
  if (pattern === `${head}**` && isLiteral(head)) return (path) => path.startsWith(head);
  const source = pattern.replace(/\\.|\*\*\/?|[*?.+()|{}$]/gsu, (token, offset: number) => {
    if (token.startsWith('**')) return offset + token.length === pattern.length ? '.*' : '(.*/)?';
    return { '*': '[^/]*', '?': '[^/]' }[token] ?? (token.length > 1 ? token : `\\${token}`);
  });
  const expression = new RegExp(`^(?:${fromGoSyntax(source)})$`, 'u');
  return (path) => expression.test(path);
}

/** What Go's regular expressions have and JavaScript's lack. Docker passes brackets and backslashes on to them. */
const goSyntax: Readonly<Record<string, string>> = {
  '\\a': '\\x07',
  '\\A': '^',
  '\\z': '$',
  '[:alnum:]': '0-9A-Za-z',
  '[:alpha:]': 'A-Za-z',
  '[:blank:]': '\\t ',
  '[:digit:]': '0-9',
  '[:lower:]': 'a-z',
  '[:punct:]': '!-/:-@[-`{-~',
  '[:space:]': '\\t-\\r ',
  '[:upper:]': 'A-Z',
  '[:word:]': '\\w',
  '[:xdigit:]': '0-9A-Fa-f',
};

function fromGoSyntax(source: string): string {
  let isInBrackets = false;
  return source.replace(/\\.|(?<=\[[^\]]*)\[:\^?\w+:\]|[[\]]/gsu, (token) => {
    if (token in goSyntax) return goSyntax[token]!;
    if (token.startsWith('[:')) throw new SyntaxError(`unknown class ${token}`);
    if (token.startsWith('\\')) return /[a-z\d]/i.test(token) ? token : `\\u{${token.codePointAt(1)!.toString(16)}}`;
    if (isInBrackets === (token === '[')) return `\\${token}`;
    isInBrackets = !isInBrackets;
    return token;
  });
}
