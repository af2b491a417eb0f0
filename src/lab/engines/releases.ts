import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ShoalError } from '../../model/errors.js';

/** Programs of a Docker Engine, and what makes them behave as the version that was chosen. */
export interface EngineRelease {
  /** Where the programs come from; undefined for a folder of the user. */
  package?: DebianPackage;
  /** Folder of the user with the programs. */
  folder?: string;
  environment?: Readonly<Record<string, string>>;
  /** New hosts store images in containerd; those with images from an earlier version keep their storage driver. */
  usesContainerdStore?: boolean;
}

/** An engine among Debian's packages. */
export interface DebianPackage {
  version: string;
  suite: 'bookworm' | 'trixie' | 'testing';
  /** A later version will do, once the suite has replaced this one. */
  orLater?: boolean;
}

/** Whether a `dockerd` of version `found`, such as 28.5.2, is what the package stands for. */
export function satisfiesPackage(found: string, { version, orLater }: DebianPackage): boolean {
  if (found === version || found.startsWith(`${version}.`)) return true;
  return orLater === true && /^\d/.test(found) && found.localeCompare(version, 'en', { numeric: true }) > 0;
}

const packaged28: DebianPackage = { version: '28.5', suite: 'testing' };
const packaged28OrLater: DebianPackage = { ...packaged28, orLater: true };

const releases: ReadonlyMap<string, EngineRelease> = new Map([
  ['20.10', { package: { version: '20.10', suite: 'bookworm' } }],
  ['26.1', { package: { version: '26.1', suite: 'trixie' } }],
  ['28.5', { package: packaged28 }],
  ['28.5+', { package: packaged28OrLater }],
  // Debian may have no Engine 29 yet. It differs from 28.5 mostly in defaults, and 28.5 has the settings for them.
  ['29', { package: packaged28OrLater, environment: { DOCKER_MIN_API_VERSION: '1.44' }, usesContainerdStore: true }],
]);

export const engineVersions = [...releases.keys()];

/** Whether the word is a folder of programs, not a version. */
const isFolder = (engine: string) => engine.includes('/');

/** Returns a version as it is and a folder as an absolute path. Throws `invalid-argument` for anything else. */
export function parseEngine(word: string): string {
  if (!isFolder(word)) {
    if (releases.has(word)) return word;
    throw new ShoalError(
      'invalid-argument',
      `no Docker Engine ${JSON.stringify(word)}: use ${engineVersions.join(', ')}, or the path of a directory with dockerd`,
    );
  }
  const folder = resolve(word);
  if (existsSync(join(folder, 'dockerd'))) return folder;
  throw new ShoalError('invalid-argument', `${folder} does not contain dockerd`);
}

/** The engine of hosts for which none was chosen; undefined for the machine's own. */
export function defaultEngine(): string | undefined {
  const { SHOAL_LAB_ENGINE: engine = '' } = process.env;
  return engine === '' ? undefined : parseEngine(engine);
}

/** The release of a version or folder from `parseEngine`; without one, the machine's own engine. */
export function engineRelease(engine: string | undefined): EngineRelease {
  if (engine === undefined) return {};
  return isFolder(engine) ? { folder: engine } : (releases.get(parseEngine(engine)) as EngineRelease);
}
