// Traefik's labels, arguments and variables all spell one tree of options, whose names count in any case.

/** Values by their dotted names, in lower case. */
export type Options = ReadonlyMap<string, string>;

/** The options below `prefix`, without it. */
export function below(options: Options, prefix: string): Options {
  const found = new Map<string, string>();
  for (const [name, value] of options) {
    if (name.startsWith(`${prefix}.`)) found.set(name.slice(prefix.length + 1), value);
  }
  return found;
}

/** The options by the first part of their names. An option that has no further part is '' in its group. */
export function grouped(options: Options): Map<string, Options> {
  const groups = new Map<string, Map<string, string>>();
  for (const [name, value] of options) {
    const [first = '', ...rest] = name.split('.');
    groups.set(first, (groups.get(first) ?? new Map()).set(rest.join('.'), value));
  }
  return groups;
}

/** A name that a value refers to, as a part of a dotted name. */
export const keyOf = (reference: string) => reference.toLowerCase().replaceAll('.', '%2e');

export const meansTrue = (value: string | undefined) => /^(?:1|t|true)$/i.test(value ?? '');

/** Whether a section such as `api` or `dnschallenge` is switched on. */
export const hasSection = (options: Options, name: string) =>
  options.has(name) ? meansTrue(options.get(name) || 'true') : below(options, name).size > 0;

/** A list, which is written with commas or as `name[0]`, `name[1]`. In the second form, a pattern keeps its commas. */
export function listOf(options: Options, name: string): string[] {
  return [...options]
    .filter(([key]) => withoutIndexes(key) === name)
    .sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
    .flatMap(([key, value]) => (key.endsWith(']') && name.includes('regex') ? value : value.split(',')))
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
}

export const withoutIndexes = (name: string) => name.replace(/\[\d+\]/g, '');

/** The names of the options that `known` does not match. */
export const unknownOf = (options: Options, known: RegExp) =>
  [...options.keys()].filter((name) => !known.test(withoutIndexes(name)));
