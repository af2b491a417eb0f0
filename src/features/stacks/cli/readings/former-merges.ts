import { isDeepStrictEqual } from 'node:util';
import { interpolate, variableOf } from '../../../../compose/interpolate.js';
import type { Project } from '../../../../compose/project.js';
import { composeFile } from '../../../../compose/schema.js';
import type { ComposeFileReference, ComposeService } from '../../../../compose/schema-service.js';
import { FieldPath } from '../../../../compose/validators.js';

// How `docker stack` merges several files, where that decides which objects a service has.

export const sections = ['networks', 'volumes', 'secrets', 'configs'] as const;
const scalarKeys = ['network_mode', 'volume_driver'] as const;
const fileKeys = ['secrets', 'configs'] as const;

/** A declaration is that of the last file that has it, even without any key. */
export function withFormerMerges(project: Project): Project {
  const declared = sections.map((section) => {
    const objects = [...project[section]].map(([key, merged]) => {
      const written = versionsOf(project, [section, key]).map((file) => file[section]!.get(key)!);
      return [key, written.at(-1) ?? merged] as const;
    });
    return [section, new Map(objects)];
  });
  const services = [...project.services].map(([name, merged]) => [name, formerService(project, name, merged)] as const);
  return { ...project, ...Object.fromEntries(declared), services: new Map(services) };
}

/** A later secret or config replaces the one with its source, and an empty value replaces nothing. */
function formerService(project: Project, name: string, merged: ComposeService): ComposeService {
  const service = { ...merged };
  const written = <Key extends 'secrets' | 'configs' | 'network_mode' | 'volume_driver'>(key: Key) =>
    versionsOf(project, ['services', name, key]).map(({ services }) => services!.get(name)![key]);
  for (const key of scalarKeys) service[key] = written(key).findLast(Boolean) ?? merged[key];
  for (const key of fileKeys) {
    const lists = written(key).map((list) => list ?? []);
    if (lists.length > 0) service[key] = lists.reduce(mergeBySource);
  }
  return service;
}

function mergeBySource(earlier: ComposeFileReference[], later: ComposeFileReference[]): ComposeFileReference[] {
  return [...earlier.filter(({ source }) => !later.some((one) => one.source === source)), ...later];
}

/** The files that say something at `keys`, each with nothing but that. None where there is nothing to merge. */
function versionsOf({ documents, environment }: Project, keys: readonly string[]): ReturnType<typeof composeFile>[] {
  const isAtOrAbove = (path: readonly string[]) => isDeepStrictEqual(path, keys.slice(0, path.length));
  const first = documents.findLastIndex(({ replaced }) => replaced.some(isAtOrAbove));
  const parts = documents
    .slice(Math.max(first, 0))
    .map(({ root }) => keys.reduce((part: unknown, key) => (part as Record<string, unknown> | null)?.[key], root))
    .filter((part) => part !== undefined);
  if (parts.length < 2) return [];
  const variables = { lookUp: (name: string) => variableOf(environment, name), missing() {} };
  const silent = new FieldPath({ reformatted() {}, note() {}, located: (error) => error });
  return parts.map((part) =>
    composeFile(
      keys.reduceRight((value: unknown, key) => ({ [key]: value }), interpolate(part, variables, keys)),
      silent,
    ),
  );
}
