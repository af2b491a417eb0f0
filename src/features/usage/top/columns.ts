import type { Column, ListFormat } from '../../../cli/base/output/list-format.js';
import { formatBytes } from '../../../model/units.js';
import type { TopFigure, TopRow } from './response.js';

const percent = (cpus: number) => `${Number((cpus * 100).toFixed(1))}%`;
/** A rare error must not be rounded to none. */
const decimal = (value: number) =>
  String(Number(value < 1 ? value.toPrecision(1) : value.toFixed(value < 100 ? 1 : 0)));

function textColumn(name: 'ID' | 'Name' | 'Node' | 'State' | 'Tasks' | 'Partial'): Column<TopRow> {
  return { name, header: name.toUpperCase(), value: (row) => String(row[name] ?? '') };
}

function figureColumn(name: TopFigure, header: string, format: (value: number) => string): Column<TopRow> {
  const show = ({ [name]: value }: TopRow, known: (value: number) => string) => {
    if (value === undefined) return '-';
    return value === null ? 'unknown' : known(value);
  };
  return {
    name,
    header,
    value: (row) => show(row, String),
    cell(row) {
      const capacity = row.Capacity?.[name];
      const suffix = `${row.Partial.includes(name) ? '*' : ''}${capacity ? ` / ${format(capacity)}` : ''}`;
      return show(row, (value) => format(value) + suffix);
    },
  };
}

const columns = [
  ...(['ID', 'Name', 'Node', 'State', 'Tasks', 'Partial'] as const).map(textColumn),
  figureColumn('CPUs', 'CPU', percent),
  figureColumn('MemoryBytes', 'MEMORY', formatBytes),
  figureColumn('DiskBytes', 'DISK', formatBytes),
  figureColumn('Restarts', 'RESTARTS', String),
  figureColumn('RequestsPerSecond', 'REQ/S', decimal),
  figureColumn('ErrorsPerSecond', 'ERR/S', decimal),
  figureColumn('LatencySeconds', 'LATENCY', (seconds) => `${decimal(seconds * 1000)}ms`),
];

const listing = (...table: (keyof TopRow)[]): ListFormat<TopRow> => ({ columns, table, id: ({ ID }) => ID });
const common = ['CPUs', 'MemoryBytes', 'Restarts'] as const;

export const topListings = {
  service: listing('Name', 'Tasks', ...common, 'RequestsPerSecond', 'ErrorsPerSecond', 'LatencySeconds'),
  node: listing('Name', 'Tasks', ...common, 'RequestsPerSecond', 'ErrorsPerSecond', 'DiskBytes'),
  task: listing('Name', 'Node', 'State', ...common),
};
