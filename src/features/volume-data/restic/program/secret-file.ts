import { openSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { places } from '../job.js';

/** Writes a file that stays in memory and is in no directory, and returns a link to it. */
export function secretFile(name: string, content: string | Buffer): string {
  const path = join(places.secrets, name);
  const descriptor = openSync(path, 'w', 0o600);
  rmSync(path);
  writeFileSync(descriptor, content);
  return `/proc/${process.pid}/fd/${descriptor}`;
}
