import { messageOf } from '../../../model/errors.js';
import { MissingKeyError } from '../../../template/template-error.js';
import { booleanFlag, type FlagValues, textFlag } from '../command-line/flag.js';
import { CliError } from '../errors.js';
import { alignTable, oneLine } from './table.js';

/** A field of a list: `{{.Name}}` in templates, a column in tables. */
export interface Column<Row> {
  readonly name: string;
  readonly header: string;
  value(row: Row): string | boolean;
  /** The cell in the default table, if different from the field. */
  cell?(row: Row): string;
  /** A method with an argument (`{{.Label "zone"}}`), for templates only. */
  readonly templateMethod?: (row: Row, argument: unknown) => string;
}

/** The fields and default columns of a kind of object. */
export interface ListFormat<Row> {
  readonly columns: readonly Column<Row>[];
  /** The columns of the default table. */
  readonly table: readonly string[];
  /** Printed by `--quiet`. */
  id(row: Row): string;
}

export const listFormatFlag = textFlag(
  'format',
  "Format output using a custom template:\n'table':            Print output in table format with column headers (default)\n" +
    "'table TEMPLATE':   Print output in table format using the given Go template\n'json':             Print in JSON format\n" +
    "'TEMPLATE':         Print output using the given Go template.\n" +
    'Refer to https://docs.docker.com/go/formatting/ for more information about formatting output with templates',
  { values: ['table', 'json'] },
);
export const quietFlag = booleanFlag('quiet', 'Only display IDs', { short: 'q' });

/** Formats rows according to `--format` and `--quiet`. Throws `CliError` for invalid templates. */
export async function formatList<Row>(
  listing: ListFormat<Row>,
  rows: readonly Row[],
  values: FlagValues,
): Promise<string> {
  const format = values.get(listFormatFlag) ?? '';
  if (values.get(quietFlag)) {
    if (format === '' || format === 'table') return rows.map((row) => `${listing.id(row)}\n`).join('');
    if (format.startsWith('table ')) return formatWithTemplate(listing, rows, '{{.ID}}');
  }
  if (format === '' || format === 'table') return formatTable(listing, rows);
  if (format === 'json') return rows.map((row) => `${JSON.stringify(templateFields(listing, row))}\n`).join('');
  const table = /^table\s+(.*)$/s.exec(format);
  return table === null ? formatWithTemplate(listing, rows, format) : formatTableWithTemplate(listing, rows, table[1]!);
}

function formatTable<Row>(listing: ListFormat<Row>, rows: readonly Row[]): string {
  const columns = listing.table.map((name) => listing.columns.find((column) => column.name === name)!);
  return alignTable([
    columns.map((column) => column.header),
    ...rows.map((row) => columns.map((column) => oneLine(column.cell?.(row) ?? String(column.value(row))))),
  ]);
}

async function formatWithTemplate<Row>(
  listing: ListFormat<Row>,
  rows: readonly Row[],
  source: string,
): Promise<string> {
  const template = await parseTemplate(source);
  return rows.map((row) => `${template(templateData(listing, row))}\n`).join('');
}

/** Tabs in the template separate cells. The header is the template applied to the column names. */
async function formatTableWithTemplate<Row>(
  listing: ListFormat<Row>,
  rows: readonly Row[],
  source: string,
): Promise<string> {
  const template = await parseTemplate(source);
  const headerTemplate = await parseTemplate(source, {
    json: (value) => value,
    split: (value) => value,
    join: (value) => value,
    title: (value) => value,
    lower: (value) => value,
    upper: (value) => value,
    truncate: (value) => value,
    pad: (value) => value,
    println: (...parts) => parts.join(' '),
  });
  const headers = Object.fromEntries(
    listing.columns.map((column) => [
      column.name,
      column.templateMethod === undefined ? column.header : (argument: unknown) => String(argument),
    ]),
  );
  const lines = [headerTemplate(headers), ...rows.map((row) => template(templateData(listing, row)))];
  return alignTable(lines.map((line) => line.split('\t')));
}

function templateFields<Row>(listing: ListFormat<Row>, row: Row): Record<string, string | boolean> {
  const plain = listing.columns.filter((column) => column.templateMethod === undefined);
  const pairs = plain.map((column) => [column.name, column.value(row)] as const);
  return Object.fromEntries(pairs.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function templateData<Row>(listing: ListFormat<Row>, row: Row): Record<string, unknown> {
  const fields: Record<string, unknown> = templateFields(listing, row);
  for (const { name, templateMethod: method } of listing.columns) {
    if (method !== undefined) fields[name] = (argument: unknown) => method(row, argument);
  }
  return fields;
}

/**
 * Parses a `--format` template with Docker's functions. `\t` and `\n` in it stand for tab and newline.
 * Loads the template engine lazily, as most commands do not need it.
 */
export async function parseTemplate(
  source: string,
  functions: Readonly<Record<string, (...args: unknown[]) => unknown>> = {},
): Promise<(data: unknown) => string> {
  const { dockerFunctions, Template } = await import('../../../template/index.js');
  const parsed = withTemplateErrors(
    () => new Template(source.replaceAll('\\t', '\t').replaceAll('\\n', '\n'), { ...dockerFunctions, ...functions }),
  );
  return (data) =>
    withTemplateErrors(
      () => parsed.run(data),
      () => {
        const names = typeof data === 'object' && data !== null ? Object.keys(data).sort() : [];
        return names.length === 0 ? '' : `\nFields: ${names.map((name) => `.${name}`).join(' ')}`;
      },
    );
}

function withTemplateErrors<T>(work: () => T, hint: () => string = () => ''): T {
  try {
    return work();
  } catch (thrown) {
    const message = messageOf(thrown);
    const isMissing = thrown instanceof Error && thrown.cause instanceof MissingKeyError;
    throw new CliError(`template parsing error: ${message}${isMissing ? hint() : ''}`, { cause: thrown });
  }
}
