import type { Column } from './list-format.js';

type Labels = Readonly<Record<string, string>>;

/** Labels sorted by key. */
export function sortedLabels(labels: Labels | null | undefined): [string, string][] {
  return Object.entries(labels ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Labels as `inspect --pretty` lists them; nothing without labels. */
export function labelLines(title: string, labels: Labels | null | undefined): string[] {
  const entries = sortedLabels(labels);
  return entries.length === 0 ? [] : [title, ...entries.map(([key, value]) => ` - ${key}=${value}`)];
}

/** The fields `.Labels` and `.Label "key"` of lists. */
export function labelColumns<Row>(labelsOf: (row: Row) => Labels | null | undefined): Column<Row>[] {
  return [
    {
      name: 'Labels',
      header: 'LABELS',
      value: (row) =>
        sortedLabels(labelsOf(row))
          .map(([key, value]) => `${key}=${value}`)
          .join(','),
    },
    {
      name: 'Label',
      header: 'LABEL',
      value: () => '',
      templateMethod: (row, key) => sortedLabels(labelsOf(row)).find(([name]) => name === key)?.[1] ?? '',
    },
  ];
}

/** Parses a label `key=value`; the value is optional. */
export function parseLabel(text: string): [string, string] {
  const equals = text.indexOf('=');
  const key = (equals < 0 ? text : text.slice(0, equals)).trimStart();
  if (key === '') throw new Error(`invalid label '${text}': empty name`);
  if (/\s/.test(key)) throw new Error(`label '${key}' contains whitespaces`);
  return [key, equals < 0 ? '' : text.slice(equals + 1)];
}
