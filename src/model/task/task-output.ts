// The output of failed tasks is replicated, so it is kept short.
export const outputLines_max = 20;
const lineLength_max = 300;
const length_max = 1_500;

/** Colours, cursor movements and window titles. */
const escapeSequence = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(?:\x07|\x1b\\))/g;

/** The last lines of a program's output that are not blank, as plain text. */
export function lastLinesOf(text: string): string[] {
  const lines = text
    .replace(escapeSequence, '')
    .split(/[\r\n]+/)
    .map((line) => line.replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu, ' ').trimEnd())
    .filter((line) => line !== '')
    .slice(-outputLines_max)
    .map((line) =>
      line.length > lineLength_max ? `${line.slice(0, lineLength_max - 1).replace(/\p{Cs}$/u, '')}…` : line,
    );
  while (lines.join('').length > length_max) lines.shift();
  return lines;
}
