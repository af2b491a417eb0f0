import { type Dirent, lstatSync, readdirSync, readFileSync, type Stats } from 'node:fs';
import { join, posix } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { CliError } from '../../../../cli/base/errors.js';
import type { GitFiles } from '../../../../cli/base/files/git-files.js';
import { LinuxView, withLF } from '../../../../cli/base/files/linux-view.js';
import { messageOf } from '../../../../model/errors.js';
import { fileErrorMessage } from '../../../../model/text-files.js';
import { Dockerignore, type IgnoreVerdict } from './dockerignore.js';

/** The file system is read synchronously, which is several times faster. Other builds must get a turn to answer their engines. */
const entriesPerTurn = 2_000;
const slash = Buffer.from('/');

export interface ContextFile {
  /** The path below the context, in bytes: it need not be UTF-8. */
  name: Buffer;
  type: 'file' | 'directory' | 'symlink' | 'pipe';
  mode: number;
  size: number;
  mtime_ms: number;
  ctime_ms: number;
  /** The target of a symbolic link, or an earlier name of a file with hard links. */
  link?: Buffer;
  /** Where its content is on the disk, or the content itself. */
  source: { path: Buffer } | { content: Buffer };
}

/** The rest of each path that the build reads, by component. An empty one stands for everything. */
type WantedPaths = readonly (readonly string[])[];

interface Directory {
  /** Both are empty, or end with a slash. */
  prefix: string;
  rawPrefix: Buffer;
  wanted: WantedPaths;
  verdict?: IgnoreVerdict;
}

export const buildFileError = (path: string, cause: unknown): CliError =>
  new CliError(fileErrorMessage(path, cause), { cause });

/** The files of a directory that a build can read. */
export class BuildContext {
  /** By the paths that were asked for. */
  readonly #lists = new Map<string, Promise<ContextFile[]>>();
  readonly #rules: Dockerignore;
  readonly #view: LinuxView;
  readonly #root: Buffer;
  readonly #only: string[] = [];

  /** `dockerfile`: its path, since it may have rules of its own. Throws `CliError` if the rules cannot be read. */
  constructor(
    readonly directory: string,
    git: GitFiles,
    dockerfile?: string,
  ) {
    const ownRules = dockerfile === undefined ? undefined : readRules(`${dockerfile}.dockerignore`);
    this.#rules = ownRules ?? readRules(join(directory, '.dockerignore')) ?? new Dockerignore('');
    this.#view = new LinuxView(git, directory);
    this.#root = Buffer.from(`${directory}/`);
  }

  /** From the first call on, the context has only the matches of all patterns that it was given. */
  limitTo(paths: readonly string[]): void {
    this.#only.push(...paths);
  }

  /** What .dockerignore leaves, each after its parent, in the order of their bytes. `paths`: patterns of COPY, of which it has at least the matches. */
  list(paths: readonly string[] = []): Promise<ContextFile[]> {
    return this.#lists.getOrInsertComputed(JSON.stringify(paths), async () => {
      const wanted = (this.#only.length > 0 ? this.#only : paths).map(componentsOf);
      const some = wanted.length > 0 ? await this.#walk(wanted) : undefined;
      return some ?? (await this.#walk([[]]))!;
    });
  }

  /** Undefined if a wanted path passes a symbolic link, which may lead anywhere. */
  async #walk(wanted: WantedPaths): Promise<ContextFile[] | undefined> {
    const files: ContextFile[] = [];
    const firstNames = new Map<string, Buffer>();
    let [count, passesLink] = [0, false];
    const visit = async (parent: Directory): Promise<void> => {
      const isWhole = parent.wanted.some(({ length }) => length === 0);
      for (const entry of this.#read(parent, isWhole)) {
        if (++count % entriesPerTurn === 0) await setImmediate();
        const own = entry.name.toString();
        const rest = isWhole
          ? parent.wanted
          : parent.wanted.flatMap(([first, ...more]) => (mayMatch(first!, own) ? [more] : []));
        if (rest.length === 0) continue;
        passesLink ||= !isWhole && entry.isSymbolicLink();
        const [name, rawName] = [parent.prefix + own, Buffer.concat([parent.rawPrefix, entry.name])];
        const verdict = this.#rules.judge(name, parent.verdict);
        const isSearched = entry.isDirectory() && (!verdict.isIgnored || this.#rules.searches(name));
        const file = verdict.isIgnored && !isSearched ? undefined : this.#describe(name, rawName, firstNames);
        if (file === undefined) continue;
        const listed = files.push(file);
        if (isSearched)
          await visit({ prefix: `${name}/`, rawPrefix: Buffer.concat([rawName, slash]), wanted: rest, verdict });
        if (verdict.isIgnored && files.length === listed) files.pop(); // an ignored directory stays for its exceptions
      }
    };
    await visit({ prefix: '', rawPrefix: Buffer.alloc(0), wanted });
    return passesLink ? undefined : files;
  }

