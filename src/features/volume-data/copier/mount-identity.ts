// The engine mounts a host directory by its path. A task that writes to a parent could put a symbolic link there after Shoal has checked the path,
// so a helper program compares the inodes of its mounts with those that the check saw.
import { statSync } from 'node:fs';

const variable = 'SHOAL_MOUNT_IDENTITIES';

export interface HelperMount {
  Source: string;
  Target: string;
}

/** `identity`: null if the check found no directory. */
type CheckedMount = HelperMount & { identity: string | null };

export const identityVariable = (mounts: readonly CheckedMount[]) => `${variable}=${JSON.stringify(mounts)}`;

/** The device and inode. */
export function identityOf(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}:${ino}`;
}

/** A helper program calls this before it touches its mounts. */
export function requireCheckedMounts(): void {
  for (const { Source, Target, identity } of JSON.parse(process.env[variable] ?? '[]') as CheckedMount[])
    if (identityOf(Target) !== identity)
      throw new Error(`the directory ${Source} was replaced after Shoal had checked its path; try again`);
}
