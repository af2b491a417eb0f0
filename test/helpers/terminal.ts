import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { eventually } from './eventually.js';

/** The lines that a terminal shows after `output`. */
export function renderTerminal(output: string): string[] {
  const lines: string[] = [''];
  let row = 0;
  let column = 0;
  for (const part of output.split(/(\n|\r|\x1b\[\d+[AB]|\x1b\[2K)/)) {
    const move = /^\x1b\[(\d+)([AB])$/.exec(part);
    if (move !== null) row += move[2] === 'A' ? -Number(move[1]) : Number(move[1]);
    else if (part === '\r') column = 0;
    else if (part === '\x1b[2K') lines[row] = '';
    else if (part === '\n') {
      row++;
      column = 0;
      lines[row] ??= '';
    } else if (part !== '') {
      lines[row] = (lines[row] ?? '').slice(0, column).padEnd(column) + part;
      column += part.length;
    }
  }
  return lines.filter((line) => line !== '');
}

const looks_max = 300; // within half a minute

/** A terminal of 160 columns and 50 lines, in which a program runs. */
export class Terminal {
  private constructor(
    private readonly socket: string,
    private readonly env: Readonly<Record<string, string>>,
  ) {}

  /** `env` is added to the environment of this process. */
  static open(command: readonly string[], env: Readonly<Record<string, string>> = {}): Terminal {
    const socket = join(mkdtempSync(join(tmpdir(), 'shoal-terminal-')), 'tmux');
    const terminal = new Terminal(socket, env);
    // -f: without the user's settings.
    terminal.tmux('-f', '/dev/null', 'new-session', '-d', '-x', '160', '-y', '50', '--', ...command);
    return terminal;
  }

  type(text: string): void {
    this.tmux('send-keys', '-l', '--', text);
  }

  /** A key by tmux's name: `Tab`, `Enter`, `C-u`. */
  press(key: string): void {
    this.tmux('send-keys', key);
  }

  resize(columns: number, rows: number): void {
    this.tmux('resize-window', '-x', String(columns), '-y', String(rows));
  }

  /** Resolves with the lines that are not empty once they contain a text. Rejects with them if that takes too long. */
  async shows(wanted: string | RegExp): Promise<string[]> {
    for (let looks = 0; ; looks++) {
      const screen = this.tmux('capture-pane', '-p')
        .split('\n')
        .map((line) => line.trimEnd())
        .filter((line) => line !== '');
      const text = screen.join('\n');
      if (typeof wanted === 'string' ? text.includes(wanted) : wanted.test(text)) return screen;
      if (looks === looks_max) throw new Error(`the terminal does not show ${wanted}, but:\n${text}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  /** Ends the program. Resolves once it has ended: until then it may write files. */
  async close(): Promise<void> {
    const program = this.tmux('display-message', '-p', '#{pane_pid}').trim();
    this.tmux('kill-server');
    await eventually(() => !existsSync(`/proc/${program}`));
    rmSync(dirname(this.socket), { recursive: true });
  }

  private tmux(...args: string[]): string {
    const env = { ...process.env, ...this.env };
    return execFileSync('tmux', ['-S', this.socket, ...args], { encoding: 'utf8', env });
  }
}
