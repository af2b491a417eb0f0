import { bytes } from './schema-deploy.js';
import {
  anything,
  array,
  bigInteger,
  boolean,
  type Infer,
  keyValues,
  mapping,
  nullableKeyValues,
  object,
  optional,
  shortOrLong,
  string,
  stringOrList,
  stringOrNumber,
  transform,
  type Validator,
} from './validators.js';

// The schema of `build`, and of what a build has in common with a service.

/** Accepts any value and says why it has no effect. */
export const ignoredField =
  (reason: string): Validator<unknown> =>
  (value, fieldPath) => {
    fieldPath.diagnostics.note(reason, fieldPath);
    return anything(value, fieldPath);
  };

interface Limits {
  soft: bigint;
  hard: bigint;
}
export const resourceLimit: Validator<Limits> = shortOrLong(
  transform(bigInteger, (both) => ({ soft: both, hard: both })),
  object({ soft: bigInteger, hard: bigInteger }, { required: ['soft', 'hard'] }) as Validator<Limits>,
);

/** `host=ip` or `host:ip` lines, or a mapping. A host may have several addresses, and IPv6 addresses may be in brackets. */
export const hosts: Validator<[string, string][]> = (value, fieldPath) => {
  const pairs = (host: string, addresses: readonly string[]) =>
    addresses
      .flatMap((list) => list.split(','))
      .map((address): [string, string] => [host, address.replace(/^\[(.+)\]$/, '$1')]);
  if (!Array.isArray(value)) {
    const addresses = optional(shortOrLong(stringOrNumber, array(string)));
    const parsed = [...mapping(addresses)(value, fieldPath)].sort(([a], [b]) => (a < b ? -1 : 1));
    return parsed.flatMap(([host, list = []]) => pairs(host, [list].flat()));
  }
  return array(string)(value, fieldPath).flatMap((line, at): [string, string][] => {
    const match = /^([^:=]+)[:=](.*)$/s.exec(line);
    if (match !== null) return pairs(match[1]!, [match[2]!]);
    const text = `${JSON.stringify(line)} has no address and is ignored; use HOST:ADDRESS`;
    fieldPath.diagnostics.note(text, fieldPath.child(at));
    return [];
  });
};

const secretReference = shortOrLong(
  transform(string, (source) => ({ source }) as { source: string; target?: string | undefined }),
  object(
    { source: string, target: string, uid: anything, gid: anything, mode: anything },
    { required: ['source'] },
  ) as Validator<{ source: string; target?: string | undefined }>,
);

const elsewhere = (what: string) =>
  `${what}; or build the image with docker buildx, push it to a registry, and remove build`;

const longBuild = object(
  {
    context: string,
    additional_contexts: keyValues(),
    dockerfile: string,
    dockerfile_inline: string,
    args: nullableKeyValues(),
    labels: keyValues(),
    target: string,
    tags: transform(array(string), (tags) => [...new Set(tags)]),
    cache_from: array(string),
    cache_to: ignoredField('build.cache_to has no effect: the engine of this node keeps its own cache'),
    extra_hosts: hosts,
    isolation: string,
    network: string,
    no_cache: boolean,
    no_cache_filter: stringOrList,
    platforms: array(string),
    provenance: ignoredField('build.provenance has no effect: images of the engine have no attestations'),
    pull: boolean,
    sbom: ignoredField('build.sbom has no effect: images of the engine have no attestations'),
    secrets: array(secretReference),
    shm_size: bytes,
    ssh: keyValues(),
    ulimits: mapping(resourceLimit),
  },
  {
    replacements: {
      entitlements: elsewhere('remove the key'),
      privileged: elsewhere('remove the key'),
    },
  },
);

/** How to build the image of a service; the short form is the context. */
export const build = shortOrLong(
  transform(string, (context): Infer<typeof longBuild> => ({ context })),
  longBuild,
);
export type ComposeBuild = Infer<typeof longBuild>;

/** Whether the engine itself gets the context: a repository or an archive at an address. */
export function isRemoteContext(context: string): boolean {
  return /^(?:https?|git|ssh):\/\/|^git@|^github\.com\//.test(context);
}

/** Whether a context is a directory of the client. */
export const isLocalContext = (context: string): boolean =>
  !isRemoteContext(context) && !/^service:|^[\w-]{2,}:\/\//.test(context);

export function withAbsoluteBuildPaths(build: ComposeBuild, resolve: (path: string) => string): ComposeBuild {
  const { context, additional_contexts: others, ssh } = build;
  const absolute = (path: string) => (isLocalContext(path) ? resolve(path) : path);
  const resolveAll = (paths: ReadonlyMap<string, string>) =>
    new Map(Array.from(paths, ([name, path]) => [name, path && absolute(path)]));
  return {
    ...build,
    ...(context !== undefined && { context: absolute(context) }),
    ...(others && { additional_contexts: resolveAll(others) }),
    ...(ssh && { ssh: resolveAll(ssh) }),
  };
}
