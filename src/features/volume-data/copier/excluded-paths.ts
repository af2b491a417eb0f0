import { fstatSync, readlinkSync, statSync } from 'node:fs';
import type { PathSelection } from '../machine/volume-paths.js';

// Helper programs neither read nor remove a backup repository inside a host directory, the paths that a backup excludes, or the neighbours of a single file.

/** For a container that mounts these directories at `targets`. */
export function exclusionVariable(
  roots: readonly (PathSelection | undefined)[],
  targets = roots.map((_, at) => `/data/${at}`),
): string {
  const excluded = roots.flatMap((root, at) => root?.excluded.map((path) => `${targets[at]}/${path}`) ?? []);
  const included = roots.flatMap((root, at) => (root?.included ? [[targets[at], root.included]] : []));
  return `SHOAL_EXCLUDED_PATHS=${JSON.stringify([excluded, included])}`;
}

const [excludedPaths = [], includedByRoot = []]: [string[]?, [string, string[]][]?] = JSON.parse(
  process.env.SHOAL_EXCLUDED_PATHS ?? '[]',
);

/** Compared first: a deep directory has no readable path. */
const parentInodes = includedByRoot.map(([root]) => statSync(root).ino);
const pathOf = (folder: number) => readlinkSync(`/proc/self/fd/${folder}`);

/** Undefined unless the directory is mounted for a single file. */
export const includedNamesOf = (directory: string): string[] | undefined =>
  includedByRoot.find(([root]) => root === directory)?.[1];

/** Such a directory keeps its own owner and mode. */
export const isParentOfSingleFile = (folder: number): boolean =>
  parentInodes.length > 0 &&
  parentInodes.includes(fstatSync(folder).ino) &&
  includedNamesOf(pathOf(folder)) !== undefined;

/** `name`: its bytes as Latin-1, as everywhere in the copier. */
export function exclusionAt(folder: number, name: string): 'excluded' | 'ancestor' | undefined {
  if (excludedPaths.length + includedByRoot.length === 0) return undefined;
  const text = Buffer.from(name, 'latin1').toString();
  if (!excludedPaths.some((one) => `${one}/`.includes(`/${text}/`)) && !isParentOfSingleFile(folder)) return undefined;
  return exclusionOf(`${pathOf(folder)}/${text}`);
}

export function exclusionOf(path: string): ReturnType<typeof exclusionAt> {
  const isNeighbour = includedByRoot.some(
    ([root, names]) => path.startsWith(`${root}/`) && !names.includes(path.slice(root.length + 1).split('/')[0]!),
  );
  if (isNeighbour || excludedPaths.includes(path)) return 'excluded';
  return excludedPaths.some((one) => one.startsWith(`${path}/`)) ? 'ancestor' : undefined;
}
