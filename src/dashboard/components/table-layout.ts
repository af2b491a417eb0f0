import { useEffect, useLayoutEffect, useState } from 'preact/hooks';

type ElementRef = { current: HTMLElement | null };

/** Rows of a long table that are there beyond the visible ones, so that scrolling shows no gaps. */
const margin_rows = 20;
/** Shorter tables are drawn as they are. */
const virtualFrom_rows = 100;
/** Assumed of a row that was never drawn: one line. */
const row_px = 33;
/** Characters; enough for a date or a state. */
const unwrappedLength_max = 22;

/** Whether the table in `frame` is too wide for it. That depends on the names in it, so no media query can tell. */
export function useStacking(frame: ElementRef, isShown: boolean): boolean {
  const [isStacked, setStacked] = useState(false);
  // CSS cannot give a minimum width to long text only, and without one it wraps after each letter. Tooltips take no room.
  useLayoutEffect(() => {
    for (const cell of frame.current?.querySelectorAll('td > div') ?? [])
      cell.classList.toggle(
        'long',
        !cell.querySelector('svg title') && (cell.textContent ?? '').length > unwrappedLength_max,
      );
  });
  useLayoutEffect(() => {
    const element = frame.current;
    const table = element?.firstElementChild;
    if (!element || !table) return;
    let needed_px = 0;
    const measure = () => {
      if (!element.classList.contains('stacked')) needed_px = table.clientWidth;
      setStacked(needed_px > element.clientWidth + 1);
    };
    measure();
    // In the next frame: an observer must not resize what it observes.
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    for (const observed of [element, table]) observer.observe(observed);
    return () => observer.disconnect();
  }, [isShown]);
  return isStacked;
}

/** Which rows of a table are in the window, and the height of the others. Each drawn row has its key in `data-key`. */
export function useVisibleRows(body: ElementRef, keys: readonly string[]) {
  const [range, setRange] = useState({ first: 0, last: virtualFrom_rows });
  const [heights] = useState(() => new Map<string | undefined, number>());
  const heightOf = (key: string) => heights.get(key) ?? row_px;
  const isVirtual = keys.length > virtualFrom_rows;
  useEffect(() => {
    const element = body.current;
    if (!isVirtual || !element) return;
    const rowAt = (offset_px: number) => {
      let at = 0;
      for (let end_px = 0; at < keys.length && end_px < offset_px; at++) end_px += heightOf(keys[at]!);
      return at;
    };
    const update = () => {
      if (heights.size > 2 * keys.length) heights.clear(); // mostly of rows that are gone
      for (const row of element.querySelectorAll<HTMLElement>('[data-key]'))
        heights.set(row.dataset.key, row.getBoundingClientRect().height);
      const top_px = -element.getBoundingClientRect().top;
      const first = Math.max(0, rowAt(top_px) - margin_rows);
      const last = rowAt(top_px + innerHeight) + margin_rows;
      // A few rows at a time: the margin is there for that.
      const moved_rows = Math.max(Math.abs(range.first - first), Math.abs(range.last - last));
      if (moved_rows >= margin_rows / 2) setRange({ first, last });
    };
    update();
    addEventListener('scroll', update, { passive: true });
    addEventListener('resize', update, { passive: true });
    return () => {
      removeEventListener('scroll', update);
      removeEventListener('resize', update);
    };
  });
  if (!isVirtual) return { first: 0, last: keys.length, above_px: 0, below_px: 0 };
  const last = Math.min(keys.length, range.last);
  const first = Math.min(range.first, last - 1);
  const total_px = (some: readonly string[]) => some.reduce((sum, key) => sum + heightOf(key), 0);
  return { first, last, above_px: total_px(keys.slice(0, first)), below_px: total_px(keys.slice(last)) };
}
