import { resolve } from 'node:path';
import type { ComposeDocument } from './document.js';
import { depth_max, type Meter, measure } from './limits.js';
import { extendService } from './merge.js';
import { isRelativePath, resolveBindSource, resolveProjectPath } from './project.js';
import { isRemoteContext } from './schema-build.js';
import type { WrittenService } from './schema-service.js';
import type { Folders } from './surroundings.js';
import { FieldError } from './validators.js';

/** A compose file whose services can be extended. */
export interface ServiceSource extends Folders {
  readonly document: ComposeDocument;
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
  const keys = ['services', name, 'extends'];
  const link = `${source.document.file} ${name}`;
  if (chain.includes(link)) throw new FieldError(keys, `services.${name}.extends: the service extends itself`);
  if (chain.length >= depth_max)
    throw new FieldError(keys, `services.${name}.extends: the chain is too long: the maximum is ${depth_max} services`);
  const path = extended.file === undefined ? undefined : resolve(source.directory, extended.file);
  const other = path === undefined ? source : await open(path);
  if (other.read(extended.service) === undefined) {
    const where = path === undefined ? 'this file' : path;
    throw new FieldError(keys, `services.${name}.extends: there is no service ${extended.service} in ${where}`);
  }
  const inherited = await resolveExtends(other, extended.service, open, meter, [...chain, link]);
  measure(inherited, meter);
  const base = other.directory === source.directory ? inherited : withAbsolutePaths(inherited, other);
  return extendService(base, own, source.document.replacedIn(name));
}

/** For a service of a file in another directory. */
export function withAbsolutePaths(service: WrittenService, folders: Folders): WrittenService {
  const { build, volumes, env_file: envFiles, label_file: labelFiles } = service;
  const { context } = build ?? {};
  return {
    ...service,
    ...(context !== undefined &&
      !isRemoteContext(context) && { build: { ...build, context: resolveProjectPath(context, folders) } }),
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
