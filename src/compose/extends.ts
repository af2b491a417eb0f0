import { resolve } from 'node:path';
import type { ComposeDocument } from './document.js';
import { depth_max, type Meter, measure } from './limits.js';
import { extendService } from './merge.js';
import { isRelativePath, resolveBindSource, resolveProjectPath } from './project.js';
import type { WorkloadSection } from './schema.js';
import { isRemoteContext, withAbsoluteBuildPaths } from './schema-build.js';
import type { WrittenService } from './schema-service.js';
import type { Folders } from './surroundings.js';
import { FieldError } from './validators.js';

/** A compose file whose services can be extended. */
export interface ServiceSource extends Folders {
  readonly document: ComposeDocument;
  /** A service extends services, and a job extends jobs. */
  readonly section: WorkloadSection;
  /** Validates a service; undefined when there is none with this name. */
  read(name: string): WrittenService | undefined;
}

/** Reads another file. */
type OpenSource = (path: string) => Promise<ServiceSource>;

/**
 * Merges a service with those that it extends, across files. Relative paths become absolute where they are relative to another directory than
 * `source.directory`.
 */
export async function resolveExtends(
  source: ServiceSource,
  name: string,
  open: OpenSource,
  meter: Meter,
  chain: readonly string[] = [],
): Promise<WrittenService> {
  const { extends: extended, ...own } = source.read(name)!;
  if (extended === undefined) return own;
  const keys = [source.section, name, 'extends'];
  const refuse = (what: string) => new FieldError(keys, `${keys.join('.')}: ${what}`);
  const link = `${source.document.file} ${name}`;
  if (chain.includes(link)) throw refuse('the service extends itself');
  if (chain.length >= depth_max) throw refuse(`the chain is too long: the maximum is ${depth_max} services`);
  const path = extended.file === undefined ? undefined : resolve(source.directory, localFile(extended.file, keys));
  const other = path === undefined ? source : await open(path);
  if (other.read(extended.service) === undefined) {
    const where = path === undefined ? 'this file' : path;
    throw refuse(`there is no ${source.section.slice(0, -1)} ${extended.service} in ${where}`);
  }
  const inherited = await resolveExtends(other, extended.service, open, meter, [...chain, link]);
  measure(inherited, meter);
  const base = other.directory === source.directory ? inherited : withAbsolutePaths(inherited, other);
  return extendService(base, own, source.document.replacedIn(source.section, name));
}

/** The path of a compose file that another one names at `keys`. Throws `FieldError` for a git repository or an OCI artifact, which Compose would download. */
export function localFile(path: string, keys: readonly string[]): string {
  if (!isRemoteContext(path) && !path.startsWith('oci://')) return path;
  const remedy = 'copy it into the project, for example as a git submodule, and name its path';
  throw new FieldError(keys, `${keys.join('.')}: remote compose files are not supported; ${remedy}`);
}

/** For a service of a file in another directory. */
export function withAbsolutePaths(service: WrittenService, folders: Folders): WrittenService {
  const { build, volumes, env_file: envFiles, label_file: labelFiles, pre_start: steps } = service;
  return {
    ...service,
    ...(build && { build: withAbsoluteBuildPaths(build, (path) => resolveProjectPath(path, folders)) }),
    ...(steps && { pre_start: steps.map((step) => withAbsolutePaths(step, folders)) }),
    ...(envFiles && {
      env_file: envFiles.map((file) => ({ ...file, path: resolveProjectPath(file.path, folders) })),
    }),
    ...(labelFiles && { label_file: labelFiles.map((path) => resolveProjectPath(path, folders)) }),
    ...(volumes && {
      volumes: volumes.map((mount) =>
        mount.type === 'bind' && mount.source
          ? {
              ...mount,
              source: resolveBindSource(mount.source, folders),
              ...(isRelativePath(mount.source) && { wasRelative: true }),
            }
          : mount,
      ),
    }),
  };
}
