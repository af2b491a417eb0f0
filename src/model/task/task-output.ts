import { plainText } from '../access/mask-output.js';

// The output of failed tasks is replicated, so it is kept short.
export const outputLines_max = 20;
const lineLength_max = 300;
const length_max = 1_500;

/** The last lines of a program's output that are not blank, as plain text. */
export function lastLinesOf(text: string): string[] {
  const lines = plainText(text)
    .split('\n')
    .map((line) => line.trimEnd())
    .filter((line) => line !== '')
    .slice(-outputLines_max)
    .map((line) =>
      line.length > lineLength_max ? `${line.slice(0, lineLength_max - 1).replace(/\p{Cs}$/u, '')}…` : line,
    );
  while (lines.join('').length > length_max) lines.shift();
  return lines;
}
