import { openSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { places } from '../job.js';

/**
 * Writes a file that stays in memory, and returns a link to it. It is in no directory: a task can redirect a direct backup into any directory of this
 * container, but restic never follows a link that is the last part of a path.
 */
export function secretFile(name: string, content: string | Buffer): string {
  const path = join(places.secrets, name);
  const descriptor = openSync(path, 'w', 0o600);
  rmSync(path);
  writeFileSync(descriptor, content);
  return `/proc/${process.pid}/fd/${descriptor}`;
}
