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