  /** A directory that is only searched may be unreadable, such as that of a local database. */
  #read({ prefix, rawPrefix, verdict }: Directory, isWhole: boolean): Dirent<Buffer>[] {
    try {
      const entries = readdirSync(Buffer.concat([this.#root, rawPrefix]), { withFileTypes: true, encoding: 'buffer' });
      return entries.sort((a, b) => Buffer.compare(a.name, b.name));
    } catch (thrown) {
      const isOnlySearched = verdict !== undefined && (verdict.isIgnored || !isWhole);
      if (isOnlySearched && (thrown as NodeJS.ErrnoException).code === 'EACCES') return [];
      throw buildFileError(join(this.directory, prefix), thrown);
    }
  }

  /** Undefined for a device, and for a file that has just been deleted. As for Docker, a socket is an empty file. `firstNames`: by inode. */
  #describe(name: string, rawName: Buffer, firstNames: Map<string, Buffer>): ContextFile | undefined {
    const path = Buffer.concat([this.#root, rawName]);
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined || stats.isBlockDevice() || stats.isCharacterDevice()) return undefined;
    const { mode, link, needsLF } = this.#view.describe(name, stats, path);
    const file: ContextFile = {
      name: rawName,
      type: typeOf(stats),
      mode,
      size: 0,
      mtime_ms: stats.mtimeMs,
      ctime_ms: stats.ctimeMs,
      source: noContent,
    };
    if (link !== undefined) return { ...file, type: 'symlink', link: Buffer.from(link) };
    if (!stats.isFile() || this.#rules.withholds(name)) return file;
    if (needsLF) return { ...file, ...withContent(withLF(readFileSync(path))) };
    // The inodes of Windows do not fit in a number.
    const isLinked = stats.nlink > 1 && process.platform !== 'win32';
    const first = isLinked ? firstNames.getOrInsert(`${stats.dev} ${stats.ino}`, rawName) : rawName;
    return first === rawName ? Object.assign(file, { size: stats.size, source: { path } }) : { ...file, link: first };
  }
}

const noContent = { content: Buffer.alloc(0) };
const withContent = (content: Buffer) => ({ size: content.length, source: { content } });
const typeOf = (stats: Stats) => (stats.isDirectory() ? 'directory' : stats.isFIFO() ? 'pipe' : 'file');

/** Up to a `**`, below which anything may match. */
function componentsOf(path: string): string[] {
  const components = posix.resolve('/', path).split('/').filter(Boolean);
  const deep = components.findIndex((one) => one.includes('**'));
  return deep < 0 ? components : components.slice(0, deep);
}

/** By the text around the wildcards. The builder applies the exact pattern. */
function mayMatch(pattern: string, name: string): boolean {
  const texts = pattern.split(/[*?[\]\\]/);
  return texts.length === 1 ? name === pattern : name.startsWith(texts[0]!) && name.endsWith(texts.at(-1)!);
}

function readRules(path: string): Dockerignore | undefined {
  try {
    return new Dockerignore(readFileSync(path, 'utf8'));
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return undefined;
    throw code ? buildFileError(path, cause) : new CliError(`${path}: ${messageOf(cause)}`, { cause });
  }
}

/** A file that is not on the disk in this form. */
export function fileWith(name: string, content: string): ContextFile {
  const now_ms = Date.now();
  return {
    name: Buffer.from(name),
    type: 'file',
    mode: 0o644,
    mtime_ms: now_ms,
    ctime_ms: now_ms,
    ...withContent(Buffer.from(content)),
  };
}
