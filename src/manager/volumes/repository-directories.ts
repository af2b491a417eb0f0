import { cleanPath } from '../../model/volume/directories.js';
import { type View, wholeView } from '../../store/view.js';

/** The host paths of the backup repositories that are directories. */
export function repositoryDirectories(view: View): string[] {
  const all = wholeView(view);
  const repositories = [
    ...[...all.list('VolumeBackup')].flatMap((one) => [one, one.Run?.Repository, one.LastGood?.Repository]),
    ...[...all.list('VolumeChange')].map(({ Restore }) => Restore?.Repository),
  ];
  return [...new Set(repositories.flatMap((one) => (one?.Location.startsWith('/') ? cleanPath(one.Location) : [])))];
}
