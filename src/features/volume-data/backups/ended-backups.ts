import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { joinedNames } from '../../../model/text.js';
import type { VolumeBackup } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { backupLabelsOf, isCoveredImplicitly } from './settings.js';

const reported_days = 7;

/** Of services that have recently lost their backups without opting out: nobody may have read the warning of the deployment or rollback. */
export function endedBackups(view: View, now_ms: number): VolumeBackup[] {
  return [...view.list('VolumeBackup')].filter(({ ServiceName, DisabledAt }) => {
    const isRecent = now_ms - Date.parse(DisabledAt) < reported_days * 86_400_000;
    const spec = isRecent && view.byName('Service', ServiceName)?.Spec;
    return spec && isCoveredImplicitly(spec) && !backupLabelsOf(view, spec);
  });
}

export const endedBackupsStatus: FeatureStatus = {
  problems(view, now_ms) {
    const names = [...new Set(endedBackups(view, now_ms).map(({ ServiceName }) => ServiceName))].sort();
    if (names.length === 0) return [];
    const problem = newProblem('volume-backups-ended', names.join(), {
      Severity: 'warning',
      Message: `A change has disabled the backups of ${joinedNames(names, 'and')}`,
      Remedy: `Set the backup labels again; for a stack, in the stack file. If the change was intended, set the service label shoal.volume.backup=off. This warning expires after ${reported_days} days.`,
      Facts: { services: names.join() },
    });
    return [problem];
  },
};
