import fs from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { CliError } from '../../../cli/base/errors.js';
import type { GitFiles } from '../../../cli/base/files/git-files.js';
import { followGitLinks, LinuxView, withLF } from '../../../cli/base/files/linux-view.js';
import type { PathChoices } from '../../../compose/convert/project-paths.js';
import { messageOf } from '../../../model/errors.js';
import type { ProjectContent } from '../../../model/types.js';
import { isProjectPathWithin } from '../../../model/volume/project-mounts.js';
import {
  blob_bytes_max,
  blobDigest,
  encodeUpload,
  isPlainName,
  type UploadEntry,
  uploadLimits,
  uploadLimitsText,
} from '../../../model/volume/upload-format.js';
import { readChunk, statsAt } from '../../host-paths/file-contents.js';
import { isKeepFile } from '../checkout.js';
import { IgnoreRules, topOf } from './ignore-rules.js';

/** Docker Compose would create a directory for a missing `./app.conf`. */
const fileName =
  /\.(?:conf|cnf|cfg|ini|env|json|ya?ml|toml|xml|properties|txt|log|html|php|py|rb|lua|bash|sh|sql|db|sqlite3?|pem|crt|key)$|\/Caddyfile$/;
const dataFileName = /\.(?:log|db|sqlite3?)$|\/acme\.json$/;
const hiddenDirectory = /\/\.(?!env$)\w+$/;
const emptyFile: UploadEntry = { path: '', chunks: [], size: 0, mode: 0o644 };

/** Stops the deployment, unless the stack needs nothing of the path from this client. */
class Refusal extends Error {}

/** One mounted path. */
interface Scan {
  /** Relative to the project. */
  path: string;
  root: string;
  view: LinuxView;
  isReadOnly: boolean;
  isChosen: boolean;
  /** By the path below the root. */
  found: Map<string, fs.Stats>;
  hasData: boolean;
  /** Of a writable directory, for the parts that git cannot list. */
  rules?: IgnoreRules;
}

/** Tells a project's files from its data, and makes uploads of the files. */
export class ProjectScanner {
  readonly #lists = new Map<string, Buffer>();
  readonly #chunks = new Map<string, { file: string; read(): Buffer }>();
  #total = { bytes: 0, entries: 0 };

  constructor(
    private readonly directory: string,
    private readonly choices: PathChoices,
    private readonly git: GitFiles,
    /** These directories have uploads of their own, also inside a read-only one. */
    private readonly writable: readonly string[] = [],
  ) {}

