import type { ComponentChildren } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { compareTexts } from '../data/cluster-state.js';
import { useStacking, useVisibleRows } from './table-layout.js';

export interface TableColumn<Row> {
  title: string;
  render: (row: Row) => ComponentChildren;
  /** Makes the column sortable. */
  sortBy?: (row: Row) => string | number;
  isNumeric?: boolean;
  /** Left out where the screen is narrow. */
  isSecondary?: boolean;
  /** Has a line of its own in a card. */
  isWide?: boolean;
  /** A card shows it without the title. By default that is so for the first column, the state and buttons. */
  isSelfEvident?: boolean;
  isHidden?: boolean;
  /** In pixels; such columns are in the same place in several tables. The others share what remains. */
  width?: number;
}

/**
 * A table that cuts nothing off: long text wraps, and where the columns have no room, each row becomes a card. Of a long one only what is visible
 * exists, so thousands of rows that change all the time cost nothing.
 */
export function Table<Row>(props: {
  label: string;
  columns: readonly TableColumn<Row>[];
  rows: readonly Row[];
  keyOf: (row: Row) => string;
  empty: ComponentChildren;
}) {
  const { keyOf } = props;
  const columns = props.columns.filter(({ isHidden }) => !isHidden);
  const [sorting, setSorting] = useState({ column: '', isDescending: false });
  const sortBy = columns.find(({ title }) => title === sorting.column)?.sortBy;
  const rows = useMemo(
    () => (sortBy ? sortRows(props.rows, sortBy, sorting.isDescending) : props.rows),
    [props.rows, sorting],
  );
  const body = useRef<HTMLTableSectionElement>(null);
  const { first, last, above_px, below_px } = useVisibleRows(body, rows.map(keyOf));
  const frame = useRef<HTMLDivElement>(null);
  const isStacked = useStacking(frame, rows.length > 0);
  if (rows.length === 0) return <p class="empty">{props.empty}</p>;
  const sort = (title: string) =>
    setSorting({ column: title, isDescending: sorting.column === title && !sorting.isDescending });
  const titleInCard = ({ title, isSelfEvident }: TableColumn<Row>) =>
    (isSelfEvident ?? [columns[0]?.title, 'State', 'Action', ''].includes(title)) ? undefined : title;
  return (
    <div ref={frame} class={isStacked ? 'table stacked' : 'table'}>
      <table
        aria-label={props.label}
        aria-rowcount={rows.length + 1}
        class={columns.some(({ width }) => width !== undefined) ? 'aligned' : ''}
      >
        <thead>
          <tr class={rows.length > 1 && columns.some((column) => column.sortBy) ? 'sortable' : ''}>
            {columns.map((column) => (
              <th
                key={column.title}
                scope="col"
                data-sortable={column.sortBy && ''}
                class={classOf(column)}
                style={column.width === undefined ? {} : { width: `${column.width}px` }}
                {...(sorting.column === column.title && {
                  'aria-sort': sorting.isDescending ? 'descending' : 'ascending',
                })}
              >
                {column.sortBy ? (
                  <button type="button" onClick={() => sort(column.title)}>
                    {column.title}
                  </button>
                ) : (
                  column.title
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody ref={body}>
          {above_px > 0 && <Gap height_px={above_px} columns={columns.length} />}
          {rows.slice(first, last).map((row, at) => (
            <tr key={keyOf(row)} data-key={keyOf(row)} aria-rowindex={first + at + 2}>
              {columns.map((column) => (
                <td key={column.title} class={classOf(column)}>
                  <div data-title={titleInCard(column)}>{column.render(row)}</div>
                </td>
              ))}
            </tr>
          ))}
          {below_px > 0 && <Gap height_px={below_px} columns={columns.length} />}
        </tbody>
      </table>
    </div>
  );
}

function Gap({ height_px, columns }: { height_px: number; columns: number }) {
  return (
    <tr class="gap">
      <td colSpan={columns} style={{ height: `${height_px}px` }} />
    </tr>
  );
}

function classOf({ isNumeric, isSecondary, isWide }: Pick<TableColumn<never>, 'isNumeric' | 'isSecondary' | 'isWide'>) {
  return [isNumeric && 'numeric', isSecondary && 'secondary', isWide && 'wide'].filter(Boolean).join(' ');
}

function sortRows<Row>(rows: readonly Row[], sortBy: (row: Row) => string | number, isDescending: boolean): Row[] {
  const sorted = [...rows].sort((a, b) => {
    const [left, right] = [sortBy(a), sortBy(b)];
    return typeof left === 'number' && typeof right === 'number'
      ? left - right
      : compareTexts(String(left), String(right));
  });
  return isDescending ? sorted.reverse() : sorted;
}
