import type { ClusterEffects } from '../../../api/objects/cluster-effects.js';
import { hasOldDefault } from '../../../model/defaults/settings.js';
import { volumeLossLabel } from '../../../model/service/local-volumes.js';
import { quoteShellWord } from '../../../model/shell-words.js';
import type { SwarmSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { volumeDataLabels } from '../labels.js';
import { clusterBackupLabels } from './cluster-labels.js';
import { backupLabels } from './labels.js';
import { verificationLabels } from './verification/labels.js';

const rows = [
  volumeLossLabel,
  volumeDataLabels.anonymous,
  backupLabels.keepWithin,
  backupLabels.defaultTimeout,
  verificationLabels.checkSchedule,
];

/** Tells the owner of an upgraded cluster who sets up cluster backups which of the guide's safeguards are off. */
export function saferDefaultsEffects(view: View, { Labels }: SwarmSpec): ClusterEffects {
  const [cluster, { name }] = [view.cluster(), clusterBackupLabels.times];
  const isSetUp = name in Labels && cluster?.Spec?.Labels[name] === undefined;
  const flags = rows
    .filter((row) => isSetUp && !(row.name in Labels) && hasOldDefault(row.setting!, cluster))
    .map((row) => `--${row.flag} ${quoteShellWord(row.default!)}`);
  const warning = `this cluster has kept the defaults of an earlier version, which give less protection against data loss. To use the current defaults, run: shoal swarm update ${flags.join(' ')}`;
  return { changes: [], warnings: flags.length > 0 ? [warning] : [] };
}