  /** `mountPoints`: where other mounts lie inside this one. The engine cannot create them in a read-only directory. */
  scan(Path: string, isReadOnly: boolean, mountPoints: readonly UploadEntry[] = []): Partial<ProjectContent> {
    const before = { ...this.#total };
    try {
      return { Path, ...this.#contentOf(Path, isReadOnly, mountPoints) };
    } catch (error) {
      this.#total = before;
      const why = error instanceof Refusal ? error.message : `cannot be read (${messageOf(error)}). ${asData(Path)}`;
      return { Path, Refusal: `${Path} ${why}`, HasData: true };
    }
  }

  blob(digest: string): Buffer {
    const chunk = this.#chunks.get(digest);
    const blob = this.#lists.get(digest) ?? chunk?.read();
    if (blob && blobDigest(blob) === digest) return blob;
    throw new CliError(`${chunk?.file ?? digest} changed during the upload; deploy again`);
  }

  countFiles(digests: readonly string[]): number {
    return new Set(digests.map((digest) => this.#chunks.get(digest)?.file)).size;
  }

  #contentOf(path: string, isReadOnly: boolean, mountPoints: readonly UploadEntry[]): Partial<ProjectContent> {
    const local = followGitLinks(this.git, join(this.directory, path));
    const [stats, choice] = [statsAt(local, fs.statSync), this.#choiceFor(path)];
    const isFile = stats ? !stats.isDirectory() : fileName.test(path) && !hiddenDirectory.test(path);
    const uploadOf = (entries: UploadEntry[]) =>
      `${isFile ? 'file' : 'directory'}:${encodeUpload(entries, this.#lists)}`;
    if (stats === undefined || choice === 'data') {
      const Upload = uploadOf(
        isFile ? [{ ...emptyFile, mode: modeOf(local, process.platform === 'win32' ? undefined : stats?.mode) }] : [],
      );
      const isNeeded =
        choice !== 'data' &&
        ((isReadOnly && !this.writable.some((one) => isProjectPathWithin(one, path))) || isFile || choice === 'files');
      // Nothing to paste for a script or a configuration, which would then be empty.
      const advice = dataFileName.test(path) ? asData(path) : 'Only if it may start empty, list it in x-shoal.data';
      const Refusal = isNeeded ? `${path} does not exist. Create it, or correct the path. ${advice}` : '';
      return { Upload, IsAbsent: true, HasNoFiles: true, Refusal };
    }
    const root = fs.realpathSync(local);
    const view = new LinuxView(this.git, root);
    const scan: Scan = { path, root, view, isReadOnly, isChosen: choice === 'files', found: new Map(), hasData: false };
    if (isFile) this.#addSingleFile(scan, stats);
    else if (isReadOnly) this.#addDirectory(scan, '', undefined);
    else this.#addWritableDirectory(scan);
    const entries = Array.from(scan.found, ([inner, one]) => this.#entryOf(scan, inner, one));
    if (isReadOnly && !isFile) entries.push(...mountPoints.filter((point) => !scan.found.has(point.path)));
    const HasNoFiles = isFile ? stats.size === 0 : entries.length === 0;
    return { Upload: uploadOf(entries), HasNoFiles, IsChosen: scan.isChosen, HasData: scan.hasData };
  }

  /** The innermost declaration counts. */
  #choiceFor(path: string): keyof PathChoices | undefined {
    const depth = (paths: string[]) =>
      Math.max(0, ...paths.map((one) => (isProjectPathWithin(path, one) ? one.length : 0)));
    const [files, data] = [depth(this.choices.files), depth(this.choices.data)];
    return files === data ? undefined : files > data ? 'files' : 'data';
  }

  #addSingleFile(scan: Scan, stats: fs.Stats): void {
    if (!stats.isFile()) throw new Refusal('is a socket, pipe or device. Mount it by its absolute path on the node.');
    if (!scan.isReadOnly && !scan.isChosen && stats.size > 0) {
      const [directory, name] = [dirname(scan.root), basename(scan.root)];
      const isIgnored = this.#isProjectIgnored() ? undefined : this.git.ignores(directory, name);
      if (isIgnored ?? this.#rulesFor(directory).ignores(scan.root, false)) throw unclear(scan, 'git ignores it');
      if (isBinaryData(scan, '', stats) && !this.git.list(directory)?.get(name))
        throw unclear(scan, 'is a binary file that git does not track');
    }
    this.#add(scan, '', stats);
  }

  /** Then it merely lies inside a repository, such as one of a home directory. */
  #isProjectIgnored(): boolean {
    return this.git.ignores(this.directory, '') === true && this.git.list(this.directory)?.size === 0;
  }

  #rulesFor(directory: string): IgnoreRules {
    const project = fs.realpathSync(this.directory);
    const top = topOf(directory, project, !this.#isProjectIgnored());
    return new IgnoreRules(top, this.git.globalIgnoreFile(directory));
  }

  #addWritableDirectory(scan: Scan): void {
    scan.rules = this.#rulesFor(scan.root);
    const listed = this.#isProjectIgnored() ? undefined : this.#listed(scan, '');
    // Without entering it: a local database's directory may belong to another user.
    if (
      listed === undefined &&
      this.git.ignores(dirname(scan.root), basename(scan.root)) &&
      !this.#isProjectIgnored()
    ) {
      scan.hasData = true;
      return;
    }
    this.#addDirectory(scan, '', listed);
    const files = [...scan.found].filter(([, stats]) => !stats.isDirectory());
    // Git may track files despite its rules.
    if (scan.isChosen || (files.length === 0 && (listed || !scan.hasData))) return;
    if (listed === undefined)
      throw unclear(
        scan,
        'is not empty. Without git and a repository that it can read, its files cannot be told from local data',
      );
    const untracked = files.filter(([inner]) => !listed.get(inner.normalize()));
    const suspect = untracked.find(
      ([inner, stats]) => untracked.length === files.length || isBinaryData(scan, inner, stats),
    );
    if (suspect) throw unclear(scan, `git neither tracks nor ignores ${scan.path}/${suspect[0]}`);
  }

  /** What git lists in `inner`, with the directories that lead there. In Unicode's composed form: on macOS, git and the disk may differ in that. */
  #listed({ root }: Scan, inner: string, listed = new Map<string, boolean>()): Map<string, boolean> | undefined {
    const files = this.git.list(join(root, inner));
    for (const [name, isTracked] of files ?? []) {
      const path = posix.join(inner, name).normalize();
      listed.set(path, isTracked);
      for (let parent = posix.dirname(path); !listed.has(parent); parent = posix.dirname(parent))
        listed.set(parent, true);
    }
    return files && listed;
  }

  #addDirectory(scan: Scan, directory: string, outer: Map<string, boolean> | undefined): void {
    const entries = fs.readdirSync(join(scan.root, directory), { withFileTypes: true });
    const isRepository = directory !== '' && entries.some(({ name }) => name === '.git');
    const listed = outer && isRepository ? this.#listed(scan, directory, outer) : outer;
    for (const entry of entries) {
      const { name } = entry;
      const inner = directory === '' ? name : `${directory}/${name}`;
      if (name === '.git' || !isPlainName(name) || (!scan.isReadOnly && isKeepFile(name))) continue;
      if (name === '.DS_Store' && process.platform === 'darwin') continue; // a look with Finder must restart nothing
      if (this.#choiceFor(`${scan.path}/${inner}`) === 'data') continue;
      if (listed ? !listed.has(inner.normalize()) : scan.rules?.ignores(join(scan.root, inner), entry.isDirectory())) {
        scan.hasData = true;
        continue;
      }
      const stats = fs.lstatSync(join(scan.root, inner));
      if (stats.isFile() || stats.isDirectory() || stats.isSymbolicLink()) this.#add(scan, inner, stats);
      const isSeparate = scan.isReadOnly && this.writable.includes(`${scan.path}/${inner}`);
      if (stats.isDirectory() && !isSeparate) this.#addDirectory(scan, inner, listed);
    }
  }

  #add({ path, found }: Scan, inner: string, stats: fs.Stats): void {
    found.set(inner, stats);
    if (stats.isFile()) this.#total.bytes += stats.size;
    if (++this.#total.entries <= uploadLimits.entries && this.#total.bytes <= uploadLimits.bytes) return;
    throw new Refusal(
      `takes the project above the upload limit of ${uploadLimitsText}. Build it into an image, or put it on the nodes and mount its absolute path. ${asData(path)}`,
    );
  }

  #entryOf({ root, view }: Scan, path: string, stats: fs.Stats): UploadEntry {
    const file = join(root, path);
    if (stats.isDirectory()) return { path };
    const { mode, link, needsLF } = view.describe(path, stats);
    if (link !== undefined) return { path, link };
    const converted = needsLF ? withLF(fs.readFileSync(file)) : undefined;
    const size = converted?.length ?? stats.size;
    const chunks = Array.from({ length: Math.ceil(size / blob_bytes_max) }, (_, index) => {
      const read = () =>
        converted?.subarray(index * blob_bytes_max, (index + 1) * blob_bytes_max) ?? readChunk(file, index);
      const digest = blobDigest(read());
      this.#chunks.set(digest, { file, read });
      return digest;
    });
    return { path, chunks, size, mode: modeOf(file, mode) };
  }
}

