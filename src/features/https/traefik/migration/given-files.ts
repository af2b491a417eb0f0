import { posix } from 'node:path';
import { ShoalError } from '../../../../model/errors.js';

export const traefikFileFlagName = 'http-traefik-file';

/** A file or directory from the client's machine: an entry of `TraefikFiles` in the body of `POST /swarm/update`. */
export interface GivenFile {
  /** Without its directory. */
  Name: string;
  /** Its path in Traefik's container. '': where Traefik reads something of that name. */
  Target: string;
  /** In base64, by relative path; that of a single file is ''. */
  Contents: Record<string, string>;
}

/** Whether `path` is `directory` or below it. */
export const isAtOrBelow = (path: string, directory: string) => `${path}/`.startsWith(posix.join(directory, '/'));

/** Given files hide those of Traefik's container, as bind mounts would. */
export class GivenFiles {
  readonly #files: GivenFile[];
  /** The paths that each has stood for. */
  readonly #uses = new Map<GivenFile, Set<string>>();

  /** Throws `invalid-argument` unless `field` is a list of `GivenFile`. */
  constructor(field: unknown) {
    const isValid = (one: Partial<GivenFile> | null) =>
      one?.Contents && [one.Name, one.Target, ...Object.values(one.Contents)].every((text) => typeof text === 'string');
    if (!Array.isArray(field) || !field.every(isValid))
      throw new ShoalError('invalid-argument', 'TraefikFiles: must be an array of {Name, Target, Contents}');
    this.#files = field.map((one: GivenFile) => ({ ...one, Target: one.Target && posix.resolve('/', one.Target) }));
  }

  get isEmpty(): boolean {
    return this.#files.length === 0;
  }

  get hasBeenRead(): boolean {
    return this.#uses.size > 0;
  }

  /** Gives files without a target the one that goes with their name, if there is only one. */
  locate(known: readonly { Source: string; Target: string }[]): void {
    for (const file of this.#files) {
      const named = known.filter(({ Source }) => posix.basename(Source) === file.Name);
      const [target = '', ...others] = new Set(named.map(({ Target }) => posix.resolve('/', Target)));
      if (others.length === 0) file.Target ||= target;
    }
  }

  read(path: string): Buffer | undefined {
    for (const file of this.#files.toReversed()) {
      const target = targetFor(file, path);
      if (target === undefined || !Object.hasOwn(file.Contents, posix.relative(target, path))) continue;
      this.#uses.getOrInsertComputed(file, () => new Set()).add(target);
      return Buffer.from(file.Contents[posix.relative(target, path)]!, 'base64');
    }
    return undefined;
  }

  /** `isComplete`: the directory itself was given, so the files that it had before no longer count. */
  list(directory: string): { paths: string[]; isComplete: boolean } {
    let isComplete = false;
    const paths = this.#files.flatMap((file) => {
      const target = targetFor(file, directory);
      const root = target ?? file.Target;
      const all = root ? Object.keys(file.Contents).map((relative) => posix.join(root, relative)) : [];
      const inside = all.filter((path) => isAtOrBelow(path, directory) && path !== directory);
      isComplete ||= target !== undefined && inside.length > 0;
      return inside;
    });
    return { paths, isComplete };
  }

  /** Throws `invalid-argument` for a file that had no effect, or stood for several. `paths`: those that Traefik reads. */
  checkAllUsed(paths: readonly string[]): void {
    for (const file of this.#files) {
      const uses = [...(this.#uses.get(file) ?? [])];
      if (uses.length === 1) continue;
      const why =
        uses.length > 1
          ? `it could be ${uses.join(' or ')}`
          : `Traefik's configuration does not refer to ${file.Target || 'that name'}${paths.length > 0 ? `, but to ${paths.slice(0, 10).join(', ')}` : ''}`;
      throw new ShoalError(
        'invalid-argument',
        `--${traefikFileFlagName} ${file.Name}: ${why}. Add its path in Traefik's container after a colon`,
      );
    }
  }
}

/** Where the file or directory lies if `path` is in it. */
function targetFor({ Name, Target }: GivenFile, path: string): string | undefined {
  if (Target) return isAtOrBelow(path, Target) ? Target : undefined;
  const at = `${path}/`.lastIndexOf(`/${Name}/`);
  return at < 0 ? undefined : path.slice(0, at + 1 + Name.length);
}
