import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import type { Problem } from '../../../model/status/report.js';
import type { Service } from '../../../model/types.js';
import { isDataPath, managedDirectoriesOf } from '../../../model/volume/directories.js';
import type { View } from '../../../store/view.js';
import { backupLabelsOf, isCoveredImplicitly } from '../backups/settings.js';
import { unmanagedMounts } from './left-out.js';

export const mountsStatus: FeatureStatus = {
  problems: (view) => [...view.list('Service')].flatMap((service) => leftOutProblem(view, service) ?? []),
};

/** Whoever sets a service's own backup labels is warned then. Under the cluster's setting nobody may have looked at this service. */
function leftOutProblem(view: View, { ID, Spec }: Service): Problem | undefined {
  if (!Spec || !isCoveredImplicitly(Spec) || !backupLabelsOf(view, Spec)) return undefined;
  const mounts = unmanagedMounts(view, Spec);
  if (mounts.length === 0) return undefined;
  // Only the node knows whether a path is a single file; a name with an extension probably is.
  const paths = mounts.map(({ source }) => source).filter((path) => isDataPath(path) && !/[^/]\.\w+$/.test(path));
  const directories = quoteShellWord([...managedDirectoriesOf(Spec.Labels), ...paths].join(','));
  return newProblem('volume-backup-incomplete', ID, {
    Severity: 'warning',
    Message: `The cluster's backups leave out writable mounts of ${Spec.Name}`,
    Details: mounts.map(({ source, target }) => `${source} at ${target}`).join(', '),
    Remedy:
      'If they need no backup, set --volume-backup to "cluster" (only its other data) or "off". An admin can include host directories, but not single files.',
    Command: paths.length === 0 ? '' : `shoal service update --volume-directories ${directories} ${Spec.Name}`,
    Facts: { service: Spec.Name },
  });
}
