import { messageOf } from '../../../model/errors.js';
import { CliError } from '../errors.js';
import { parseInteger } from '../output/units.js';

/** The objects whose names shells complete. */
export type NamedObject =
  | 'config'
  | 'context'
  | 'network'
  | 'node'
  | 'project-service'
  | 'receiver'
  | 'replica'
  | 'secret'
  | 'service'
  | 'stack'
  | 'token'
  | 'volume';

/** What a value can be, for completion in shells: one of these words, a path, or the name of an object. */
export type ValueSource = readonly string[] | 'file' | 'directory' | NamedObject;

/** A flag. Declared once and shared by commands; also the key to its value in `FlagValues`. */
export interface Flag<T> {
  readonly name: string;
  /** Former names, which keep working but are not shown in help. */
  readonly aliases?: readonly string[];
  readonly short?: string;
  /** The type of the value in help, such as `string`; empty for boolean flags. */
  readonly kind: string;
  readonly usage: string;
  /** The default as help shows it. */
  readonly defaultText?: string;
  /** The value of the flag without an argument (`--init`). Other flags require one. */
  readonly valueWhenBare?: string;
  /** Undefined: any text. */
  readonly values?: ValueSource;
  /** The flag may be repeated. */
  readonly isList?: boolean;
  /** Docker does not have it; help says so. */
  readonly isShoalOnly?: boolean;
  /** Values that a flag of Docker's takes only here. */
  readonly shoalUsage?: string;
  /** Throws for invalid values. `previous` is the value of earlier occurrences of the flag. */
  parse(text: string, previous: T | undefined): T;
}

/** The flags of a command line. Defaults are not included: commands or the daemon apply them. */
export class FlagValues {
  readonly #values = new Map<string, unknown>();

  get<T>(flag: Flag<T>): T | undefined {
    return this.#values.get(flag.name) as T | undefined;
  }

  has(flag: Flag<unknown>): boolean {
    return this.#values.has(flag.name);
  }

  /** The names of the given flags. */
  names(): string[] {
    return [...this.#values.keys()];
  }

  /** Parses one occurrence of a flag. Throws Docker's message for invalid values. */
  set<T>(flag: Flag<T>, text: string): void {
    try {
      this.#values.set(flag.name, flag.parse(text, this.get(flag)));
    } catch (thrown) {
      const label = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`;
      const reason = messageOf(thrown);
      throw new CliError(`invalid argument ${JSON.stringify(text)} for "${label}" flag: ${reason}`, { exitCode: 125 });
    }
  }
}

type FlagOptions<T> = Pick<
  Flag<T>,
  'aliases' | 'short' | 'defaultText' | 'shoalUsage' | 'values' | 'isList' | 'isShoalOnly'
>;

/** A flag with a custom parser. */
export function valueFlag<T>(
  name: string,
  kind: string,
  usage: string,
  parse: Flag<T>['parse'],
  options: FlagOptions<T> = {},
): Flag<T> {
  return { name, kind, usage, parse, ...options };
}

/** A flag that may be repeated. `check` parses each value. */
export function listFlag<T>(
  name: string,
  usage: string,
  check: (text: string) => T,
  options: FlagOptions<T[]> & { kind?: string } = {},
): Flag<T[]> {
  const { kind = 'list', ...rest } = options;
  return { name, kind, usage, isList: true, parse: (text, before = []) => [...before, check(text)], ...rest };
}

export function textFlag(
  name: string,
  usage: string,
  options: FlagOptions<string> & { kind?: string } = {},
): Flag<string> {
  const { kind = 'string', ...rest } = options;
  return { name, kind, usage, parse: (value) => value, ...rest };
}

/** A whole number from `min` (default 0) to `max`. */
export function integerFlag(
  name: string,
  usage: string,
  options: FlagOptions<number> & { kind?: string; min?: number; max?: number } = {},
): Flag<number> {
  const { kind = 'int', min = 0, max, ...rest } = options;
  return { name, kind, usage, parse: (word) => parseInteger(word, min, max), ...rest };
}

/** One of `words`. */
export function choiceFlag<T extends string>(name: string, usage: string, words: readonly T[], byDefault: T): Flag<T> {
  const parse = (word: string) => {
    if (!words.includes(word as T)) throw new Error(`use ${words.join(', ')}`);
    return word as T;
  };
  return { name, kind: 'string', usage, parse, defaultText: `"${byDefault}"`, values: words };
}

const booleans = new Map([
  ...['1', 't', 'T', 'TRUE', 'true', 'True'].map((word) => [word, true] as const),
  ...['0', 'f', 'F', 'FALSE', 'false', 'False'].map((word) => [word, false] as const),
]);

/** Parses the boolean values that Docker accepts. Throws for others. */
export function parseBoolean(word: string): boolean {
  const truth = booleans.get(word);
  if (truth === undefined) throw new Error(`${JSON.stringify(word)} is not true or false`);
  return truth;
}

/** A boolean flag: `--init`, `--init=false`. */
export function booleanFlag(name: string, usage: string, options: FlagOptions<boolean> = {}): Flag<boolean> {
  return { name, kind: '', valueWhenBare: 'true', usage, parse: parseBoolean, ...options };
}