/** Independent of the client's umask, which would restart services. Only a mode that its owner must have chosen travels, as for a private key. */
function modeOf(file: string, mode = 0o644): number {
  if (basename(file) === 'acme.json') return 0o600; // Traefik rejects any other mode, and git does not store this one
  const usual = mode & 0o100 ? 0o755 : 0o644;
  if ((mode & 0o044) === 0 && (process.umask() & 0o044) !== 0o044) return usual & 0o700;
  return (mode & 0o777) === 0o666 && process.umask() !== 0 ? 0o666 : usual;
}

const isBinaryData = ({ root, view }: Scan, inner: string, stats: fs.Stats) =>
  stats.isFile() && readChunk(join(root, inner), 0).includes(0) && (view.describe(inner, stats).mode & 0o100) === 0;

const asData = (path: string) =>
  `To leave it to the application, add to the Compose file: x-shoal: {data: [${JSON.stringify(path)}]}`;

const unclear = ({ path }: Scan, why: string) =>
  new Refusal(
    `is writable, and ${why}.\n  To upload it, mount it with :ro, or add to the Compose file: x-shoal: {files: [${JSON.stringify(path)}]}\n  ${asData(path)}\n  It then starts empty, unless a node already has it. To bring your local data along, first copy it into /srv/shoal/STACK/project on one node.`,
  );
