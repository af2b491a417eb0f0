import { differences } from './differences.js';
import { ComposeError } from './errors.js';
import { array, type FieldPath, shortOrLong, string, transform, type Validator } from './validators.js';

/** One piece of a word: an escape, a text in quotes, a substitution, which no shell runs, or a letter. */
const piece = /\\(.)|'([^']*)'|"((?:\\.|[^"\\])*)"|(\$\((?:\\.|[^)\\])*\)|`(?:\\.|[^`\\])*`)|([^\\'"])/sy;
/** Behind a `$(` that is never closed, no other one is: looking again for each would take quadratic time. */
const pieceWithoutParentheses = new RegExp(piece.source.replace('\\$\\(', '(?!)'), piece.flags);

const unescaped = (text: string) => text.replace(/\\(.)/gs, (_, one: string) => ({ n: '\n', t: '\t' })[one] ?? one);

/**
 * Splits a command as Compose does, which is not quite as a shell does: a backslash escapes every letter, also within double quotes, and the command
 * ends at the first operator.
 */
export function splitCommand(line: string, fieldPath: FieldPath): string[] {
  const note = (text: string) => fieldPath.diagnostics.note(text, fieldPath);
  const words: string[] = [];
  let word: string | undefined;
  let pattern = piece;
  for (let at = 0; at < line.length;) {
    pattern.lastIndex = at;
    const match = pattern.exec(line);
    if (match === null)
      throw new ComposeError(
        line[at] === '\\' ? 'EOF found after escape character' : 'EOF found when expecting closing quote',
      );
    const [whole, , single, double, substitution = '', letter = ''] = match;
    at += whole.length;
    if (letter === '$' && line[at] === '(') pattern = pieceWithoutParentheses;
    if (/[;&|<>]/.test(letter)) {
      note(differences.commandEnds);
      if (letter === '>' && /^\d/.test(word ?? '')) word = undefined; // `2>`
      break;
    }
    if (/[ \t\r\n]/.test(letter)) {
      if (word !== undefined) words.push(word);
      word = undefined;
      continue;
    }
    const hasControls = single === undefined && /\\[nt]/.test(whole.replaceAll('\\\\', ''));
    if (hasControls || /[\s'"]/.test(substitution) || (letter === '#' && word === undefined))
      note(differences.commandWords);
    word = (word ?? '') + (single ?? unescaped(double ?? whole));
  }
  return word === undefined ? words : [...words, word];
}

/** A command line, or its words. */
export const command: Validator<string[]> = shortOrLong(transform(string, splitCommand), array(string));
