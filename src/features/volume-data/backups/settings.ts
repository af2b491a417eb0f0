import { ShoalError } from '../../../model/errors.js';
import type { LabelMap } from '../../../model/labels/label-row.js';
import { secretNamesFor, stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type { BackupRepository, BackupRun, Secret, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from './labels.js';

/** What a run saves, and where. */
export type RunSettings = Pick<BackupRun, 'Command' | 'Keep'> & { Repository: BackupRepository };

/** Throws `failed-precondition` if a secret cannot be used. `view`: the whole state. */
export function settingsOf(view: View, { Spec }: Service): RunSettings {
  const labels = Spec?.Labels ?? {};
  const [password = '', credentials] = [backupLabels.password.read(labels), backupLabels.credentials.read(labels)];
  const Repository = {
    Location: backupLabels.repository.read(labels) ?? '',
    PasswordSecretID: labelledSecretID(view, labels, password),
    CredentialsSecretID: credentials === undefined ? '' : labelledSecretID(view, labels, credentials),
  };
  return { Repository, Command: backupLabels.command.read(labels) ?? [], Keep: backupLabels.keep.read(labels) ?? {} };
}

/** A service of a stack never gets the secret of another stack, whoever has set its labels, and whenever that secret was created. */
function labelledSecretID(view: View, labels: LabelMap, name: string): string {
  const stack = labels[stackLabel] ?? '';
  const [secret] = secretNamesFor(labels, name).flatMap((one) => view.byName('Secret', one) ?? []);
  if (secret !== undefined && (stack === '' || [stack, ''].includes(stackOf(secret)))) return usableSecretID(secret);
  const where = stack === '' ? '' : ` in the stack ${stack}, or outside of stacks`;
  throw new ShoalError('failed-precondition', `there is no secret ${name}${where}`);
}

export function usableSecretID({ ID, Spec }: Secret): string {
  if (!Spec?.Driver?.Name && !Spec?.Templating?.Name) return ID;
  throw new ShoalError(
    'failed-precondition',
    `the secret ${Spec.Name} has a driver or is a template; backups need a plain one`,
  );
}
