import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { compareTexts } from '../data/cluster-state.js';

export interface TableColumn<Row> {
  title: string;
  render: (row: Row) => ComponentChildren;
  /** Makes the column sortable. */
  sortBy?: (row: Row) => string | number;
  isNumeric?: boolean;
  /** Left out where the screen is narrow. */
  isSecondary?: boolean;
  /** Takes the room that the others leave, and is cut off at its end. */
  isWide?: boolean;
  isHidden?: boolean;
  /** In pixels; such columns are in the same place in several tables. The others share what remains. */
  width?: number;
}

/** Rows of a long table that are there beyond the visible ones, so that scrolling shows no gaps. */
const margin_rows = 20;
/** Shorter tables are drawn as they are. */
const virtualFrom_rows = 100;

/**
 * A table whose rows all have the same height. Of a long one only what is visible exists, so thousands of rows that change all the time cost
 * nothing.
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
  const { first, last, above_px, below_px } = useVisibleRows(body, rows.length);
  if (rows.length === 0) return <p class="empty">{props.empty}</p>;
  const sort = (title: string) =>
    setSorting({ column: title, isDescending: sorting.column === title && !sorting.isDescending });
  return (
    <div class="table">
      <table
        aria-label={props.label}
        aria-rowcount={rows.length + 1}
        class={[
          columns.some(({ width }) => width !== undefined) && 'aligned',
          rows.length > virtualFrom_rows && 'virtual',
        ]
          .filter(Boolean)
          .join(' ')}
      >
        <thead>
          <tr>
            {columns.map((column) => (
              <th
                key={column.title}
                scope="col"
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
            <tr key={keyOf(row)} aria-rowindex={first + at + 2}>
              {columns.map((column) => (
                <td key={column.title} class={classOf(column)}>
                  {column.render(row)}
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

/** Which rows of a table are in the window, and the height of the others. */
function useVisibleRows(body: { current: HTMLTableSectionElement | null }, count: number) {
  const [range, setRange] = useState({ first: 0, last: virtualFrom_rows, row_px: 33 });
  const isVirtual = count > virtualFrom_rows;
  useEffect(() => {
    if (!isVirtual) return;
    const update = () => {
      const element = body.current;
      const row = element?.querySelector('tr:not(.gap)');
      if (!element || !row) return;
      const row_px = row.getBoundingClientRect().height || 33;
      const top_px = -element.getBoundingClientRect().top;
      const first = Math.max(0, Math.floor(top_px / row_px) - margin_rows);
      const last = Math.ceil((top_px + innerHeight) / row_px) + margin_rows;
      setRange((range) => {
        // A few rows at a time: the margin is there for that.
        const isNear = Math.abs(range.first - first) < margin_rows / 2 && Math.abs(range.last - last) < margin_rows / 2;
        return isNear && range.row_px === row_px ? range : { first, last, row_px };
      });
    };
    update();
    addEventListener('scroll', update, { passive: true });
    addEventListener('resize', update, { passive: true });
    return () => {
      removeEventListener('scroll', update);
      removeEventListener('resize', update);
    };
  }, [isVirtual, count]);
  if (!isVirtual) return { first: 0, last: count, above_px: 0, below_px: 0 };
  const last = Math.min(count, Math.max(range.last, 1));
  const first = Math.min(range.first, Math.max(0, last - 1));
  return { first, last, above_px: first * range.row_px, below_px: (count - last) * range.row_px };
}
