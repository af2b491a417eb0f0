import { hostPathOn, pinsHostPaths } from '../../../manager/volumes/host-directories.js';
import type { Task } from '../../../model/types.js';
import { uploadOf } from '../../../model/volume/project-mounts.js';
import { type View, wholeView } from '../../../store/view.js';

/** Whether a writable bind mount is an uploaded file, a configuration file or a socket. One that was empty or binary counts as data. */
export function holdsNoData(view: View, { Spec, ServiceName }: Task, path: string, target: string): boolean {
  const kinds = [...wholeView(view).list('NodePaths')].map(({ ID }) => hostPathOn(view, ID, path)?.Kind);
  if (kinds.includes('data-file')) return false;
  if (uploadOf(Spec!, target)?.isFile) return true;
  return pinsHostPaths(view, ServiceName) && (kinds.includes('file') || kinds.includes('special'));
}
