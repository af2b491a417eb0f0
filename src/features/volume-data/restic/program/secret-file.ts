import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { places } from '../job.js';

/** Writes a file that stays in memory, and returns its path. */
export function secretFile(name: string, content: string | Buffer): string {
  const path = join(places.secrets, name);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}
