import { isDeepStrictEqual } from 'node:util';
import type { ClusterEffects } from '../../../api/objects/cluster-effects.js';
import type { SwarmSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { clusterBackupLabels, clusterBackupSettings, clusterSecretNames } from './cluster-labels.js';
import { manual } from './labels.js';
import { clusterRepository, clusterSecretID } from './settings.js';
import { validateScheduleLabel } from './validation.js';
import { verificationLabels } from './verification/labels.js';

/** Throws if changed settings cannot make backups. */
export function backupEffects(view: View, { Labels }: SwarmSpec): ClusterEffects {
  validateScheduleLabel('Spec', verificationLabels.checkSchedule, Labels);
  validateScheduleLabel('Spec', verificationLabels.clusterSchedule, Labels);
  const settings = clusterBackupSettings(Labels);
  const { times } = settings;
  if (isDeepStrictEqual(settings, clusterBackupSettings(view.cluster()?.Spec?.Labels)))
    return { changes: [], warnings: [] };
  if (times === undefined)
    return {
      changes: [],
      warnings: [
        'this disables the backups of the cluster state, and of all services without a repository of their own',
      ],
    };
  validateScheduleLabel('Spec', clusterBackupLabels.times, Labels, [manual]);
  const { Location } = clusterRepository(view, Labels);
  const secretIDs = clusterSecretNames(Labels).map((name) => clusterSecretID(view, name));
  const warnings = [...view.list('Service')]
    .filter(({ Spec }) =>
      Spec?.TaskTemplate?.ContainerSpec?.Secrets.some(({ SecretID }) => secretIDs.includes(SecretID)),
    )
    .map(
      ({ Spec }) =>
        `${Spec?.Name} mounts a secret of the cluster's backups: whoever may update that service can read it`,
    );
  const before = clusterBackupSettings(view.cluster()?.Spec?.Labels);
  if (times === manual && (before.times ?? manual) !== manual)
    warnings.push("this disables the cluster's scheduled backups");
  if ((before.repository ?? Location) !== Location)
    warnings.push(
      `this disables the backups to ${before.repository}; run "shoal swarm backup" to fill the new repository`,
    );
  if (before.repository === Location && before.password !== settings.password)
    warnings.push(
      'this does not change the password of the repository: see "shoal volume rotate-password --help". "shoal status" reports if the secret does not open it',
    );
  return { changes: [], warnings };
}
