import fs from 'node:fs';
import { basename, dirname, join, posix, resolve, sep } from 'node:path';
import type { GitFiles, IndexEntry } from './git-files.js';

export interface LinuxFile {
  /** The permission bits. */
  mode: number;
  /** The target of a symbolic link. */
  link?: string;
  /** Whether the content must pass `withLF`. */
  needsLF?: boolean;
  isTracked?: boolean;
}

/**
 * Local files as a checkout on Linux has them. Windows has no execute bits, and git there writes CRLF, and plain files in place of symbolic links.
 * Git's index knows the originals. Of other files on Windows, scripts and programs are recognised by their first bytes.
 */
export class LinuxView {
  /** By directory below the root: the entries of its innermost repository. */
  readonly #indexes = new Map<string, Map<string, IndexEntry>>();

  /** `root`: a directory or a single file. */
  constructor(
    private readonly git: GitFiles,
    private readonly root: string,
    private readonly isWindows = process.platform === 'win32',
  ) {}

  /** `inner`: below the root, with forward slashes; '' for the root itself. `stats` are of `lstat`. `path`: for a name that is not UTF-8. */
  describe(inner: string, stats: fs.Stats | fs.BigIntStats, path: fs.PathLike = join(this.root, inner)): LinuxFile {
    if (stats.isSymbolicLink()) return { mode: 0o777, link: fs.readlinkSync(path).replaceAll(sep, '/') };
    const mode = this.isWindows ? (stats.isDirectory() ? 0o755 : 0o644) : Number(stats.mode) & 0o7777;
    if (!stats.isFile()) return { mode };
    const entry = inner === '' ? this.#entryOfRoot() : this.#indexAt(posix.dirname(inner)).get(inner.normalize());
    if (entry?.type === 'link') return { mode: 0o777, link: fs.readFileSync(path, 'utf8') };
    const start = this.isWindows && entry?.type === undefined ? firstBytesOf(path) : '';
    const isExecutable = entry?.type === 'executable' || start.startsWith('#!') || start.startsWith('\x7fELF');
    return {
      mode: isExecutable ? mode | ((mode & 0o444) >> 2) : mode,
      isTracked: entry?.type !== undefined,
      needsLF: entry?.needsLF || /^#!.*\r\n/.test(start),
    };
  }

  #entryOfRoot(): IndexEntry | undefined {
    const path = fs.realpathSync.native(this.root); // git needs the name in its real case
    return [...this.git.readIndex(dirname(path), basename(path), this.isWindows).values()][0];
  }

  #indexAt(directory: string): Map<string, IndexEntry> {
    return this.#indexes.getOrInsertComputed(directory, () => {
      const path = join(this.root, directory);
      if (directory !== '.' && !fs.existsSync(join(path, '.git'))) return this.#indexAt(posix.dirname(directory));
      const entries = this.git.readIndex(path, '.', this.isWindows);
      return new Map(Array.from(entries, ([name, entry]) => [posix.join(directory, name).normalize(), entry]));
    });
  }
}

export const withLF = (content: Buffer): Buffer =>
  Buffer.from(content.toString('latin1').replaceAll('\r\n', '\n'), 'latin1');

/** Linux's limit. */
const links_max = 40;

/** Where a path leads if git has written it as a plain file in place of a symbolic link; otherwise the path itself. */
export function followGitLinks(git: GitFiles, start: string): string {
  let path = start;
  for (let count = 0; count < links_max; count++) {
    const link = describeAsOnLinux(git, path)?.link;
    if (link === undefined) return path;
    path = resolve(dirname(path), link);
  }
  throw new Error(`too many levels of symbolic links: ${start}`);
}

/** Undefined unless the path leads to a regular file. */
export function describeAsOnLinux(git: GitFiles, path: string): LinuxFile | undefined {
  const stats = fs.existsSync(path) ? fs.statSync(path) : undefined;
  // A shell's here-document may be a file without a name.
  return stats?.isFile() && stats.nlink > 0 ? new LinuxView(git, path).describe('', stats) : undefined;
}

function firstBytesOf(path: fs.PathLike): string {
  const [file, bytes] = [fs.openSync(path, 'r'), Buffer.alloc(256)];
  try {
    return bytes.toString('latin1', 0, fs.readSync(file, bytes));
  } finally {
    fs.closeSync(file);
  }
}
