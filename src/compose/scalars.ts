import type { ScalarTag } from 'yaml';

/**
 * A YAML number or time. Docker's client (Go, yaml.v3) passes on its value, not its text: `1.10` becomes `1.1`,
 * `0755` becomes `493`. The same rules apply here, so that both clients produce the same service.
 */
export class TypedScalar {
  constructor(
    /** As it is written in the file. */
    readonly source: string,
    /** As Docker's client writes it. */
    readonly text: string,
    /** Its number; undefined for a time. An integer above 2^53 is exact in `text` only. */
    readonly value: number | undefined,
  ) {}
}

const int64 = { min: -(2n ** 63n), max: 2n ** 63n - 1n };
const uint64_max = 2n ** 64n - 1n;
const bases: readonly (readonly [RegExp, string])[] = [
  [/^0[xX]([0-9a-fA-F]+)$/, '0x'],
  [/^0[bB]([01]+)$/, '0b'],
  [/^0[oO]?([0-7]+)$/, '0o'], // `0755` is octal, as in YAML 1.1
];
const decimal = /^(?:0|[1-9]\d*)$/;
const float = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;

function integerOf(digits: string): bigint | undefined {
  const [, sign, rest = ''] = /^([-+]?)(.*)$/s.exec(digits)!;
  let size = decimal.test(rest) ? BigInt(rest) : undefined;
  for (const [pattern, prefix] of bases) {
    const match = size === undefined ? pattern.exec(rest) : null;
    if (match !== null) size = BigInt(prefix + match[1]);
  }
  if (size === undefined) return undefined;
  const value = sign === '-' ? -size : size;
  return value >= int64.min && value <= (sign === '' ? uint64_max : int64.max) ? value : undefined;
}

/** Go's `%v` of a float64: the shortest digits that are exact, with an exponent below 1e-4 and from 1e6 on. */
export function formatFloat(value: number): string {
  if (Object.is(value, -0)) return '-0';
  const [digits = '', exponent = '0'] = value.toExponential().split('e');
  const power = Number(exponent);
  if (value === 0 || (power >= -4 && power < 6)) return String(value);
  return `${digits}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`;
}

const time =
  /^(\d{4})-(\d{1,2})-(\d{1,2})(?:[Tt](\d{1,2}):(\d{1,2}):(\d{1,2})(?:\.(\d+))?(Z|[-+]\d\d:\d\d)| (\d{1,2}):(\d{1,2}):(\d{1,2})(?:\.(\d+))?)?$/;

/** A time as Go prints it: `2020-01-01 10:00:00 +0000 UTC`. Undefined when there is no such day or hour. */
function timeOf(source: string): string | undefined {
  const match = time.exec(source);
  if (match === null) return undefined;
  const [, year, month, day, h1, m1, s1, f1, zone = 'Z', h2, m2, s2, f2] = match;
  const parts = [month, day, h1 ?? h2 ?? '0', m1 ?? m2 ?? '0', s1 ?? s2 ?? '0'].map(Number);
  const [mo = 0, d = 0, h = 0, mi = 0, s = 0] = parts;
  const date = new Date(Date.UTC(Number(year), mo - 1, d));
  if (date.getUTCMonth() !== mo - 1 || date.getUTCDate() !== d || h > 23 || mi > 59 || s > 59) return undefined;
  const two = (part: number) => String(part).padStart(2, '0');
  const fraction = (f1 ?? f2 ?? '').slice(0, 9).replace(/0+$/, '');
  const offset =
    zone === 'Z' || /^[-+]00:00$/.test(zone) ? '+0000 UTC' : `${zone.replace(':', '')} ${zone.replace(':', '')}`;
  return `${year}-${two(mo)}-${two(d)} ${two(h)}:${two(mi)}:${two(s)}${fraction === '' ? '' : `.${fraction}`} ${offset}`;
}

/** Resolves an unquoted scalar that starts like a number; returns the text itself when it is none. */
export function resolveScalar(source: string): TypedScalar | string {
  const asTime = timeOf(source);
  if (asTime !== undefined) return new TypedScalar(source, asTime, undefined);
  const word = /^[-+]?\.(?:inf|Inf|INF)$|^\.(?:nan|NaN|NAN)$/.test(source);
  if (word) {
    const value = /nan/i.test(source) ? Number.NaN : source.startsWith('-') ? -Infinity : Infinity;
    return new TypedScalar(source, source, value);
  }
  const digits = source.startsWith('.') ? source : source.replaceAll('_', '');
  const integer = integerOf(digits);
  if (integer !== undefined) return new TypedScalar(source, String(integer), Number(integer));
  const value = float.test(digits) ? Number(digits) : Number.NaN;
  return Number.isFinite(value) ? new TypedScalar(source, formatFloat(value), value) : source;
}

const tagOf = (name: 'int' | 'float' | 'timestamp', more: Partial<ScalarTag>): ScalarTag => ({
  tag: `tag:yaml.org,2002:${name}`,
  resolve: resolveScalar,
  ...more,
});

/** Replaces the number tags of the YAML library. Tags without `default` are for explicitly tagged values (`!!float 3`). */
export const scalarTags: readonly ScalarTag[] = [
  tagOf('int', { default: true, test: /^[-+.\d]/ }),
  tagOf('float', {}),
  tagOf('timestamp', {}),
];
