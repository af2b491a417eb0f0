import { escapeFirst } from '../../../model/text.js';
import type { OutputStream } from '../context.js';

/** Not tabs and line ends, nor NUL, which scripts use as a separator. */
const controls = /\x1b\[[\d;]*m|(?![\0\t\n]|\r\n)\p{Cc}/gu;
/** They reverse the text after them. In a file they are data. */
const directionOverrides = /[\u202a-\u202e\u2066-\u2069]/g;

/**
 * Makes the stream show the control characters of all strings that are written to it, because labels, messages and errors come from other users.
 * Buffers pass unchanged: write logs, data and cursor movements as such. `args`: of the command line, whose `--format` may ask for colours.
 */
export function escapeControlsOn(stream: OutputStream, args: readonly string[]): void {
  const keepsColours = args.some((word) => /(?:\x1b|\\(?:033|x1b|u001b))\[/i.test(word) && word.includes('{{'));
  const escaped = (text: string) => {
    const plain = text.replace(controls, (found) => (keepsColours && found.length > 1 ? found : escapeFirst(found)));
    return stream.isTTY ? plain.replace(directionOverrides, escapeFirst) : plain;
  };
  const write = stream.write.bind(stream) as (...all: unknown[]) => boolean;
  stream.write = (chunk: unknown, ...rest: unknown[]) =>
    write(typeof chunk === 'string' ? escaped(chunk) : chunk, ...rest);
}
