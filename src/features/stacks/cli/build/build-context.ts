import { createReadStream } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import type { Readable } from 'node:stream';
import { CliError } from '../../../../cli/base/errors.js';
import { GitFiles } from '../../../../cli/base/files/git-files.js';
import { describeAsOnLinux, LinuxView, withLF } from '../../../../cli/base/files/linux-view.js';
import { tarSize } from '../../../../model/encoding/tar-size.js';
import type { AddTarEntry } from '../../../../model/encoding/write-tar.js';
import { fileErrorMessage } from '../../../../model/text-files.js';

/** What the context is sent with when its Dockerfile is not one of its files. */
const addedDockerfile = '.dockerfile.shoal';

export interface BuildContext {
  /** As the engine takes it. */
  archive: Readable;
  /** The name of the Dockerfile within it. */
  dockerfile: string;
}

/** `names`: the paths in the directory, each after its parent. `added`: further files, with their contents. */
type ContextFiles = Pick<BuildContext, 'dockerfile'> & { names: string[]; added: Record<string, string> };

/**
 * Packs a directory without what its .dockerignore names. `dockerfile` is a path relative to it; `inline` is the content of one instead. Throws `CliError`
 * if a file cannot be read; errors of later ones end the archive.
 */
export async function packBuildContext(
  directory: string,
  dockerfile: string,
  inline: string | undefined,
  git = new GitFiles(process.env),
): Promise<BuildContext> {
  const { names, added, dockerfile: name } = await listBuildContext(directory, dockerfile, inline, git);
  return { archive: await pack(directory, new LinuxView(git, directory), names, added), dockerfile: name };
}

/** What `packBuildContext` packs. */
export async function listBuildContext(
  directory: string,
  dockerfile: string,
  inline: string | undefined,
  git: GitFiles,
): Promise<ContextFiles> {
  const path = resolve(directory, dockerfile);
  const inner = relative(directory, path); // absolute if it is on another drive
  const isInside = inline === undefined && !inner.startsWith('..') && !isAbsolute(inner);
  const content = inline ?? (await readText(path, git));
  const name = isInside ? inner.split(sep).join('/') : addedDockerfile;
  const ignoreFile =
    (await readIfExists(`${path}.dockerignore`)) ?? (await readIfExists(join(directory, '.dockerignore')));
  const isIgnored = await createFilter(ignoreFile ?? '', name);
  const added: Record<string, string> = isInside
    ? {}
    : {
        [addedDockerfile]: content,
        '.dockerignore': `${ignoreFile?.replaceAll('\r\n', '\n') ?? ''}\n${addedDockerfile}\n`,
      };
  return { names: await listFiles(directory, isIgnored), added, dockerfile: name };
}

async function readText(path: string, git: GitFiles): Promise<string> {
  const content = await readFile(path).catch((thrown: unknown) => {
    throw new CliError(fileErrorMessage(path, thrown), { cause: thrown });
  });
  return String(describeAsOnLinux(git, path)?.needsLF ? withLF(content) : content);
}

async function readIfExists(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch((thrown: NodeJS.ErrnoException) => {
    if (thrown.code === 'ENOENT') return undefined;
    throw new CliError(fileErrorMessage(path, thrown), { cause: thrown });
  });
}

interface Filter {
  ignores(path: string): boolean;
  /** Whether files in an ignored folder may be wanted all the same. */
  hasExceptions: boolean;
}

/** The Dockerfile and .dockerignore are always sent: the engine needs them. */
async function createFilter(patterns: string, dockerfile: string): Promise<Filter> {
  const { default: library } = await import('@balena/dockerignore');
  const rules = library.default({ ignorecase: false }).add(patterns);
  const isNeeded = (path: string) =>
    path === dockerfile || path === '.dockerignore' || dockerfile.startsWith(`${path}/`);
  return {
    ignores: (path) => !isNeeded(path) && rules.ignores(path),
    hasExceptions: /^\s*!/m.test(patterns),
  };
}

/** Folders before what is in them, in the same order everywhere. */
async function listFiles(directory: string, filter: Filter, folder = ''): Promise<string[]> {
  const path = join(directory, folder);
  const entries = await readdir(path, { withFileTypes: true }).catch((thrown: unknown) => {
    throw new CliError(fileErrorMessage(path, thrown), { cause: thrown });
  });
  const found: string[] = [];
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const name = folder === '' ? entry.name : `${folder}/${entry.name}`;
    const isIgnored = filter.ignores(name);
    if (!isIgnored) found.push(name);
    if (entry.isDirectory() && (!isIgnored || filter.hasExceptions))
      found.push(...(await listFiles(directory, filter, name)));
  }
  return found;
}

async function pack(
  directory: string,
  view: LinuxView,
  names: readonly string[],
  added: Readonly<Record<string, string>>,
): Promise<Readable> {
  const { writeTar } = await import('../../../../model/encoding/write-tar.js');
  const addFiles = async (add: AddTarEntry) => {
    for (const [name, content] of Object.entries(added)) await add({ name, mode: 0o644, mtime: new Date(0) }, content);
    for (const name of names) {
      if (Object.hasOwn(added, name)) continue;
      const path = join(directory, name);
      const stats = await lstat(path);
      const { mode, link, needsLF } = view.describe(name, stats);
      const header = { name, mode, mtime: stats.mtime };
      if (stats.isDirectory()) await add({ ...header, type: 'directory' });
      else if (link !== undefined) await add({ ...header, type: 'symlink', linkname: link });
      else if (needsLF) await add(header, withLF(await readFile(path)));
      else if (stats.isFile() && stats.size === 0) await add(header);
      else if (stats.isFile()) {
        const end = stats.size - 1; // a log that grows meanwhile
        await add({ ...header, ...tarSize(stats.size) }, createReadStream(path, { end }));
      }
    }
  };
  return writeTar((add) =>
    addFiles(add).catch((error: Error) => {
      throw new CliError(`build context: ${error.message}`, { cause: error });
    }),
  );
}
