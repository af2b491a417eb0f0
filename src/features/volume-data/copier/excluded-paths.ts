import { readlinkSync } from 'node:fs';

// A backup repository may lie inside a host directory. Helper programs neither read nor remove it.

/** For a container that mounts these directories at /data/0, /data/1 and so on. */
export function exclusionVariable(roots: readonly ({ excluded: readonly string[] } | undefined)[]): string {
  const paths = roots.flatMap((root, at) => root?.excluded.map((path) => `/data/${at}/${path}`) ?? []);
  return `SHOAL_EXCLUDED_PATHS=${JSON.stringify(paths)}`;
}

const excludedPaths: readonly string[] = JSON.parse(process.env.SHOAL_EXCLUDED_PATHS ?? '[]');

/** `name`: its bytes as Latin-1, as everywhere in the copier. */
export function exclusionAt(folder: number, name: string): 'excluded' | 'ancestor' | undefined {
  if (excludedPaths.length === 0) return undefined;
  const text = Buffer.from(name, 'latin1').toString();
  if (!excludedPaths.some((one) => `${one}/`.includes(`/${text}/`))) return undefined;
  return exclusionOf(`${readlinkSync(`/proc/self/fd/${folder}`)}/${text}`);
}

export function exclusionOf(path: string): ReturnType<typeof exclusionAt> {
  if (excludedPaths.includes(path)) return 'excluded';
  return excludedPaths.some((one) => one.startsWith(`${path}/`)) ? 'ancestor' : undefined;
}
