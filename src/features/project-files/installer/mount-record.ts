import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { posix } from 'node:path';
import { blobDigest, recordBeside, reservedPrefix, type UploadEntry } from '../../../model/volume/upload-format.js';
import { statsAt } from '../../host-paths/file-contents.js';
import { fileMark, readMark, unchangedContentAt, writeMark } from '../../host-paths/install-marks.js';
import { type InstallRecord, readInstallRecord } from '../../host-paths/install-record.js';
import type { ConfinedTree } from './confined-tree.js';
import { ownerOfParent, setPermissions, writeNewFile } from './file-merge.js';
import { namesAt } from './incoming-blobs.js';

/** Without conflicts, the upload says all about what is installed. */
const markOf = ({ digest, conflicts, bases }: InstallRecord) =>
  conflicts.length === 0 ? digest : blobDigest(JSON.stringify([digest, conflicts, bases]));

/**
 * Keeps the install record of a mount outside all mounts. It counts while the source has its mark: a move or a restore brings other files and their marks,
 * but no record. Only on a file system without marks does the record lie with the files.
 */
export class MountRecord {
  readonly #outside: string;
  /** Beside a read-only copy, that is outside its mount too. */
  readonly #withFiles: string;
  /** Whether a task may see the record. */
  readonly isInMount: boolean;

  constructor(
    private readonly tree: ConfinedTree,
    private readonly source: string,
    private readonly isFile: boolean,
    private readonly isRelease: boolean,
  ) {
    this.#outside = `records/${blobDigest(source)}`;
    this.#withFiles = isFile || isRelease ? recordBeside(source) : this.#pathInside();
    this.isInMount = !isRelease && tree.tryAt(this.#withFiles, statsAt) !== undefined;
  }

  read(): InstallRecord | undefined {
    const record = this.tree.tryAt(
      this.isRelease || this.isInMount ? this.#withFiles : this.#outside,
      readInstallRecord,
    );
    if (!record || ![...record.entries, ...record.bases].every(({ path }) => (path === '') === this.isFile))
      return undefined;
    return this.isRelease || this.isInMount || markOf(record) === this.#mark() ? record : undefined;
  }

  /** What the marks say is installed, for a source without a record. `entries`: those of the upload `digest`, which is to be installed. */
  recover(digest: string, entries: UploadEntry[]): UploadEntry[] {
    const mark = this.#mark();
    if (mark === digest) return entries;
    // The owner's own data may be large, and has no marks.
    if (mark === undefined && !this.isFile && !this.tree.tryAt(this.#outside, statsAt)) return [];
    const wanted = new Map(entries.map((entry) => [entry.path, entry]));
    const visit = (path: string, isDirectory: boolean): UploadEntry[] => {
      const [full, entry] = [posix.join(this.source, path), wanted.get(path)];
      const markNamed = (name: 'upload' | 'file') => this.tree.tryAt(full, (at) => readMark(at, name));
      if (path !== '' && !entry && markNamed('upload')) return []; // it belongs to a nested mount
      if (isDirectory) {
        const children = this.tree.tryAt(`${full}/.`, (at) => fs.readdirSync(at, { withFileTypes: true })) ?? [];
        const inner = children.flatMap((one) => visit(posix.join(path, one.name), one.isDirectory()));
        return path !== '' && inner.length > 0 ? [{ path }, ...inner] : inner;
      }
      const found = markNamed('file');
      if (entry && found === fileMark(full, entry)) return [entry];
      const content = found && this.tree.tryAt(full, unchangedContentAt);
      return content && found === fileMark(full, content) ? [{ ...content, path }] : [];
    };
    return visit('', !this.isFile);
  }

  /** `before`: the result of `read`. */
  save(record: InstallRecord, before: InstallRecord | undefined): void {
    const isMarked = !this.isRelease && this.tree.at(this.source, (at) => writeMark(at, 'upload', markOf(record)));
    if (isMarked) this.#markFiles(record, this.isInMount ? undefined : before);
    this.#write(isMarked ? this.#outside : this.#withFiles, record);
    if (isMarked && this.isInMount) this.tree.tryAt(this.#withFiles, fs.unlinkSync);
  }

  #markFiles(record: InstallRecord, marked: InstallRecord | undefined): void {
    const marksIn = ({ entries, conflicts }: InstallRecord) => {
      const foreign = new Set(conflicts);
      return entries
        .filter(({ path, chunks }) => chunks && !foreign.has(path))
        .map((entry) => [posix.join(this.source, entry.path), entry] as const)
        .map(([path, entry]) => ({ path, mark: fileMark(path, entry) }));
    };
    const present = new Set(marked ? marksIn(marked).map(({ mark }) => mark) : []);
    for (const { path, mark } of marksIn(record))
      if (!present.has(mark)) this.tree.tryAt(path, (at) => statsAt(at)?.isFile() && writeMark(at, 'file', mark));
  }

  #mark(): string | undefined {
    return this.tree.tryAt(this.source, (at) => readMark(at, 'upload'));
  }

  /** The name is random, because a web server that runs as root serves any file that a visitor can name. */
  #pathInside(): string {
    const isRecord = (name: string) => name.startsWith(`${reservedPrefix}-`) && !name.endsWith('.draft');
    const name = this.tree.tryAt(`${this.source}/.`, namesAt)?.find(isRecord);
    return `${this.source}/${name ?? `${reservedPrefix}-${randomUUID()}`}`;
  }

  #write(path: string, record: InstallRecord): void {
    const write = (at: string) => {
      writeNewFile(`${at}.draft`, (file) => fs.writeFileSync(file, JSON.stringify(record), { flush: true }));
      // Inside a mount, the task's user cannot read it, but owns it, so that its `chown -R` succeeds.
      const isHidden = path.startsWith(`${this.source}/`) && process.getuid?.() === 0;
      setPermissions(`${at}.draft`, isHidden ? 0o200 : 0o644, ownerOfParent(at));
      fs.renameSync(`${at}.draft`, at);
    };
    this.tree.at(path, write, fs.mkdirSync);
  }
}
