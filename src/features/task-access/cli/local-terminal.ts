import type { ReadStream } from 'node:tty';
import type { CommandContext, OutputStream } from '../../../cli/base/context.js';
import { type TerminalSize, terminalSize_max } from '../process/protocol.js';

const signals = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'] as const;
/** Undoes what a full-screen program may have left on: its screen, a hidden cursor, cursor-key mode, mouse reports, bracketed paste, colours. */
const resetModes = '\x1b[?1047l\x1b[?25h\x1b[?1;1000;1002;1003;1006;2004l\x1b[0m\r\n';

/** A serial console, or the terminal of a CI job, reports a size of 0. */
export function terminalSizeOf({ columns, rows }: OutputStream & { rows?: number }): TerminalSize {
  return { columns: Math.min(columns || 80, terminalSize_max), rows: Math.min(rows || 24, terminalSize_max) };
}

/** Leaves all keys to a remote terminal, until the result is called or a signal ends this process. `isAbrupt`: the remote program could not clean up. */
export function enterRawMode({ input, out }: CommandContext): (isAbrupt: boolean) => void {
  const terminal = input as ReadStream;
  const restore = (isAbrupt: boolean) => {
    for (const signal of signals) process.off(signal, endBy);
    if (isAbrupt) out.write(Buffer.from(resetModes));
    terminal.setRawMode(false);
  };
  const endBy = (signal: NodeJS.Signals) => {
    restore(true);
    process.kill(process.pid, process.platform === 'win32' ? 'SIGTERM' : signal); // Windows cannot send SIGHUP
  };
  for (const signal of signals) process.on(signal, endBy);
  terminal.setRawMode(true);
  if (process.platform === 'win32') return restore;
  // Node's raw mode still turns LF into CR LF, but full-screen programs move the cursor down with it. Leaving raw mode undoes this too.
  process
    .getBuiltinModule('node:child_process')
    .spawnSync('stty', ['-opost'], { stdio: ['inherit', 'ignore', 'ignore'] });
  return restore;
}
