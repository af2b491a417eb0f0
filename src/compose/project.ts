import { join, posix, resolve } from 'node:path';
import { toLinuxPath } from '../model/volume/client-path.js';
import { type ComposeDocument, placeOf } from './document.js';
import type { Environment } from './interpolate.js';
import type { Notes } from './notes.js';
import type { ComposeFileObject, ComposeNetwork, ComposeVolume } from './schema.js';
import type { ComposeService } from './schema-service.js';
import type { Folders } from './surroundings.js';

/** The compose files of a stack, merged. Its `directory` is that of the first file. */
export interface Project extends Folders {
  /** With the top-level jobs. `environment` holds the variables of `env_file` too. */
  services: Map<string, ComposeService>;
  networks: Map<string, ComposeNetwork>;
  volumes: Map<string, ComposeVolume>;
  secrets: Map<string, ComposeFileObject>;
  configs: Map<string, ComposeFileObject>;
  /** The project name in the file. A stack's name comes from the command line instead. */
  name: string | undefined;
  version: string;
  documents: readonly ComposeDocument[];
  /** The sections `x-…`. */
  extensions: Record<string, unknown>;
  /** The variables of the client and, behind them, of `.env` or `--env-file`. */
  environment: Environment;
  notes: Notes;
  /** The value of PWD, if a mount uses that variable. */
  workingDirectory?: string | undefined;
}

/** `~bob` is an ordinary name, as in Compose: the homes of other users are not looked up. */
const homePath = /^~(?:$|[/\\])/;

/** Also true of a path with a drive letter, which can only be one of the client. */
export const isRelativePath = (path: string): boolean => !path.startsWith('/') && !homePath.test(path);

/** Resolves a path relative to the project; `~` is the home directory of the user. */
export function resolveProjectPath(path: string, { directory, home }: Folders): string {
  if (homePath.test(path)) return join(home, path.slice(1), '.');
  return resolve(directory, path);
}

/** Resolves a path that nodes use. They run Linux, whatever the client runs. */
export function resolveNodePath(path: string, folders: Folders): string {
  return path.startsWith('/') ? posix.resolve(path) : toLinuxPath(resolveProjectPath(path, folders));
}

/** Makes the source of a bind mount absolute, for a Compose model: a path of the project remains one of the client. */
export function resolveBindSource(path: string, folders: Folders): string {
  return isRelativePath(path) ? resolveProjectPath(path, folders) : resolveNodePath(path, folders);
}

/** The profiles of --profile, or else those of COMPOSE_PROFILES. Without either that is '', which services may have too. */
export function requestedProfiles({ environment }: Project, flagged: readonly string[] = []): readonly string[] {
  return flagged.length > 0 ? flagged : (environment.COMPOSE_PROFILES ?? '').split(',').map((name) => name.trim());
}

/** Whether a service has no profile, or a requested one. */
export function isOfProfiles({ profiles = [] }: ComposeService, requested: readonly string[]): boolean {
  return profiles.length === 0 || requested.includes('*') || profiles.some((profile) => requested.includes(profile));
}

/** Records what the cluster does differently from the part of the file at `keys`. */
export function noteDifference({ notes, documents }: Project, keys: readonly string[], text: string): void {
  notes.add(text, keys, placeOf(documents, keys));
}

/** Keeps the services without a profile and those with a requested one; `skipped` are the others. */
export function selectProfiles(
  project: Project,
  requested: readonly string[],
): { project: Project; skipped: string[] } {
  const services = [...project.services];
  const isSelected = ([, service]: (typeof services)[number]) => isOfProfiles(service, requested);
  const skipped = services.filter((entry) => !isSelected(entry)).map(([name]) => name);
  return { project: { ...project, services: new Map(services.filter(isSelected)) }, skipped };
}
