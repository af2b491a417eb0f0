import fs from 'node:fs';
import { dirname, join, posix } from 'node:path';
import type { Header } from 'tar-stream';
import type { PathType } from './path-stat.js';

/** Without setuid and setgid: the files belong to the local user. */
const keptModeBits = 0o1777;

const componentsOf = (name: string) => name.split('/').filter((part) => part !== '' && part !== '.');
const statIfExists = (path: string) => fs.lstatSync(path, { throwIfNoEntry: false });

/** Throws for a task's file name that Windows forbids or reads differently: `..\x` would leave the target, and `a:b` is a hidden stream of `a`. */
export function checkLocalName(name: string): void {
  if (process.platform === 'win32' && /[\\:*?"<>|]/.test(name))
    throw new Error(`Windows does not allow the file name ${name}; use - as the destination for a tar archive`);
}

/**
 * An untrusted archive, unpacked in a private directory and moved to its target only when complete.
 *
 * Nothing is written through a link: each entry is created exclusively, in a directory that an earlier entry has created. That also holds where the
 * file system takes two names for the same. The archive has no say in the name of its top entry.
 */
export class StagedCopy {
  readonly #staging: string;
  readonly #top: string;
  /** By path below the top entry, parents first. They get their modes last, since those may forbid writing. */
  readonly #directories = new Map<string, Pick<Header, 'mode' | 'mtime'>>();
  #topName: string[] | undefined;
  #openFile: number | undefined;
  #isDiscarded = false;

  /** `type`: what the top entry must be. */
  constructor(
    private readonly target: string,
    private readonly type: PathType,
    private readonly warn: (text: string) => void,
  ) {
    // On the target's file system, so that moving is renaming.
    const place = statIfExists(target)?.isDirectory() ? target : dirname(target);
    this.#staging = fs.mkdtempSync(join(place, '.shoal-cp-'));
    this.#top = join(this.#staging, 'copy');
  }

  /** Throws if the entry has no place in the target. */
  async add(header: Header, content: NodeJS.ReadableStream): Promise<void> {
    if (this.#isDiscarded) return;
    const { type, mode, mtime } = header;
    if (this.#topName === undefined && type !== this.type) throw new Error(`it is a ${type}, not a ${this.type}`);
    this.#topName ??= componentsOf(header.name);
    const name = this.#nameBelowTop(header.name);
    const path = join(this.#top, name);
    if (statIfExists(path)) throw new Error(`two files would have the name ${header.name} on this machine`);
    if (name.includes('\ufffd')) this.warn(`${header.name} is renamed: its name is not valid UTF-8`);
    if (type === 'file') return this.#writeFile(path, header, content);
    content.resume();
    if (type === 'directory') {
      fs.mkdirSync(path, 0o700);
      this.#directories.set(name, { mode, mtime });
    } else if (type === 'symlink') this.#addSymbolicLink(path, header);
    else if (type === 'link') this.#addHardLink(path, header);
    else this.warn(`${header.name} is skipped: it is a ${type ?? 'special file'}`);
  }

  /** Moves the files to the target. Changes nothing if a directory would replace a file, or a file a directory. */
  commit(): void {
    if (this.#topName === undefined) throw new Error('the archive is empty');
    for (const name of [...this.#planMoves('.')]) fs.renameSync(join(this.#top, name), join(this.target, name));
    for (const [name, header] of [...this.#directories].reverse()) setAttributes(join(this.target, name), header);
  }

  /** Removes what was not committed. */
  discard(): void {
    this.#isDiscarded = true;
    this.#closeFile();
    fs.rmSync(this.#staging, { recursive: true, force: true });
  }

  #nameBelowTop(entryName: string): string {
    const parts = componentsOf(entryName);
    const name = parts.slice(this.#topName!.length).join('/') || '.';
    checkLocalName(name);
    const isBelow = !parts.includes('..') && this.#topName!.every((part, at) => parts[at] === part);
    if (isBelow && (name === '.' || this.#directories.has(dirname(name)))) return name;
    throw new Error(`the archive names ${entryName}, which is outside of the copied path`);
  }

  async #writeFile(path: string, header: Header, content: NodeJS.ReadableStream): Promise<void> {
    this.#openFile = fs.openSync(path, 'wx', 0o600);
    for await (const chunk of content) {
      if (this.#isDiscarded) return;
      fs.writeFileSync(this.#openFile, chunk);
    }
    this.#closeFile();
    setAttributes(path, header);
  }

  #closeFile(): void {
    const file = this.#openFile;
    this.#openFile = undefined;
    if (file !== undefined) fs.closeSync(file);
  }

  #addSymbolicLink(path: string, { name, linkname }: Header): void {
    try {
      fs.symlinkSync(linkname ?? '', path, 'file'); // without a type, Windows would open the target, which may name a server
    } catch (error) {
      if (process.platform !== 'win32' || path === this.#top || (error as NodeJS.ErrnoException).code !== 'EPERM')
        throw error;
      this.warn(`${name} is skipped: Windows allows symbolic links only in Developer Mode`);
    }
  }

  #addHardLink(path: string, { name, linkname }: Header): void {
    const original = join(this.#top, this.#nameBelowTop(linkname ?? ''));
    // Some systems would follow a symbolic link.
    if (statIfExists(original)?.isFile()) fs.linkSync(original, path);
    else this.warn(`${name} is skipped: it is a hard link to ${linkname}, which is not a regular file`);
  }

  /** Descends only into real directories of the target, which keep their modes. */
  *#planMoves(name: string): Generator<string> {
    const [staged, final] = [join(this.#top, name), join(this.target, name)];
    const existing = statIfExists(final);
    const isDirectory = fs.lstatSync(staged).isDirectory();
    if (existing && existing.isDirectory() !== isDirectory) {
      const conflict = isDirectory ? 'is not a directory, but its source is' : 'is a directory, but its source is not';
      throw new Error(`${final} ${conflict}`);
    }
    if (!existing || !isDirectory) return yield name;
    if (final === this.#staging) throw new Error(`the source contains ${final}, which this copy is written to`);
    this.#directories.delete(name);
    for (const child of fs.readdirSync(staged)) yield* this.#planMoves(posix.join(name, child));
  }
}

function setAttributes(path: string, { mode = 0o600, mtime = new Date() }: Pick<Header, 'mode' | 'mtime'>): void {
  fs.utimesSync(path, mtime, mtime);
  fs.chmodSync(path, mode & keptModeBits);
}
