// The engine mounts a host directory by its path. A task that writes to a parent could put a symbolic link there after Shoal has checked the path,
// so a helper program compares the inodes of its mounts with those that the check saw.
import { closeSync, constants, openSync, statSync } from 'node:fs';

const variable = 'SHOAL_MOUNT_IDENTITIES';
export const O_PATH = 0o10000000;

export interface HelperMount {
  Source: string;
  Target: string;
}

/** `identity`: the result of `identifyDirectory`. */
type CheckedMount = HelperMount & { identity: string | null };

export const identityVariable = (mounts: readonly CheckedMount[]) => `${variable}=${JSON.stringify(mounts)}`;

function identityOf(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}:${ino}`;
}

/** The device and inode of the directory that `names` lead to from `start`. Null if it cannot be reached without a symbolic link. */
export function identifyDirectory(start: string, [name, ...names]: readonly string[]): string | null {
  if (name === undefined) return identityOf(start);
  let fd: number | undefined;
  try {
    fd = openSync(`${start}/${name}`, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    return identifyDirectory(`/proc/self/fd/${fd}`, names);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'ELOOP'].includes((error as NodeJS.ErrnoException).code ?? '')) return null;
    throw error;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/** A helper program calls this before it touches its mounts. */
export function requireCheckedMounts(): void {
  for (const { Source, Target, identity } of JSON.parse(process.env[variable] ?? '[]') as CheckedMount[])
    if (identityOf(Target) !== identity)
      throw new Error(`the directory ${Source} was replaced after Shoal had checked its path; try again`);
}
