import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useCluster } from '../../data/live-connection.js';
import type { ShownLine } from './log-decoder.js';
import type { LogFilter } from './log-filter.js';
import { LogText } from './log-text.js';

const row_px = 20;
/** Lines beyond the visible ones, so that scrolling shows no gaps. */
const margin_rows = 30;

/** A list of lines of which only the visible ones exist in the page. */
export function LogList(props: {
  lines: readonly ShownLine[];
  search: string;
  /** What chose the lines: another one for another search or task. */
  filter: LogFilter;
  showsTime: boolean;
  /** Keeps the end visible while lines arrive. */
  isFollowing: boolean;
  /** The user wants to look at older lines. */
  onScrollBack: () => void;
  selected: ShownLine | undefined;
  onSelect: (line: ShownLine) => void;
  empty: ComponentChildren;
}) {
  const { lines, isFollowing, selected, onSelect } = props;
  const cluster = useCluster();
  const box = useRef<HTMLDivElement>(null);
  const [top_px, setTop] = useState(0);
  const [height_px, setHeight] = useState(600);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => setHeight(box.current?.clientHeight ?? 600));
    observer.observe(box.current!);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    const element = box.current!;
    if (!isFollowing) return;
    element.scrollTop = element.scrollHeight;
    isAtEnd.current = true;
  }, [lines, lines.length, isFollowing, height_px]);
  const shownBefore = useRef(lines);
  const [kept, setKept] = useState<ShownLine>();
  // The lines around a found one are what most look for next.
  useLayoutEffect(() => {
    const shown = shownBefore.current;
    const isWider = props.search.trim() === '' && lines.length > shown.length;
    const inView = shown[Math.min(shown.length, Math.floor((top_px + height_px) / row_px)) - 1];
    const line = selected ?? (isWider ? inView : undefined);
    const at = line === undefined ? -1 : lines.indexOf(line);
    if (at < 0) return;
    props.onScrollBack();
    setKept(line);
    box.current!.scrollTop = at * row_px - height_px / 2;
    setTop(box.current!.scrollTop);
  }, [props.filter]);
  useLayoutEffect(() => {
    shownBefore.current = lines;
  });
  /** Also after its details were closed. */
  const marked = selected ?? kept;
  const select = (line: ShownLine) => {
    setKept(line);
    onSelect(line);
  };
  const scroll = () => {
    const element = box.current;
    if (element === null) return; // a scroll event arrives a frame late, when the view may have been left
    const wasAtEnd = isAtEnd.current;
    isAtEnd.current = element.scrollTop + element.clientHeight >= element.scrollHeight - row_px;
    if (wasAtEnd && !isAtEnd.current && element.scrollTop < top_px) props.onScrollBack();
    setTop(element.scrollTop);
  };
  const first = Math.max(0, Math.min(Math.floor(top_px / row_px), lines.length) - margin_rows);
  const last = Math.min(lines.length, Math.ceil((top_px + height_px) / row_px) + margin_rows);
  const move = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined || lines.length === 0) return;
    event.preventDefault();
    const current = marked ? lines.indexOf(marked) : -1;
    const next = current < 0 ? lines.length - 1 : Math.min(lines.length - 1, Math.max(0, current + step));
    props.onScrollBack();
    select(lines[next]!);
    const element = box.current!;
    const at_px = next * row_px;
    if (at_px < element.scrollTop) element.scrollTop = at_px;
    if (at_px + 2 * row_px > element.scrollTop + element.clientHeight) {
      element.scrollTop = at_px + 2 * row_px - element.clientHeight;
    }
  };
  return (
    <section
      class="log-list"
      ref={box}
      onScroll={scroll}
      onKeyDown={move}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, and arrow keys choose a line
      tabIndex={0}
      aria-label="Log lines"
    >
      {lines.length === 0 && props.empty !== '' && <p class="muted">{props.empty}</p>}
      <div class="log-lines" style={{ height: `${lines.length * row_px}px` }}>
        <div style={{ transform: `translateY(${first * row_px}px)` }}>
          {lines.slice(first, last).map((line, at) => {
            const task = cluster.get('tasks', line.task);
            return (
              // biome-ignore lint/a11y/useKeyWithClickEvents: arrow keys do the same
              // biome-ignore lint/a11y/noStaticElementInteractions: arrow keys do the same
              <div
                key={first + at}
                class={`log-line${line.isError ? ' stderr' : ''}${line === marked ? ' selected' : ''}`}
                {...(line.isError && { title: 'Standard error' })}
                onClick={() => select(line)}
              >
                {props.showsTime && <time dateTime={line.time}>{localTime(line.time)}</time>}
                <TaskName name={task ? cluster.taskName(task) : line.task.slice(0, 8)} />
                <LogText line={line.raw} search={props.search} />
              </div>
            );
          })}
        </div>
      </div>
    </section>
  );
}

/** On a phone without the service's name, which all lines have in common. */
function TaskName({ name }: { name: string }) {
  const slot = name.indexOf('.') + 1;
  return (
    <span class="log-task">
      <span class="secondary">{name.slice(0, slot)}</span>
      {name.slice(slot)}
    </span>
  );
}

/** `14:03:07.123`, in the time zone of the browser */
function localTime(time: string): string {
  if (time === '') return '';
  const at = new Date(time);
  const two = (value: number) => String(value).padStart(2, '0');
  const milliseconds = String(at.getMilliseconds()).padStart(3, '0');
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${milliseconds}`;
}
