import { createHash } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CliError } from '../../../cli/base/errors.js';
import {
  fastGzip,
  type PackageEntry,
  type StreamedContent,
  writeDeb,
  writeTarball,
} from '../../../cli/packaging/archives.js';
import { bundleID } from '../../../model/build.js';
import { messageOf } from '../../../model/errors.js';
import { packageRoot } from '../../../model/package-root.js';
import type { UpgradePackage } from '../../../model/types.js';
import {
  contentsFileName,
  installationPrefix,
  type PackageContents,
  type PackagedFile,
  readPackageContents,
} from './installation.js';

type Entry = PackageEntry<Buffer | StreamedContent>;

/** A package in a file that is only open, and in no folder: it goes with the process, however that ends. */
export interface PackedInstallation {
  path: string;
  Package: UpgradePackage;
  remove(): Promise<void>;
}

/**
 * Puts the package that the program in `root` was installed from together again. The same files give the same bytes, so that a node keeps what an
 * interrupted run has sent. Throws `CliError` if a file is not as it was installed.
 */
export async function packInstallation(root = packageRoot()): Promise<PackedInstallation> {
  const contents = readPackageContents(root);
  if (contents === undefined) {
    throw new CliError(`${root} was installed from neither the Debian package nor the tarball, so it cannot be sent`);
  }
  const folder = await mkdtemp(join(tmpdir(), 'shoal-upgrade-'));
  let file: FileHandle | undefined;
  const remove = async () => file?.close();
  try {
    file = await open(join(folder, 'package'), 'w').finally(() => rm(folder, { recursive: true }));
    const path = `/proc/${process.pid}/fd/${file.fd}`;
    const { Kind, Architecture, Version, Time } = contents;
    await (Kind === 'deb' ? writeDeb : writeTarball)(path, installedEntries(root, contents), Time, fastGzip);
    return {
      path,
      remove,
      Package: { Kind, Architecture, Version, Build: bundleID(root), ...(await measureFile(path)) },
    };
  } catch (error) {
    await remove();
    if (error instanceof CliError) throw error;
    throw new CliError(`cannot assemble the package in ${folder}: ${messageOf(error)}`, { cause: error });
  }
}

/** The installed files, as they were in the package. They are streamed, because a server may have little memory. */
function installedEntries(root: string, { Kind, Files }: PackageContents): Entry[] {
  const From = `lib/shoal/${contentsFileName}`;
  const list: PackagedFile = { Path: Kind === 'deb' ? `usr/${From}` : From, From };
  return [...Files, list].flatMap((file): Entry[] => {
    if (file.Target !== undefined) return [{ path: file.Path, content: Buffer.alloc(0), target: file.Target }];
    const installed = join(installationPrefix(root), file.From);
    if (!existsSync(installed)) {
      // Small installations of Debian and Ubuntu leave out man pages and the like.
      if (file.From.startsWith('share/')) return [];
      throw damage(installed, 'is missing');
    }
    const content = { length: statSync(installed).size, chunks: readChecked(installed, file) };
    return [{ path: file.Path, content, isExecutable: file.IsExecutable }];
  });
}

/** Checks the very bytes that are packed: the installed file may be replaced at any moment. */
async function* readChecked(installed: string, { SHA256 }: PackagedFile): AsyncIterable<Buffer> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(installed)) {
    hash.update(chunk);
    yield chunk;
  }
  if (SHA256 !== undefined && SHA256 !== hash.digest('hex')) throw damage(installed, 'has been changed');
}

function damage(installed: string, how: string): CliError {
  return new CliError(
    `${installed} ${how}: install the package on this node again, so that the other nodes receive an unmodified copy`,
  );
}

export async function measureFile(path: string): Promise<Pick<UpgradePackage, 'SHA256' | 'Size'>> {
  const hash = createHash('sha256');
  for await (const piece of createReadStream(path, { highWaterMark: 1024 * 1024 })) hash.update(piece);
  return { SHA256: hash.digest('hex'), Size: (await stat(path)).size };
}
