import { stringifyJSON } from '../model/encoding/exact-json.js';
import { withExactIntegers } from '../model/encoding/int64.js';
import { MissingKeyError } from './template-error.js';

/** How Go's templates see a value. Objects are structs (an unknown field is a mistake); a `Map` is a map (an absent key has no value). */

/** The truth of a value for `if`, `with`, `and`, `or` and `not`: false for zero values and empty ones. */
export function isTrue(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  if (value instanceof Map) return value.size > 0;
  return Boolean(value);
}

export function typeOf(value: unknown): string {
  if (value === null || value === undefined) return 'nil';
  if (Array.isArray(value)) return 'list';
  if (value instanceof Map) return 'map';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'number') return Number.isInteger(value) ? 'int' : 'float64';
  return typeof value;
}

const depth_max = 50; // of a printed value, which may come from outside

/** A value as `{{.}}` prints it (Go's %v). An absent one is `<no value>`, within another value `<nil>`. */
export function formatValue(value: unknown): string {
  return value === null || value === undefined ? '<no value>' : formatNestedValue(value, 0);
}

export function formatNestedValue(value: unknown, depth: number): string {
  if (value === null || value === undefined) return '<nil>';
  if (depth > depth_max) return '…';
  if (typeof value === 'number') return printNumber(value);
  if (Array.isArray(value)) return `[${value.map((item) => formatNestedValue(item, depth + 1)).join(' ')}]`;
  if (typeof value === 'object') {
    const pairs = sortedEntries(value).map(([key, item]) => `${key}:${formatNestedValue(item, depth + 1)}`);
    return `map[${pairs.join(' ')}]`;
  }
  if (typeof value === 'function') return '<method>';
  return String(value);
}

/** Whole numbers in digits; others as Go's %v: with an exponent below 0.0001 and from a million on. */
function printNumber(value: number): string {
  if (Number.isInteger(value) && Math.abs(value) < 1e21) return BigInt(value).toString();
  const size = Math.abs(value);
  const text = size < 1e-4 || size >= 1e6 ? value.toExponential() : String(value);
  return text.replace(/e([-+])(\d)$/, 'e$10$2');
}

/** Entries of a map or an object, sorted by key, as Go's templates iterate. */
export function sortedEntries(value: object): [string, unknown][] {
  const entries =
    value instanceof Map ? [...value].map(([key, item]) => [String(key), item] as const) : Object.entries(value);
  return entries.map(([key, item]): [string, unknown] => [key, item]).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}

/** A property with the name of an object's type in Go, for errors about missing fields. Without it the error is Go's for maps. */
export const typeName = Symbol('type in Go');

/** Throws with Go's message when there is no such field. Inherited properties are never read. */
export function fieldOf(value: unknown, name: string): unknown {
  if (value instanceof Map) return value.get(name);
  if (value === null || value === undefined)
    throw new MissingKeyError(`nil data; no entry for key ${JSON.stringify(name)}`);
  if (typeof value !== 'object' || Array.isArray(value)) {
    throw new Error(`can't evaluate field ${name} in type ${typeOf(value)}`);
  }
  if (!Object.hasOwn(value, name)) {
    const type = (value as { [typeName]?: string })[typeName];
    if (type !== undefined) throw new Error(`can't evaluate field ${name} in type ${type}`);
    throw new MissingKeyError(`map has no entry for key ${JSON.stringify(name)}`);
  }
  return (value as Record<string, unknown>)[name];
}

/** JSON as Go writes it: `<`, `>` and `&` escaped only where asked, no spaces. */
export function toJson(value: unknown): string {
  return stringifyJSON(withExactIntegers(value)) ?? 'null';
}
