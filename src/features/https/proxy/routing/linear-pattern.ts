import { setFlagsFromString } from 'node:v8';

// Users' regular expressions run on what any client sends. V8's second engine does not backtrack, so its time is linear in the text.

const length_max = 2048;
const token = /\\x[\da-f]{2}|\\u[\da-f]{4}|\\.|\[(?:\\.|[^\]\\])*\]|\((?:\?(?:<\w+>|.))?|\{\d+(?:,\d*)?\}\??|./gis;

let isEngineOn = false;

/** Undefined for a pattern that is malformed or too long, looks ahead or behind, or refers back. */
export function linearPattern(source: string, flags = ''): RegExp | undefined {
  if (!isEngineOn) setFlagsFromString('--enable-experimental-regexp-engine');
  isEngineOn = true;
  const compiled = (text: string | undefined) => {
    try {
      return text === undefined || text.length > length_max ? undefined : new RegExp(text, `${flags}l`);
    } catch {
      return undefined;
    }
  };
  return compiled(source) ?? compiled(withoutCounts(source));
}

/** The engine takes counts up to 16 only, so `a{1,3}` is written out as `aa?a?`. Not for groups that capture, whose numbers would shift. */
function withoutCounts(source: string): string | undefined {
  const groups: string[][] = [[]];
  for (const [text] of source.slice(0, length_max + 1).matchAll(token)) {
    if (text.startsWith('(')) groups.push([]);
    const atoms = groups.at(-1)!;
    const [, least, comma, most, lazy = ''] = /^\{(\d+)(,)?(\d+)?\}(\?)?$/.exec(text) ?? [];
    const atom = atoms.at(-1) ?? '';
    if (least === undefined || /\((?!\?:)/.test(atom)) atoms.push(text);
    else {
      const optional = Number(most ?? least) - Number(least);
      if (optional < 0 || Number(most ?? least) * Math.max(atom.length, 1) > length_max) return undefined;
      const rest = comma && most === undefined ? `${atom}*${lazy}` : `${atom}?${lazy}`.repeat(optional);
      atoms[atoms.length - 1] = atom.repeat(Number(least)) + rest;
    }
    if (text === ')' && groups.length > 1) groups.at(-2)!.push(groups.pop()!.join(''));
  }
  return source.length > length_max ? undefined : groups.flat().join('');
}

/** Of the pattern's length times the text's, each of which costs 0.1 µs at most. A pattern of 60 characters takes the longest head. */
const work_max = 1_000_000;

/** The pattern would take too long over a text. */
export class TextTooLong extends Error {}

/** As `linearPattern`, but throws. The result gives the pattern for a text, or throws `TextTooLong`. */
export function requirePattern(source: string, flags = ''): (text: string) => RegExp {
  const pattern = linearPattern(source, flags);
  if (pattern === undefined) throw new Error(`the pattern ${source} cannot be matched in linear time`);
  const written = withoutCounts(source) ?? source;
  // The engine writes out the counts that remain.
  const text_max = work_max / (written.length * (/\{\d/.test(written) ? 16 : 1));
  return (text) => {
    if (text.length > text_max) throw new TextTooLong();
    return pattern;
  };
}
