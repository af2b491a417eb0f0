import type { LiveVolumes } from '../job.js';
import { folderInSnapshot } from '../job.js';

// restic selects files only by patterns. The last one that matches counts, and "!" takes a file back.

const literal = (path: string) => path.replace(/[\\*?[]/g, '\\$&');

/** The flags that leave out all entries of the directory but these. */
export const excludeAllBut = (directory: string, names: readonly string[]): string[] => [
  `--exclude=${literal(directory)}/*`,
  ...names.map((name) => `--exclude=!${literal(`${directory}/${name}`)}`),
];

export const excludePath = (path: string): string => `--exclude=${literal(path)}`;

/** The flags by which a backup reads only the selected part of each volume. */
export const excludeUnselected = (live: LiveVolumes): string[] =>
  Object.entries(live).flatMap(([name, { excluded, included }]) => [
    ...(included ? excludeAllBut(folderInSnapshot(name), included) : []),
    ...excluded.map((path) => excludePath(`${folderInSnapshot(name)}/${path}`)),
  ]);
