import { differences } from './differences.js';
import { ComposeError } from './errors.js';
import { FieldError, InterpolatedText } from './validators.js';

export type Environment = Readonly<Record<string, string | undefined>>;

const name = /[_a-z][_a-z0-9]*/iy;
const operator = /:?[-?+]/y;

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

  replaced(text = this.text): string {
    let result = '';
    let from = 0;
    for (let at = text.indexOf('$'); at >= 0; at = text.indexOf('$', from)) {
      result += text.slice(from, at);
      const next = text[at + 1];
      if (next === '$') {
        result += '$';
        from = at + 2;
      } else if (next === '{') {
        const end = closingBrace(text, at + 1);
        if (end < 0) throw this.#refusal();
        result += this.#braced(text.slice(at + 2, end));
        from = end + 1;
      } else {
        const variable = match(name, text, at + 1);
        result += variable === '' ? '$' : (this.variables.lookUp(variable, this.keys ?? []) ?? this.#missing(variable));
        from = at + 1 + variable.length;
      }
    }
    return result + text.slice(from);
  }

  /** What `${…}` stands for. */
  #braced(inner: string): string {
    const variable = match(name, inner, 0);
    const mark = match(operator, inner, variable.length);
    if (variable === '' || variable.length + mark.length < (mark === '' ? inner.length : 0)) throw this.#refusal();
    const value = this.variables.lookUp(variable, this.keys ?? []);
    if (mark === '') return value ?? this.#missing(variable);
    const rest = inner.slice(variable.length + mark.length);
    const isSet = mark.startsWith(':') ? Boolean(value) : value !== undefined;
    if (mark.endsWith('+')) return isSet ? this.replaced(rest) : '';
    if (mark.endsWith('?') && rest.includes('-'))
      this.variables.differs?.(differences.hyphenInMessage, this.keys ?? []);
    else if (rest.includes(isSet ? '}' : '$')) this.variables.differs?.(differences.nestedVariable, this.keys ?? []);
    if (isSet) return value!;
    if (mark.endsWith('-')) return this.replaced(rest);
    const reason = this.replaced(rest);
    const text = `required variable ${variable} is missing a value${reason === '' ? '' : `: ${reason}`}`;
    if (this.keys === undefined) throw new ComposeError(`${text}; set it in the environment`);
    const { remedy = 'set it in the environment or in .env' } = this.variables;
    throw new FieldError(this.keys, `${this.keys.join('.')}: ${text}; ${remedy}`);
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
 * The index of the matching closing brace. Compose does not count the character behind an opening one, so `{{` opens once. Where braces are unbalanced,
 * it is the last one of the line.
 */
function closingBrace(text: string, open: number): number {
  const [line = ''] = text.slice(open).split('\n', 1);
  const matching = (within: string, braces: RegExp) => {
    let depth = 0;
    return [...within.matchAll(braces)].find(([brace]) => (brace === '}' ? --depth : ++depth) === 0)?.index;
  };
  const at = matching(line, /\{.?|\}/g) ?? matching(text.slice(open), /[{}]/g) ?? line.lastIndexOf('}');
  return at < 0 ? at : open + at;
}
