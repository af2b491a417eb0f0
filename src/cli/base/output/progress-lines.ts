import type { OutputStream } from '../context.js';
import { ellipsis, oneLine } from './table.js';

export interface ProgressLine {
  readonly id: string;
  readonly text: string;
  /** A progress bar, shown on terminals only. */
  readonly bar?: { readonly at: number; readonly of: number /** Then `1/3 nodes` follows. */; readonly unit?: string };
}

/** Status lines that are updated in place. */
export interface ProgressLines {
  show(line: ProgressLine): void;
  /** Prints text below the lines. */
  message(text: string): void;
  /** Other output has come between: further lines start below it. */
  restart?(): void;
}

/** On a terminal lines are redrawn in place; otherwise each change is a new line. */
export function createProgressLines(out: OutputStream): ProgressLines {
  return out.isTTY ? createTerminalLines(out) : createPlainLines(out);
}

export const silentLines: ProgressLines = { show: () => undefined, message: () => undefined };

function createPlainLines(out: OutputStream): ProgressLines {
  const written = new Map<string, string>();
  return {
    show({ id, text, bar }) {
      if (bar !== undefined || written.get(id) === text) return;
      written.set(id, text);
      out.write(`${id}: ${oneLine(text)}\n`);
    },
    message: (text) => void out.write(`${text}\n`),
  };
}

const bar_columns_max = 50;
const default_columns = 80;

function createTerminalLines(out: OutputStream): ProgressLines {
  const lines: ProgressLine[] = [];
  const columns = () => out.columns || default_columns; // 0 when the size of the terminal is unknown
  return {
    show(line) {
      const at = lines.findIndex((each) => each.id === line.id);
      if (at < 0) {
        lines.push(line);
        out.write(`${renderLine(line, columns())}\n`);
        return;
      }
      if (renderLine(lines[at]!, columns()) === renderLine(line, columns())) return;
      lines[at] = line;
      const up = lines.length - at;
      out.write(Buffer.from(`\x1b[${up}A\r\x1b[2K${renderLine(line, columns())}\r\x1b[${up}B`));
    },
    restart: () => void lines.splice(0),
    message: (text) => void out.write(`${text}\n`),
  };
}

/** Fits a line to the terminal's width: wrapped lines would break the cursor positions. */
function renderLine({ id, text, bar }: ProgressLine, columns: number): string {
  const label = oneLine(`${id}: ${text}`);
  const count = bar?.unit === undefined ? '' : ` ${bar.at}/${bar.of} ${bar.unit}`;
  const room = Math.min(bar_columns_max, columns - label.length - count.length - 5);
  if (bar === undefined || room < 10) return ellipsis(`${label}${count}`, columns - 1);
  const filled = Math.min(room, Math.max(0, Math.trunc((bar.at / Math.max(bar.of, 1)) * room)));
  return `${label} [${'='.repeat(filled)}>${' '.repeat(room - filled)}]${count}`;
}
