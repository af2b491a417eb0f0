import type { FeatureStatus } from '../../../../manager/status/judgement.js';
import { newProblem } from '../../../../manager/status/judgement.js';
import { joinedNames } from '../../../../model/text.js';
import type { PasswordRotation, PasswordRotationInfo } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { clusterBackupSettings } from '../cluster-labels.js';
import { isRotated, rotatedRepositories, rotationID } from './rotation.js';

const Command = 'shoal volume rotate-password';

const remedyOf = ({ SwitchedAt }: PasswordRotation) =>
  `Backups go on with the ${SwitchedAt ? 'new' : 'old'} password. Keep both passwords, fix the cause, and continue:`;

export const passwordRotationStatus: FeatureStatus = {
  problems: (view) =>
    [...view.list('PasswordRotation')]
      .filter((rotation) => rotation.Error)
      .map((rotation) =>
        newProblem('backup-rotation-failed', '', {
          Severity: 'warning',
          Message: 'The rotation of the backup password has stopped',
          Details: rotation.Error,
          Remedy: remedyOf(rotation),
          Command,
        }),
      ),
};

export function describeRotation(view: View, rotation: PasswordRotation): PasswordRotationInfo {
  if (rotation.Error)
    return {
      State: 'failed',
      Message: `The rotation has stopped: ${rotation.Error}\n${remedyOf(rotation)} ${Command}`,
    };
  if (isRotated(rotation)) return { State: 'done', Message: outcomeText(view, rotation) };
  if (!view.get('VolumeWork', rotationID)) return { State: 'waiting', Message: 'waiting for backups' };
  return { State: 'running', Message: rotation.SwitchedAt ? 'removing the old password' : 'adding the new password' };
}

function outcomeText(view: View, rotation: PasswordRotation): string {
  const names = rotation.SecretIDs.flatMap((id) => view.get('Secret', id)?.Spec?.Name ?? []);
  const locations = new Set(rotatedRepositories(view, rotation).map(({ Repository }) => Repository.Location));
  const { password = '', passphrase = password } = clusterBackupSettings(view.cluster()?.Spec?.Labels);
  return [
    `Changed the password of ${joinedNames([...locations], 'and')}, and stored it in ${joinedNames(names, 'and')}.`,
    'Keep the new password outside the cluster. Other repositories still have the old one.',
    `The old password is kept in the secret ${rotation.OldSecretName}, which only admins can use.`,
    ...rotation.Abandoned.map(
      (location) => `A password of an unfinished rotation may still open ${location}: check with "restic key list".`,
    ),
    ...(names.includes(passphrase)
      ? ['Earlier snapshots of the cluster state need the old password as their passphrase.']
      : []),
  ].join('\n');
}
