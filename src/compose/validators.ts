import { messageOf } from '../model/errors.js';
import { suggest } from '../model/suggestions.js';
import { ComposeError } from './errors.js';
import { TypedScalar } from './scalars.js';

/** A string with replaced variables. Unlike other strings it is accepted for numbers and booleans. */
export class InterpolatedText {
  constructor(readonly text: string) {}
}

/** Receives warnings. */
export interface Diagnostics {
  /** A number or time whose normalized text differs from the file. */
  reformatted(scalar: TypedScalar, fieldPath: FieldPath): void;
  /** What the cluster does differently. The same text is printed once for all its places, so it names no service. */
  note(text: string, fieldPath: FieldPath): void;
  /** Adds file and line to an error. */
  located(error: FieldError): ComposeError;
  /** Counts the ports that a range stands for, and throws past the project's limit. */
  countPorts?(count: number): void;
}

/** The path of a field in a compose file, for messages. */
export class FieldPath {
  constructor(
    readonly diagnostics: Diagnostics,
    readonly keys: readonly string[] = [],
  ) {}

  child(key: string | number): FieldPath {
    return new FieldPath(this.diagnostics, [...this.keys, String(key)]);
  }

  toString(): string {
    return this.keys.length === 0 ? '(root)' : this.keys.join('.');
  }
}

/** An invalid field. The loader adds file name and line. */
export class FieldError extends ComposeError {
  constructor(
    readonly keys: readonly string[],
    message: string,
  ) {
    super(message);
  }
}

/** Stands for a value that Compose accepts and a cluster cannot do. It counts only if no later file removes it, and its service is deployed. */
export class RefusedValue {
  readonly #error: () => ComposeError;

  constructor(error: FieldError, { diagnostics }: FieldPath) {
    this.#error = () => diagnostics.located(error);
  }

  /** Throws the first one in a service or its sections. */
  static throwAny(value: unknown): void {
    if (value instanceof RefusedValue) throw value.#error();
    if (isMapping(value)) for (const part of Object.values(value)) RefusedValue.throwAny(part);
  }
}

/** Validates and converts a value. Throws `FieldError` with Docker's message (`services.web.image must be a string`). */
export type Validator<T> = (value: unknown, fieldPath: FieldPath) => T;
export type Infer<R> = R extends Validator<infer T> ? T : never;

export function invalid(fieldPath: FieldPath, what: string): FieldError {
  return new FieldError(fieldPath.keys, `${fieldPath} ${what}`);
}

const unwrap = (value: unknown) => (value instanceof InterpolatedText ? value.text : value);
export const isMapping = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

export const string: Validator<string> = (value, fieldPath) => {
  const parsed = unwrap(value);
  if (typeof parsed === 'string') return parsed;
  const remedy = parsed instanceof TypedScalar || typeof parsed === 'boolean' ? '; put it in quotes' : '';
  throw invalid(fieldPath, `must be a string${remedy}`);
};

/** Converts a YAML number, or one in quotes or from a variable; NaN for anything else. */
function toNumber(value: unknown, pattern: RegExp): number {
  if (value instanceof TypedScalar) return value.value ?? Number.NaN;
  const text = unwrap(value);
  return typeof text === 'string' && pattern.test(text) ? Number(text) : Number.NaN;
}

/** An integer of any size. */
export const bigInteger: Validator<bigint> = (value, fieldPath) => {
  const parsed = toNumber(value, /^[-+]?\d+$/);
  if (Number.isSafeInteger(parsed)) return BigInt(parsed);
  const text = value instanceof TypedScalar ? value.text : unwrap(value);
  if (typeof text !== 'string' || !/^[-+]?\d+$/.test(text)) throw invalid(fieldPath, 'must be a integer');
  return BigInt(text);
};

export const integer: Validator<number> = (value, fieldPath) => {
  const parsed = Number(bigInteger(value, fieldPath));
  if (!Number.isSafeInteger(parsed))
    throw invalid(fieldPath, `must be a integer of at most ${Number.MAX_SAFE_INTEGER}`);
  return parsed;
};

/** Digits that are usual permissions in octal, except those that are such in decimal: 416 is 0640. */
const lacksOctalZero = /^(?!(?:416|457|504|511)$)[1-7]?[4-7][014-7][014-7]$/;

