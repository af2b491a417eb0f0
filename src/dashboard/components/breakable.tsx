/** Browsers break a long name only at hyphens, or else in the middle of a word. This adds the other places between its parts. */
export function breakable(name: string) {
  return name.split(/(?<=[a-z][_./])(?=[a-z])/i).flatMap((part, at) => (at === 0 ? part : [<wbr key={at} />, part]));
}
