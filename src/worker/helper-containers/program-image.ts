import { execFile } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import type { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { installedBuild } from '../../model/build.js';
import { type AddTarEntry, writeTar } from '../../model/encoding/write-tar.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { bundledKoffi, koffiModulePath, packageRoot } from '../../model/package-root.js';
import type { EngineAccess } from '../engine/engine-requests.js';
import { createHelperImage } from './helper-image.js';

const repository = 'shoal-copier';
const home = '/shoal';
const programs = [
  'volume-copier',
  'volume-swap',
  'volume-restic',
  'acme-lego',
  'port-relay',
  'host-paths',
  'data-check',
  'project-files',
] as const;
const importTimeout_ms = 300_000;

/** `git-runner` contains much of the client, so it has an image of its own. */
export type HelperProgram = (typeof programs)[number] | 'git-runner';

/** Changes whenever the files of the image do. */
export const runtimeTag = () => `${installedBuild().Build}-${process.versions.node}`;

/** The command that starts a program in a container of the image. */
export function programCommand(program: HelperProgram): string[] {
  return [`${home}/node`, '--', `${home}/dist/bundle/${program}.cjs`];
}

/** An image of this daemon's own Node.js and its helper programs, so that no registry is needed. */
export class ProgramImage {
  readonly name = `${repository}:${runtimeTag()}`;
  #providing: Promise<void> | undefined;

  constructor(private readonly engine: EngineAccess) {}

  /** Imports it unless the engine has it. Anybody may remove it while no container uses it. */
  provide(): Promise<void> {
    this.#providing ??= this.#importIfMissing().finally(() => {
      this.#providing = undefined;
    });
    return this.#providing;
  }

  async #importIfMissing(): Promise<void> {
    if (await this.engine.images.find(this.name)) return;
    const libraries = await runtimeLibraries().catch(cannotPack);
    const files = await imageFiles(libraries).catch(cannotPack);
    await importHostFiles(this.engine, this.name, files, libraries);
  }
}

/** By the path in the image: the path of a file of this machine, or a content. */
export type ImageFiles = ReadonlyMap<string, string | Buffer>;

export function importHostFiles(
  engine: EngineAccess,
  name: string,
  files: ImageFiles,
  libraries: readonly string[],
): Promise<void> {
  return createHelperImage(engine.images, name, async (draft) => {
    // The image has no cache of the loader, which finds libraries in unusual places.
    const changes = `ENV LD_LIBRARY_PATH=${[...new Set(libraries.map((path) => dirname(path)))].join(':')}`;
    const query = { fromSrc: '-', repo: draft, changes };
    const send = (upload: Readable) =>
      engine.request('an import', 'POST', '/images/create', { query, upload, timeout_ms: importTimeout_ms });
    const answer = await uploadFiles(files, send).catch((error) =>
      error instanceof ShoalError ? Promise.reject(error) : cannotPack(error),
    );
    if (await engine.images.find(draft)) return;
    const text = Buffer.isBuffer(answer) ? answer.toString() : JSON.stringify(answer);
    throw new ShoalError('unavailable', `the engine did not import the image ${name}: ${text.trim()}`);
  });
}

function cannotPack(cause: unknown): never {
  throw new ShoalError('unavailable', `cannot create an image from Shoal's files: ${messageOf(cause)}`, { cause });
}

/** The loader and the libraries of a program. The loader of glibc lists them itself: a daemon's own image may have no `ldd`. */
export async function librariesOf(program: string, harmlessArgument: string): Promise<string[]> {
  const env = { ...process.env, LD_TRACE_LOADED_OBJECTS: '1' };
  const { stdout } = await promisify(execFile)(program, [harmlessArgument], { env });
  // A path such as bin/../lib would lead through a directory that an image lacks.
  return [...stdout.matchAll(/(\/\S+) \(0x[0-9a-f]+\)/g)].map(([, path]) => normalize(path!));
}

export async function runtimeLibraries(): Promise<string[]> {
  const paths = await librariesOf(process.execPath, '--version');
  if (paths.length === 0)
    throw new Error('volumes move only with a Node.js that uses glibc, such as the one in the Shoal packages');
  return paths;
}

/** The Node.js of Debian and others loads some built-in modules from fixed paths, and aborts without them. */
function externalBuiltins(): string[] {
  const defines: string[] = process.config.target_defaults?.defines ?? [];
  return defines.flatMap((define) => /^NODE_SHARED_BUILTIN_\w+_PATH=(.+)$/.exec(define)?.[1] ?? []);
}

/** The files of this machine, by their paths in the image. All that can be moved are below `prefix`. */
export async function imageFiles(
  libraries: readonly string[],
  prefix = '',
  included: readonly HelperProgram[] = programs,
): Promise<Map<string, string>> {
  const root = packageRoot();
  const bundled = new Set(included.map((program) => `${program}.cjs`));
  for (const name of bundled) {
    const code = await readFile(join(root, 'dist/bundle', name), 'utf8');
    for (const [, chunk] of code.matchAll(/require\("\.\/([\w-]+\.cjs)"\)/g)) bundled.add(chunk!);
  }
  const own = ['package.json', ...[...bundled].map((name) => `dist/bundle/${name}`)];
  return new Map([
    [`${prefix}${home}/node`, process.execPath],
    [`${prefix}${home}/${bundledKoffi()}`, koffiBinary()],
    ...own.map((path) => [`${prefix}${home}/${path}`, join(root, path)] as const),
    ...libraries.map((path) => [prefix + path, path] as const),
    ...externalBuiltins().map((path) => [path, path] as const),
  ]);
}

function koffiBinary(): string {
  const path = koffiModulePath();
  return path.endsWith('.node') ? path : join(dirname(path), `linux_${process.arch}`, 'koffi.node');
}

/** The files get the present time, so the layer is a new one: the engine would reuse an equal layer that a power cut has damaged. */
export async function uploadFiles<T>(files: ImageFiles, send: (upload: Readable) => Promise<T>): Promise<T> {
  const failure = Promise.withResolvers<never>();
  const upload = writeTar((add) => addFiles(files, add)).on('error', failure.reject);
  try {
    return await Promise.race([failure.promise, send(upload)]);
  } finally {
    upload.destroy();
  }
}

async function addFiles(files: ImageFiles, add: AddTarEntry): Promise<void> {
  for (const [name, source] of files) {
    const header = { name: name.slice(1), mode: 0o755 };
    if (typeof source !== 'string') await add(header, source);
    else
      await add(
        { ...header, size: (await stat(source)).size },
        createReadStream(source, { highWaterMark: 1024 * 1024 }),
      );
  }
}
