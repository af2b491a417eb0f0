import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../model/errors.js';
import { shoalVersion } from '../../model/version.js';
import { CliError } from '../base/errors.js';
import { fastGzip, writeDeb } from './archives.js';
import { debEntries, debFileName } from './deb.js';
import type { ServerArchitecture } from './runtime.js';
import { readPackageSources } from './sources.js';
import { programEntries } from './tree.js';

export interface ServerPackage {
  /** In a temporary directory. */
  path: string;
  version: string;
  remove(): Promise<void>;
}

/**
 * Makes the Debian package of this client's build, on any OS and from any kind of installation. One client makes the same bytes each time, so a
 * server can keep what an interrupted run has sent. Throws `CliError` if npm cannot provide the runtime, or the file cannot be written.
 */
export async function buildServerPackage(architecture: ServerArchitecture): Promise<ServerPackage> {
  const sources = readPackageSources();
  const identity = { architecture, version: shoalVersion(), time_s: sources.time_s };
  const entries = debEntries(await programEntries(sources, identity), sources, identity);
  const directory = await mkdtemp(join(tmpdir(), 'shoal-package-'));
  const path = join(directory, debFileName(identity));
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    await writeDeb(path, entries, identity.time_s, fastGzip);
  } catch (error) {
    await remove();
    throw new CliError(`cannot write the package ${path}: ${messageOf(error)}`, { cause: error });
  }
  return { path, version: identity.version, remove };
}
