import { differences } from './differences.js';
import { ComposeError } from './errors.js';
import { size_max_bytes } from './limits.js';
import { FieldError, InterpolatedText } from './validators.js';

export type Environment = Readonly<Record<string, string | undefined>>;

const name = /[_a-z][_a-z0-9]*/iy;
const operator = /:?[-?+]/y;
/** Variables within the defaults of variables. Each level reads its text again. */
const nesting_max = 20;

export interface Variables {
  /** The value of a variable; undefined when it is unset. */
  lookUp(variable: string, keys: readonly string[]): string | undefined;
  /** Called for every variable that is unset and has no default; it is replaced by an empty string. `keys`: where the text stands; none in env files. */
  missing(variable: string, keys: readonly string[]): void;
  /** Called where `docker stack` makes another text of it. */
  differs?(text: string, keys: readonly string[]): void;
  /** How a variable is set, if not as for the client. */
  remedy?: string | undefined;
}

/** Looks up variables in `environment`, whatever their names are. */
export function variableOf(environment: Environment, variable: string): string | undefined {
  return Object.hasOwn(environment, variable) ? environment[variable] : undefined;
}

/** Replaces variables in a value of an env file. Unset ones are empty. */
export function substitute(text: string, variables: Variables): string {
  return text.includes('$') ? new Template(text, variables, undefined).replaced() : text;
}

/**
 * Replaces variables in every string below `value` as Compose does: `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:+other}` and
 * `${NAME:?error}`; without the colon an empty variable counts as set. The text after the operator may contain variables, and
 * `$$` is a dollar sign, like a `$` that begins no variable. Throws `FieldError` with Docker's message.
 */
export function interpolate(value: unknown, variables: Variables, keys: readonly string[]): unknown {
  if (typeof value === 'string') {
    if (!value.includes('$')) return value;
    const replaced = new Template(value, variables, keys).replaced();
    return replaced === value ? value : new InterpolatedText(replaced);
  }
  if (Array.isArray(value)) return value.map((one, at) => interpolate(one, variables, [...keys, String(at)]));
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, interpolate(one, variables, [...keys, key])]),
  );
}

class Template {
  constructor(
    readonly text: string,
    readonly variables: Variables,
    /** Where the text stands in the compose file; undefined for an env file. */
    readonly keys: readonly string[] | undefined,
  ) {}

  replaced(text = this.text, nesting = 0): string {
    if (nesting > nesting_max)
      throw this.#error(`variables are nested too deeply: the maximum is ${nesting_max} levels`);
    const closingBrace = braceFinder(text);
    let result = '';
    let from = 0;
    for (let at = text.indexOf('$'); at >= 0; at = text.indexOf('$', from)) {
      result += text.slice(from, at);
      const next = text[at + 1];
      if (next === '$') {
        result += '$';
        from = at + 2;
      } else if (next === '{') {
        const end = closingBrace(at + 1);
        if (end < 0) throw this.#refusal();
        result += this.#braced(text.slice(at + 2, end), nesting + 1);
        from = end + 1;
      } else {
        const variable = match(name, text, at + 1);
        result += variable === '' ? '$' : (this.variables.lookUp(variable, this.keys ?? []) ?? this.#missing(variable));
        from = at + 1 + variable.length;
      }
      if (result.length > size_max_bytes)
        throw this.#error(`variables expand to more than ${size_max_bytes} characters, the maximum for a value`);
    }
    return result + text.slice(from);
  }

  /** What `${…}` stands for. */
  #braced(inner: string, nesting: number): string {
    const variable = match(name, inner, 0);
    const mark = match(operator, inner, variable.length);
    if (variable === '' || variable.length + mark.length < (mark === '' ? inner.length : 0)) throw this.#refusal();
    const value = this.variables.lookUp(variable, this.keys ?? []);
    if (mark === '') return value ?? this.#missing(variable);
    const rest = inner.slice(variable.length + mark.length);
    const isSet = mark.startsWith(':') ? Boolean(value) : value !== undefined;
    if (mark.endsWith('+')) return isSet ? this.replaced(rest, nesting) : '';
    if (mark.endsWith('?') && rest.includes('-'))
      this.variables.differs?.(differences.hyphenInMessage, this.keys ?? []);
    else if (rest.includes(isSet ? '}' : '$')) this.variables.differs?.(differences.nestedVariable, this.keys ?? []);
    if (isSet) return value!;
    if (mark.endsWith('-')) return this.replaced(rest, nesting);
    const reason = this.replaced(rest, nesting);
    const text = `required variable ${variable} is missing a value${reason === '' ? '' : `: ${reason}`}`;
    const usual = `set it in the environment${this.keys === undefined ? '' : ' or in .env'}`;
    throw this.#error(`${text}; ${this.variables.remedy ?? usual}`);
  }

  #error(text: string): ComposeError {
    return this.keys === undefined
      ? new ComposeError(text)
      : new FieldError(this.keys, `${this.keys.join('.')}: ${text}`);
  }

  #missing(variable: string): string {
    this.variables.missing(variable, this.keys ?? []);
    return '';
  }

  #refusal(): ComposeError {
    if (this.keys === undefined) return new ComposeError(`invalid variable: ${this.text}`);
    return new FieldError(
      this.keys,
      `invalid interpolation format for ${this.keys.join('.')}: ${JSON.stringify(this.text)}; you may need to escape any $ with another $`,
    );
  }
}

function match(pattern: RegExp, text: string, at: number): string {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0] ?? '';
}

/**
 * Finds the index of the matching closing brace, or -1. Compose looks within the line, and does not count the character behind an opening brace, so `{{`
 * opens once. Where braces are unbalanced, it is the last one of the line.
 */
function braceFinder(text: string): (open: number) => number {
  let withinLines: Map<number, number> | undefined;
  let acrossLines: Map<number, number> | undefined;
  return (open) => {
    withinLines ??= pairBraces(text, /\{.?|[}\n]/g);
    if (withinLines.has(open)) return withinLines.get(open)!;
    acrossLines ??= pairBraces(text, /[{}]/g);
    if (acrossLines.has(open)) return acrossLines.get(open)!;
    const last = match(/[^\n]*/y, text, open).lastIndexOf('}');
    return last < 0 ? last : open + last;
  };
}

/** The index of each closing brace by that of its opening one. A line break among `tokens` forgets the open ones. */
function pairBraces(text: string, tokens: RegExp): Map<number, number> {
  const pairs = new Map<number, number>();
  const open: number[] = [];
  for (const { 0: token, index } of text.matchAll(tokens)) {
    if (token === '\n') open.length = 0;
    else if (token !== '}') open.push(index);
    else if (open.length > 0) pairs.set(open.pop()!, index);
  }
  return pairs;
}
