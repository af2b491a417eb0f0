import loadYAML from '../../../model/encoding/load-yaml.cjs';

// Values as a compose file has them.

export type Fields = Record<string, unknown>;

/** The file as YAML. What says nothing is left out of objects; a `Map` has the user's own keys, and stays whole. */
export function composeText(file: object): string {
  const { Document, visit } = loadYAML();
  // Quoted as YAML 1.1 needs it: some tools read "on" as true.
  const document = new Document(escapeVariables(withoutEmpty(file)), { version: '1.1', aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_, node) {
      // Readers differ in what they take for a number or a time.
      if (typeof node.value === 'string' && /^[-+.]*\d/.test(node.value)) node.type = 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ lineWidth: 0, directives: false });
}

function inLargestUnit(amount: number, units: Readonly<Record<string, number>>, smallest: string): string {
  const [unit, one] = Object.entries(units).find(([, size]) => amount % size === 0) ?? [smallest, 1];
  return `${amount / one}${unit}`;
}

/** In the largest unit that needs no fraction; undefined for 0, which means the default. */
export function durationText(time_ns: number | undefined): string | undefined {
  return time_ns ? inLargestUnit(time_ns, { h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, us: 1e3 }, 'ns') : undefined;
}

export const size = (bytes: number): string => inLargestUnit(bytes, { g: 2 ** 30, m: 2 ** 20, k: 2 ** 10 }, 'b');

/** Labels or options, except `names`. */
export function pairs(all: Readonly<Record<string, string>> = {}, ...names: readonly string[]): Map<string, string> {
  return new Map(Object.entries(all).filter(([name]) => !names.includes(name)));
}

/** Without what says nothing: compose files leave it out. Undefined if nothing is left. Null stays, for a network without options. */
export function withoutEmpty(value: unknown): unknown {
  if (value instanceof Map) return value.size === 0 ? undefined : value;
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((one) => withoutEmpty(one) ?? one);
  if (typeof value !== 'object' || value === null) return value === '' ? undefined : value;
  const entries = Object.entries(value)
    .map(([key, part]) => [key, part === null ? null : withoutEmpty(part)] as const)
    .filter(([, part]) => part !== undefined);
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** A dollar sign would begin a variable. */
function escapeVariables(value: unknown): unknown {
  if (typeof value === 'string') return value.replaceAll('$', '$$$$');
  if (Array.isArray(value)) return value.map(escapeVariables);
  if (typeof value !== 'object' || value === null) return value;
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  return Object.fromEntries(entries.map(([key, part]) => [key, escapeVariables(part)]));
}
