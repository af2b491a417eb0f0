import fs from 'node:fs';
import { tryReadFile } from '../../model/optional-file.js';
import { blobDigest } from '../../model/volume/upload-format.js';
import { statsAt } from '../host-paths/file-contents.js';

/** They only make git keep a directory, and PostgreSQL refuses a data directory that has one. */
export const isKeepFile = (path: string): boolean =>
  /(?:^|\/)\.(?:gitkeep|gitignore|keep|empty|placeholder|DS_Store)$/.test(path);

export function inodeAt(path: string): string {
  const stats = statsAt(path, fs.statSync);
  return stats ? `${stats.dev}:${stats.ino}` : '';
}

/** The same for a client and a daemon only if both run on one host; '' outside Linux. A socket proves nothing: it may be forwarded. */
export function machineIdentity(): string {
  const boot = tryReadFile('/proc/sys/kernel/random/boot_id');
  return boot ? blobDigest(boot + inodeAt('/proc/self/ns/net')) : '';
}
