import type { Place } from './document.js';
import type { Surroundings } from './surroundings.js';

interface Note extends Place {
  /** The part of the file that it is about. */
  keys: readonly string[];
}

/** What a cluster does differently from the compose file. Each difference is printed once, with all its places. */
export class Notes {
  /** By text and place. */
  readonly #notes = new Map<string, Map<string, Note>>();

  add(text: string, keys: readonly string[], { file, line }: Place): void {
    this.#notes.getOrInsert(text, new Map()).getOrInsert(`${line} ${file}`, { keys, file, line });
  }

  /** Leaves out what is about services that are not in `services`: those of a profile that is not enabled. */
  print(context: Pick<Surroundings, 'err'>, services: ReadonlyMap<string, unknown>): void {
    const isShown = ({ keys: [section, name = ''] }: Note) =>
      (section !== 'services' && section !== 'jobs') || services.has(name);
    for (const [text, all] of this.#notes) {
      const places = placesOf([...all.values()].filter(isShown));
      if (places !== '') context.err.write(`${places}: ${text}\n`);
    }
    this.#notes.clear();
  }
}

const places_max = 8;

/** `a.yml:3, 17, b.yml:4`. */
function placesOf(notes: readonly Note[]): string {
  let before: string | undefined;
  const places = notes.slice(0, places_max).map(({ file, line }) => {
    const isSameFile = file === before && line !== undefined;
    before = file;
    if (isSameFile) return String(line);
    return line === undefined ? file : `${file}:${line}`;
  });
  if (notes.length > places_max) places.push(`and ${notes.length - places_max} more`);
  return places.join(', ');
}
