import { kindsOf } from '../../../manager/volumes/host-directories.js';
import { volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';

/** Backups, copies and moves take a single file only if it belongs to a project. */
export const isDataFile = (view: View, path: string): boolean => kindsOf(view, path).has('data-file');

export const dataFileAdvice = 'keep the file in a mounted directory or volume';

/** What makes an unmanaged host path part of backups, copies and moves, as a clause. */
export const inclusionAdvice = (view: View, path: string): string =>
  isDataFile(view, path) ? dataFileAdvice : `list it in the label ${volumeDirectoriesLabel}`;
