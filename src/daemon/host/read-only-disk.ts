import { access, constants, readFile, realpath } from 'node:fs/promises';
import { findMount, parseMounts } from '../../model/node/mount-table.js';

/** See NodeDisks. The table of mounts is long on a node with many containers, so it is read only with a reason. */
export async function isReadOnlyDisk(directory: string, isSuspected: boolean): Promise<boolean> {
  const refusal = await access(directory, constants.W_OK).catch(({ code }: NodeJS.ErrnoException) => code);
  if (refusal !== 'EROFS' && !isSuspected) return false;
  return hasReadOnlyFileSystem(await readFile('/proc/self/mountinfo', 'utf8'), await realpath(directory));
}

/**
 * Goes by the options of the file system, not of the mount: a sandbox or a container may show this process a directory read-only to which others write.
 * After an error, ext4 has `ro` there, or in newer kernels `emergency_ro`, which `access` does not show.
 */
export function hasReadOnlyFileSystem(mountinfo: string, path: string): boolean {
  const options = findMount(parseMounts(mountinfo), path)?.fileSystemOptions ?? [];
  return options.includes('ro') || options.includes('emergency_ro');
}
