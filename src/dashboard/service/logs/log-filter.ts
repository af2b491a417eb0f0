import type { ShownLine } from './log-decoder.js';

interface SearchTerm {
  /** In small letters; a space at an end stands for any white space, or for the end of the line. */
  text: string;
  isExcluded: boolean;
}

/**
 * Words, of which a line must have all, and none of those with a leading minus (not two: that is a flag). Spaces that are typed before the first word, after the last one, or beyond the one
 * that separates two words belong to a word: ` 50` does not find `/items/500`.
 */
function parseSearch(search: string): SearchTerm[] {
  return [...search.toLowerCase().matchAll(/(\s*)(-(?!-))?(\S*)(\s+$)?/g)].flatMap(
    ([, before = '', minus = '', word = '', after = ''], at) => {
      if (word === '') return []; // after a minus it is still to be typed
      const hasSpaceBefore = before.length > (at === 0 ? 0 : 1);
      return [{ text: `${hasSpaceBefore ? ' ' : ''}${word}${after === '' ? '' : ' '}`, isExcluded: minus !== '' }];
    },
  );
}

/** The lines of a growing log that fit the search and, where one is chosen, are of one task. Each line is looked at once. */
export class LogFilter {
  private readonly terms: readonly SearchTerm[];
  private source: readonly ShownLine[] = [];
  private checked = 0;
  private matches: ShownLine[] = [];

  constructor(
    search: string,
    private readonly task: string,
  ) {
    this.terms = parseSearch(search);
  }

  /** `lines`: the same list as before, which may have grown, or another one. */
  apply(lines: readonly ShownLine[]): readonly ShownLine[] {
    if (this.terms.length === 0 && this.task === '') return lines;
    if (lines !== this.source) [this.source, this.checked, this.matches] = [lines, 0, []];
    for (; this.checked < lines.length; this.checked++) {
      const line = lines[this.checked]!;
      if (this.includes(line)) this.matches.push(line);
    }
    return this.matches;
  }

  private includes({ task, text }: ShownLine): boolean {
    if (this.task !== '' && task !== this.task) return false;
    if (this.terms.length === 0) return true;
    const searched = ` ${text.toLowerCase().replaceAll('\t', ' ')} `;
    return this.terms.every((term) => searched.includes(term.text) !== term.isExcluded);
  }
}

/** Divides a text at every occurrence of a word, so that the odd pieces are what was searched for. */
export function splitMatches(text: string, search: string): string[] {
  const words = parseSearch(search).filter(({ isExcluded }) => !isExcluded);
  if (words.length === 0) return [text];
  const pattern = words.map(({ text: word }) => {
    const escaped = word.trim().replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
    return `${word.startsWith(' ') ? '(?<!\\S)' : ''}${escaped}${word.endsWith(' ') ? '(?!\\S)' : ''}`;
  });
  return text.split(new RegExp(`(${pattern.join('|')})`, 'gi'));
}
