import { parseAnsi } from './ansi.js';
import { splitMatches } from './log-filter.js';

/** A line with its colours, and marks where it has what was searched for. */
export function LogText({ line, search = '' }: { line: string; search?: string }) {
  return (
    <span class="log-text">
      {parseAnsi(line).map(({ text, style }, at) => (
        <span key={at} class={style}>
          {splitMatches(text, search).map((part, index) => (index % 2 === 1 ? <mark key={index}>{part}</mark> : part))}
        </span>
      ))}
    </span>
  );
}
