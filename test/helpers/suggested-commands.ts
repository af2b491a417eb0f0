import assert from 'node:assert/strict';
import { splitWords } from '../../src/model/shell-words.js';

/** The first command in a message that begins with `shoal START`, as a reader would copy it: up to its closing quote, or the end of its clause. */
export function commandIn(message: string, start = ''): string {
  const at = message.indexOf(`shoal ${start}`);
  assert.ok(at >= 0, `"shoal ${start}" is not suggested in: ${message}`);
  const quote = /["'`]/.exec(message.charAt(at - 1))?.[0];
  return message.slice(at).split(quote ?? /\n|[,;] /)[0]!;
}

/** The words of that command after `shoal`. */
export const argumentsIn = (message: string, start = ''): string[] => splitWords(commandIn(message, start)).slice(1);
