import { ShoalError } from '../../../../model/errors.js';
import type { SnapshotFile } from '../../../../model/types.js';
import { isPathWithin } from '../../../../model/volume/directories.js';
import type { FileListing } from '../../machine/backup-machine.js';
import { listedFiles_max } from '../../machine/backup-machine.js';
import type { TaskOf } from '../job.js';
import { folderInSnapshot } from '../job.js';
import type { Restic } from './restic.js';

/** As `restic ls --json` has it. */
export interface ResticNode {
  path: string;
  type: string;
  size?: number;
  permissions: string;
  mtime: string;
}

export const pathInSnapshot = (volume: string, path: string): string =>
  folderInSnapshot(volume) + (path === '/' ? '' : path);

/** Visits the path, and its entries if it is a directory. Throws if the snapshot lacks it: restic would succeed. */
export async function visitFiles(
  restic: Restic,
  { snapshotID, volume, path }: Omit<FileListing, 'offset'>,
  flags: string[],
  visit: (node: ResticNode) => void,
): Promise<void> {
  const top = pathInSnapshot(volume, path);
  let isFound = false;
  const onMessage = (said: unknown) => {
    const node = said as ResticNode;
    if (node.path === undefined || !isPathWithin(node.path, top)) return;
    isFound = true;
    visit(node);
  };
  restic.check(await restic.run(['ls', '--no-lock', ...flags, '--', snapshotID, top], { onMessage }), 'read');
  if (isFound) return;
  throw new ShoalError(
    'not-found',
    `the snapshot ${snapshotID.slice(0, 8)} has no ${path} in ${volume}; paths begin at the top of the volume, and do not follow symbolic links. An older snapshot may have it: list them with "shoal volume backups", and add --snapshot ID`,
  );
}

/**
 * Reads all directories below the paths into restic's cache, and throws unless they are safe to restore. restic 0.18 empties a directory that it cannot
 * read, and writes through a symbolic link that has the name of another entry.
 */
export async function requireSoundTree(restic: Restic, snapshotID: string, paths: readonly string[]): Promise<void> {
  // Directories are listed depth first and in order, so entries with one name follow each other at their depth.
  const lastByDepth: ResticNode[] = [];
  let duplicate: string | undefined;
  const onMessage = (said: unknown) => {
    const node = said as ResticNode;
    if (node.path === undefined) return;
    const depth = node.path.split('/').length;
    const last = lastByDepth[depth];
    if (last?.path === node.path && [last.type, node.type].includes('symlink')) duplicate ??= node.path;
    lastByDepth[depth] = node;
  };
  const args = ['ls', '--no-lock', '--recursive', '--', snapshotID, ...paths];
  restic.check(await restic.run(args, { onMessage }), 'restore from');
  if (duplicate === undefined) return;
  throw new ShoalError(
    'failed-precondition',
    `the snapshot ${snapshotID.slice(0, 8)} is invalid: it has a symbolic link and another entry at ${restic.describe(duplicate)}`,
  );
}

export async function listSnapshotFiles(restic: Restic, task: TaskOf<'files'>): Promise<void> {
  const Files: SnapshotFile[] = [];
  let position = 0;
  await visitFiles(restic, task, [], ({ path, type, permissions: Mode, size: Size = 0, mtime: ModifiedAt }) => {
    if (type === 'dir' && path === pathInSnapshot(task.volume, task.path)) return;
    if (position++ >= task.offset && Files.length < listedFiles_max)
      Files.push({ Path: path.slice(folderInSnapshot(task.volume).length), Mode, Size, ModifiedAt });
  });
  restic.report({ is: 'finding', finding: { Files } });
}
