const count_max = 5;
const length_max = 40; // longer than any name
const distance_max = 2; // as in cobra, Docker's command line library

/** Names that start with `word` or are similar to it. */
export function suggest(word: string, names: readonly string[]): string[] {
  const typed = word.toLowerCase();
  if (typed === '' || typed.length > length_max) return [];
  const allowedDistance = Math.min(distance_max, Math.floor(typed.length / 3));
  return names
    .filter((name) => name.startsWith(typed) || editDistance(typed, name) <= allowedDistance)
    .sort()
    .slice(0, count_max);
}

/** The number of insertions, deletions, substitutions and transpositions between two words (Damerau-Levenshtein). */
export function editDistance(from: string, to: string): number {
  let before: number[] = [];
  let last = Array.from({ length: to.length + 1 }, (_, at) => at);
  for (let row = 1; row <= from.length; row++) {
    const next = [row];
    for (let at = 1; at <= to.length; at++) {
      const isSame = from[row - 1] === to[at - 1];
      let least = Math.min(last[at]! + 1, next[at - 1]! + 1, last[at - 1]! + (isSame ? 0 : 1));
      const isSwapped = row > 1 && at > 1 && from[row - 1] === to[at - 2] && from[row - 2] === to[at - 1];
      if (isSwapped) least = Math.min(least, before[at - 2]! + 1);
      next.push(least);
    }
    before = last;
    last = next;
  }
  return last[to.length]!;
}
