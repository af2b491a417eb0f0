import { kindsOf } from '../../../manager/volumes/host-directories.js';
import type { Task } from '../../../model/types.js';
import { volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { uploadOf } from '../../../model/volume/project-mounts.js';
import type { View } from '../../../store/view.js';

/** Backups, copies and moves take a single file only if it belongs to a project. */
export const isDataFile = (view: View, path: string): boolean => kindsOf(view, path).has('data-file');

export const dataFileAdvice = 'keep the file in a mounted directory or volume';

/** What makes an unmanaged host path part of backups, copies and moves, as a clause. */
export const inclusionAdvice = (view: View, path: string): string =>
  isDataFile(view, path) ? dataFileAdvice : `list it in the label ${volumeDirectoriesLabel}`;

/** Whether a writable bind mount is an uploaded file, a configuration file or a socket. One that was empty or binary counts as data. */
export function holdsNoData(view: View, { Spec }: Task, path: string, target: string): boolean {
  if (isDataFile(view, path)) return false;
  const kinds = kindsOf(view, path);
  if (uploadOf(Spec!, target)?.isFile) return true;
  return kinds.has('file') || kinds.has('special');
}
