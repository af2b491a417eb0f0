/** As in `HostDirectory`. */
export type PathSelection = { excluded: readonly string[]; included?: readonly string[] | undefined };

/** Adds those of a backup's `Excluded` that lie in the volume. */
export function withExcluded(
  { excluded, included }: PathSelection,
  volume: string,
  paths: readonly string[],
): PathSelection {
  const own = paths.filter((path) => path.startsWith(`${volume}/`)).map((path) => path.slice(volume.length + 1));
  return { excluded: [...excluded, ...own], included: paths.includes(volume) ? [] : included };
}

/** The volumes of which a backup needs a consistent copy. */
export const stagedVolumes = (
  volumes: readonly string[],
  direct: readonly string[],
  excluded: readonly string[],
): string[] => volumes.filter((name) => !direct.includes(name) && !excluded.includes(name));
