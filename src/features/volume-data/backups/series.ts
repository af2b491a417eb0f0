import { parseAnonymousName } from '../../../model/volume/aliases.js';
import type { View } from '../../../store/view.js';
import { replicaName } from '../changes/group.js';
import { isGlobalSubject } from './global-services.js';
import type { BackupSubject } from './subjects.js';

const idLength = 8;

/**
 * The name under which snapshots are kept and forgotten together, such as `db.1:data+wal@k3j9x0ab`. It stays when the volumes move. It names the cluster,
 * so that the empty database of a new one pushes no snapshot of the former one out.
 */
export function seriesOf(view: View, subject: BackupSubject, isDump: boolean): string {
  // Anonymous volumes come and go with images, and a snapshot may lack them.
  const named = subject.Volumes.filter((name) => !parseAnonymousName(name));
  return `${ownerOf(view, subject)}:${(named.length > 0 ? named : subject.Volumes).join('+')}${isDump ? ':dump' : ''}${clusterPart(view)}`;
}

export const isOfCluster = (view: View, series: string): boolean => series.endsWith(clusterPart(view));

/** Such as `db.1`: the same in every cluster that has the service. */
export const ownerInSeries = (series: string): string => series.split(':', 1)[0]!;

const clusterPart = (view: View) => `@${view.cluster()?.ID.slice(0, idLength)}`;

/** Volumes without a replica that have one name, such as those of a global service, differ by their node alone. */
function ownerOf(view: View, subject: BackupSubject): string {
  if (isGlobalSubject(subject)) return `${subject.ServiceName}.node-${subject.NodeID.slice(0, idLength)}`;
  if (subject.ServiceName !== '') return replicaName(subject);
  const hasTwin = [...view.volumesNamed(subject.Volumes[0] ?? '')].some(
    ({ NodeID, IsGivenUp }) => NodeID !== subject.NodeID && !IsGivenUp,
  );
  return hasTwin ? `node-${subject.NodeID.slice(0, idLength)}` : 'volume';
}