/** Permissions: octal in quotes (`"0440"`), else what YAML makes of the number. */
export const fileMode: Validator<number> = (value, fieldPath) => {
  const text = unwrap(value);
  if (value instanceof TypedScalar && lacksOctalZero.test(value.source)) {
    const { source, value: mode = 0 } = value;
    const meaning = `mode ${source} is a decimal number, and means the permissions 0${mode.toString(8)}`;
    fieldPath.diagnostics.note(`${meaning}; write 0${source} if that is meant`, fieldPath);
  }
  if (typeof text !== 'string') return integer(value, fieldPath);
  if (!/^(?:0o)?[0-7]{1,5}$/.test(text)) throw invalid(fieldPath, 'must be octal permissions, such as 0440');
  return Number.parseInt(text.replace('0o', ''), 8);
};

export const number: Validator<number> = (value, fieldPath) => {
  const parsed = toNumber(value, /\S/);
  if (!Number.isFinite(parsed)) throw invalid(fieldPath, 'must be a number');
  return parsed;
};

const booleans = new Map([
  ...['true', 'y', 'yes', 'on'].map((word) => [word, true] as const),
  ...['false', 'n', 'no', 'off'].map((word) => [word, false] as const),
]);

export const boolean: Validator<boolean> = (value, fieldPath) => {
  const text = unwrap(value);
  const parsed = typeof text === 'string' ? booleans.get(text.toLowerCase()) : text;
  if (typeof parsed !== 'boolean') throw invalid(fieldPath, 'must be a boolean');
  return parsed;
};

/** The text of a string or number. Reports numbers that Docker writes differently from the file. */
function toText(value: unknown, fieldPath: FieldPath, expected: string): string {
  const parsed = unwrap(value);
  if (typeof parsed === 'string') return parsed;
  const isNumber = parsed instanceof TypedScalar && !(parsed.value !== undefined && !Number.isFinite(parsed.value));
  if (!isNumber) throw invalid(fieldPath, `must be ${expected}${parsed === null ? '' : '; put it in quotes'}`);
  if (parsed.text !== parsed.source) fieldPath.diagnostics.reformatted(parsed, fieldPath);
  return parsed.text;
}

export function wordOf<Word extends string>(words: readonly Word[]): Validator<Word> {
  return (value, fieldPath) => {
    const word = string(value, fieldPath) as Word;
    if (!words.includes(word)) throw invalid(fieldPath, `must be one of ${words.join(', ')}`);
    return word;
  };
}

export const stringOrNumber: Validator<string> = (value, fieldPath) => toText(value, fieldPath, 'a string or number');

export const anything: Validator<unknown> = (value) => value;

/** Accepts any value, and returns it with plain numbers and strings, and without extensions. */
export const plainValue: Validator<unknown> = (value, fieldPath) => {
  if (value instanceof TypedScalar) return value.value ?? value.text;
  if (Array.isArray(value)) return value.map((one) => plainValue(one, fieldPath));
  if (!isMapping(value)) return unwrap(value);
  const entries = Object.entries(value).filter(([key]) => !key.startsWith('x-'));
  return Object.fromEntries(entries.map(([key, one]) => [key, plainValue(one, fieldPath)]));
};

/** A list whose entries are validated by `item`. */
export function array<T>(item: Validator<T>): Validator<T[]> {
  return (value, fieldPath) => {
    if (!Array.isArray(value)) throw invalid(fieldPath, 'must be a list');
    return value.map((one, at) => item(one, fieldPath.child(at)));
  };
}

/** A string or a list of strings. */
export const stringOrList: Validator<string[]> = (value, fieldPath) =>
  Array.isArray(value) ? array(string)(value, fieldPath) : [string(value, fieldPath)];

function entriesOf(value: unknown, fieldPath: FieldPath): [string, unknown][] {
  if (!isMapping(value)) throw invalid(fieldPath, 'must be a mapping');
  return Object.entries(value);
}

/** A mapping with arbitrary keys. */
export function mapping<T>(item: Validator<T>): Validator<Map<string, T>> {
  return (value, fieldPath) =>
    new Map(entriesOf(value, fieldPath).map(([key, one]): [string, T] => [key, item(one, fieldPath.child(key))]));
}

