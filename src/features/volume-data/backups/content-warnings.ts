import { withHostPaths } from '../../../manager/volumes/shown-text.js';
import type { BackupSnapshot } from '../../../model/types.js';
import type { View } from '../../../store/view.js';

/** What the snapshot does not guarantee for these volumes. `fateOfExcluded`: '' if excluded paths need no warning. */
export function contentWarnings(
  view: View,
  snapshot: BackupSnapshot,
  volumes: readonly string[],
  fateOfExcluded: string,
): string[] {
  const direct = snapshot.Direct.filter((name) => volumes.includes(name));
  const excluded = fateOfExcluded ? snapshot.Excluded.filter((path) => volumes.includes(path.split('/')[0]!)) : [];
  return [
    ...direct.map((name) => `${name} was backed up directly: files that were being written may be inconsistent`),
    ...excluded.map((path) => `${path} is excluded from the backup, and ${fateOfExcluded}`),
  ].map((text) => withHostPaths(view, text));
}
