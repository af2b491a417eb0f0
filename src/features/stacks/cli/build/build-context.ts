import { createReadStream, type Dirent } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { join, relative, resolve, sep } from 'node:path';
import { Readable } from 'node:stream';
import { CliError } from '../../../../cli/base/errors.js';
import { GitFiles } from '../../../../cli/base/files/git-files.js';
import { describeAsOnLinux, LinuxView, withLF } from '../../../../cli/base/files/linux-view.js';
import { tarSize } from '../../../../model/encoding/tar-size.js';
import type { AddTarEntry } from '../../../../model/encoding/write-tar.js';
import { messageOf } from '../../../../model/errors.js';
import { fileErrorMessage } from '../../../../model/text-files.js';
import { type Builder, Dockerignore, type IgnoreVerdict } from './dockerignore.js';

const ignoreFileName = '.dockerignore';
/** What an archive has as its Dockerfile, when that is not one of the context's files. */
const addedDockerfile = '.dockerfile.shoal';

export interface BuildContext {
  directory: string;
  /** The paths that .dockerignore leaves in the directory, each after its parent, in the order of their bytes. */
  names: string[];
  /** `name`: relative to the directory, if it is a regular file among `names`. */
  dockerfile: { content: string; name: string | undefined };
  /** Describes some of `names`. Sockets, pipes and devices are left out. */
  files(names: readonly string[]): AsyncIterable<ContextFile>;
}

export interface ContextFile {
  name: string;
  type: 'file' | 'directory' | 'symlink';
  mode: number;
  mtime_ms: number;
  size: number;
  linkname?: string;
  open(): Readable;
}

/** `dockerfile` is a path relative to the directory; `inline` is the content of one instead. Throws `CliError` if a file cannot be read. */
export async function readBuildContext(
  directory: string,
  { dockerfile, inline, builder }: { dockerfile: string; inline?: string | undefined; builder: Builder },
  git = new GitFiles(process.env),
): Promise<BuildContext> {
  const path = resolve(directory, dockerfile);
  const content = inline ?? (await readText(path, git));
  const ownRules = inline === undefined ? await readRules(`${path}${ignoreFileName}`) : undefined;
  const rules = ownRules ?? (await readRules(join(directory, ignoreFileName))) ?? new Dockerignore('');
  const names = await listNames(directory, rules, builder);
  const name = relative(directory, path).replaceAll(sep, '/');
  const isListed = inline === undefined && names.includes(name) && (await lstat(path)).isFile();
  const view = new LinuxView(git, directory);
  const isWithheld = (one: string) => builder === 'buildkit' && rules.withholds(one);
  return {
    directory,
    names,
    dockerfile: { content, name: isListed ? name : undefined },
    files: (wanted) => describeFiles(directory, view, wanted, isWithheld),
  };
}

const readError = (path: string, cause: unknown) => new CliError(fileErrorMessage(path, cause), { cause });

async function readText(path: string, git: GitFiles): Promise<string> {
  const content = await readFile(path).catch((thrown: unknown) => {
    throw readError(path, thrown);
  });
  return String(describeAsOnLinux(git, path)?.needsLF ? withLF(content) : content);
}

async function readRules(path: string): Promise<Dockerignore | undefined> {
  const text = await readFile(path, 'utf8').catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code !== 'ENOENT') throw readError(path, thrown);
    return undefined;
  });
  try {
    return text === undefined ? undefined : new Dockerignore(text);
  } catch (cause) {
    throw new CliError(`${path}: ${messageOf(cause)}`, { cause });
  }
}

async function listNames(directory: string, rules: Dockerignore, builder: Builder): Promise<string[]> {
  const names: string[] = [];
  const visit = async (prefix: string, parent?: IgnoreVerdict): Promise<void> => {
    const path = resolve(directory, prefix);
    const entries = await readdir(path, { withFileTypes: true }).catch((thrown: NodeJS.ErrnoException): Dirent[] => {
      if (parent?.isIgnored && thrown.code === 'EACCES') return [];
      throw readError(path, thrown);
    });
    for (const entry of entries.sort((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)))) {
      const name = prefix + entry.name;
      const verdict = rules.judge(name, parent);
      const count = names.push(name);
      if (entry.isDirectory() && (!verdict.isIgnored || rules.searches(name, builder)))
        await visit(`${name}/`, verdict);
      if (verdict.isIgnored && names.length === count) names.pop(); // an ignored directory stays for its exceptions
    }
  };
  await visit('');
  return names;
}

async function* describeFiles(
  directory: string,
  view: LinuxView,
  names: readonly string[],
  isWithheld: (name: string) => boolean,
) {
  for (const name of names) {
    const path = join(directory, name);
    const stats = await lstat(path);
    const { mode, link, needsLF } = view.describe(name, stats);
    const empty: ContextFile = { ...fileWith(name, ''), mode, mtime_ms: stats.mtimeMs };
    const end = stats.size - 1; // a log that grows meanwhile
    if (stats.isDirectory()) yield { ...empty, type: 'directory' as const };
    else if (link !== undefined) yield { ...empty, type: 'symlink' as const, linkname: link };
    else if (stats.isFile() && (stats.size === 0 || isWithheld(name))) yield empty;
    else if (needsLF) yield { ...fileWith(name, withLF(await readFile(path))), mode, mtime_ms: stats.mtimeMs };
    else if (stats.isFile()) yield { ...empty, size: stats.size, open: () => createReadStream(path, { end }) };
  }
}

/** A file that is not on the disk in this form. */
export function fileWith(name: string, content: string | Buffer): ContextFile {
  const bytes = Buffer.from(content);
  return {
    name,
    type: 'file',
    mode: 0o644,
    mtime_ms: Date.now(),
    size: bytes.length,
    open: () => Readable.from(bytes),
  };
}

/** For the classic builder. `dockerfile`: its name in the archive. A file that cannot be read ends the archive with a `CliError`. */
export async function packBuildContext(context: BuildContext): Promise<{ archive: Readable; dockerfile: string }> {
  const { writeTar } = await import('../../../../model/encoding/write-tar.js');
  const added = await filesToAdd(context);
  const names = context.names.filter((name) => !added.some((file) => file.name === name));
  const addFiles = async (add: AddTarEntry) => {
    for (const files of [added, context.files(names)])
      for await (const { mtime_ms, size, open, ...rest } of files) {
        const header = { ...rest, mtime: new Date(mtime_ms) };
        await (size === 0 ? add(header) : add({ ...header, ...tarSize(size) }, open()));
      }
  };
  const archive = writeTar((add) =>
    addFiles(add).catch((error: Error) => {
      throw new CliError(`build context: ${error.message}`, { cause: error });
    }),
  );
  return { archive, dockerfile: context.dockerfile.name ?? addedDockerfile };
}

/** The engine needs the Dockerfile in the archive. Having read it, it deletes the Dockerfile and .dockerignore if the latter lists them. */
async function filesToAdd({ directory, names, dockerfile }: BuildContext): Promise<ContextFile[]> {
  if (dockerfile.name !== undefined) return [];
  const rules = names.includes(ignoreFileName) ? await readFile(join(directory, ignoreFileName)) : ignoreFileName;
  return [fileWith(addedDockerfile, dockerfile.content), fileWith(ignoreFileName, `${rules}\n${addedDockerfile}\n`)];
}
