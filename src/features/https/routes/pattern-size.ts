// How large a regular expression may be for the engine of proxies, which does not backtrack. Managers tell without that engine.

export const patternLength_max = 2048;
/** V8 copies what is repeated, and repetitions within each other multiply. */
const copies_max = 16;
const token = /\\x[\da-f]{2}|\\u[\da-f]{4}|\\.|\[(?:\\.|[^\]\\])*\]|\((?:\?(?:<\w+>|.))?|\{\d+(?:,\d*)?\}\??|./gis;

/** Its characters, classes, escapes, counts, and the openings of its groups. */
export const patternTokensOf = (source: string): string[] => source.match(token) ?? [];

export function isSmallPattern(source: string): boolean {
  const fits = (text: string | undefined) =>
    text !== undefined && text.length <= patternLength_max && copiesOf(text) <= copies_max;
  return fits(source) || fits(withoutCounts(source));
}

/** Of the part that is copied most often. */
function copiesOf(source: string): number {
  const groups = [1];
  let atom = 1;
  for (const text of patternTokensOf(source)) {
    if (text.startsWith('(')) groups.push(1);
    const [, least, comma, most] = /^\{(\d+)(,)?(\d+)?\}/.exec(text === '+' ? '{1,}' : text) ?? [];
    if (least !== undefined) atom *= comma && most === undefined ? Number(least) + 1 : Number(most ?? least);
    else atom = text === ')' && groups.length > 1 ? groups.pop()! : 1;
    groups.push(Math.max(groups.pop()!, atom));
  }
  return Math.max(...groups);
}

/** The engine takes counts up to 16 only, so `a{1,3}` is written out as `aa?a?`. Not for groups that capture, whose numbers would shift. */
export function withoutCounts(source: string): string | undefined {
  const groups: string[][] = [[]];
  for (const text of patternTokensOf(source.slice(0, patternLength_max + 1))) {
    if (text.startsWith('(')) groups.push([]);
    const atoms = groups.at(-1)!;
    const [, least, comma, most, lazy = ''] = /^\{(\d+)(,)?(\d+)?\}(\?)?$/.exec(text) ?? [];
    const atom = atoms.at(-1) ?? '';
    if (least === undefined || /\((?!\?:)/.test(atom)) atoms.push(text);
    else {
      const optional = Number(most ?? least) - Number(least);
      if (optional < 0 || Number(most ?? least) * Math.max(atom.length, 1) > patternLength_max) return undefined;
      const rest = comma && most === undefined ? `${atom}*${lazy}` : `${atom}?${lazy}`.repeat(optional);
      atoms[atoms.length - 1] = atom.repeat(Number(least)) + rest;
    }
    if (text === ')' && groups.length > 1) groups.at(-2)!.push(groups.pop()!.join(''));
  }
  return source.length > patternLength_max ? undefined : groups.flat().join('');
}