type Fields = Readonly<Record<string, Validator<unknown>>>;
type Result<F extends Fields> = { [K in keyof F]?: Infer<F[K]> | undefined };
interface ObjectOptions<F extends Fields> {
  required?: readonly (keyof F & string)[];
  /** Alternatives to suggest for known but unsupported keys. */
  replacements?: Readonly<Record<string, string>>;
}

/** A mapping with fixed keys. Null counts as absent, and extensions (`x-…`) are kept. */
export function object<F extends Fields>(fields: F, options: ObjectOptions<F> = {}): Validator<Result<F>> {
  const { required = [], replacements: instead = {} } = options;
  return (value, fieldPath) => {
    const result: Record<string, unknown> = {};
    for (const [key, part] of entriesOf(value, fieldPath)) {
      if (key.startsWith('x-')) result[key] = part;
      if (key.startsWith('x-')) continue;
      const field = Object.hasOwn(fields, key) ? fields[key] : undefined;
      if (field === undefined) {
        const error = unknownKey(fieldPath, key, Object.keys(fields), instead);
        if (!Object.hasOwn(instead, key)) throw error;
        result[key] = asksForNothing(unwrap(part)) ? false : new RefusedValue(error, fieldPath);
      } else if (part !== null && part !== undefined) result[key] = field(part, fieldPath.child(key));
    }
    for (const key of required) if (result[key] === undefined) throw invalid(fieldPath, `${key} is required`);
    return result as Result<F>;
  };
}

const asksForNothing = (value: unknown) =>
  !value || value === 'false' || (typeof value === 'object' && Object.keys(value).length === 0);

function unknownKey(
  fieldPath: FieldPath,
  key: string,
  known: readonly string[],
  instead: Readonly<Record<string, string>>,
) {
  const suggestions = suggest(key, known);
  let remedy = suggestions.length === 0 ? '' : `; did you mean ${suggestions.join(' or ')}?`;
  if (Object.hasOwn(instead, key)) remedy = `; ${instead[key]}`;
  return new FieldError([...fieldPath.keys, key], `${fieldPath} Additional property ${key} is not allowed${remedy}`);
}

/** Accepts null as undefined. */
export function optional<T>(read: Validator<T>): Validator<T | undefined> {
  return (value, fieldPath) => (value === null || value === undefined ? undefined : read(value, fieldPath));
}

/** Short syntax for scalars, long syntax for mappings and lists. */
export function shortOrLong<S, L>(short: Validator<S>, long: Validator<L>): Validator<S | L> {
  return (value, fieldPath) =>
    isMapping(value) || Array.isArray(value) ? long(value, fieldPath) : short(value, fieldPath);
}

/** Applies `convert` to a validated value and adds the field to its errors. */
export function transform<A, B>(read: Validator<A>, convert: (value: A, fieldPath: FieldPath) => B): Validator<B> {
  return (value, fieldPath) => {
    const parsed = read(value, fieldPath);
    try {
      return convert(parsed, fieldPath);
    } catch (thrown) {
      if (thrown instanceof FieldError) throw thrown;
      throw new FieldError(fieldPath.keys, `${fieldPath}: ${messageOf(thrown)}`);
    }
  };
}

const pairValue = optional((value, fieldPath) =>
  typeof value === 'boolean' ? String(value) : toText(value, fieldPath, 'a string, number, boolean or null'),
);

/** A list of `KEY=value` lines or a mapping; null for keys without a value. */
export function nullableKeyValues(): Validator<Map<string, string | null>> {
  return (value, fieldPath) => {
    if (!Array.isArray(value))
      return new Map([...mapping(pairValue)(value, fieldPath)].map(([key, one]) => [key, one ?? null]));
    return new Map(
      array(string)(value, fieldPath).map((line): [string, string | null] => {
        const at = line.indexOf('=');
        return at < 0 ? [line, null] : [line.slice(0, at), line.slice(at + 1)];
      }),
    );
  };
}

/** Like `nullableKeyValues`, with '' for keys without a value. */
export function keyValues(): Validator<Map<string, string>> {
  return (value, fieldPath) =>
    new Map([...nullableKeyValues()(value, fieldPath)].map(([key, one]) => [key, one ?? '']));
}
