import { isDeepStrictEqual } from 'node:util';
import { ShoalError } from '../../../model/errors.js';
import type { LabelMap } from '../../../model/labels/label-row.js';
import { volumePlacementOf } from '../../../model/service/local-volumes.js';
import { secretNamesFor, stackLabel, stackOf } from '../../../model/service/stack-label.js';
import type { BackupRepository, BackupRun, Secret, Service, ServiceSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { clusterBackupLabels, clusterBackupSettings } from './cluster-labels.js';
import { backupLabels, hasBackups, inherited, isFolder } from './labels.js';

/** What a run saves, and where. */
export type RunSettings = Pick<BackupRun, 'Command' | 'Keep'> & { Repository: BackupRepository };

/** It is backed up if the cluster is, and has not asked for it: having no data is no fault of it. */
export const isCoveredImplicitly = (spec: ServiceSpec | null | undefined): boolean =>
  backupLabels.times.read(spec?.Labels) === undefined;

export const usesClusterSettings = (spec: ServiceSpec | null | undefined): boolean =>
  (backupLabels.times.read(spec?.Labels) ?? inherited) === inherited;

/** Whether backups can have the service's volumes. */
export const canBeCovered = (spec: ServiceSpec): boolean =>
  !spec.Mode?.GlobalJob && volumePlacementOf(spec.Labels) !== 'ignore';

/** Whether the backups of `spec` give `other` all that its own would, for data that both have. */
export function backupMakesRedundant(spec: ServiceSpec, other: ServiceSpec): boolean {
  if (stackOf({ Spec: spec }) !== stackOf({ Spec: other })) return false;
  if (isCoveredImplicitly(other)) return usesClusterSettings(spec);
  const settingsIn = ({ Labels }: ServiceSpec) =>
    Object.fromEntries(Object.entries(Labels).filter(([name]) => name.startsWith(backupLabels.times.name)));
  return isDeepStrictEqual(settingsIn(spec), settingsIn(other));
}

/** The effective labels of a service: its own, with the cluster's settings under the names of a service's. Undefined if it has no backups. */
export function backupLabelsOf(view: View, spec: ServiceSpec | null | undefined): LabelMap | undefined {
  if (!spec || !usesClusterSettings(spec)) return hasBackups(spec?.Labels) ? spec?.Labels : undefined;
  const cluster = view.cluster();
  if (!cluster?.Spec?.Labels[clusterBackupLabels.times.name] || !canBeCovered(spec)) return undefined;
  const { passphrase: _, ...settings } = clusterBackupSettings(cluster.Spec.Labels);
  const renamed = Object.entries(settings).map(([key, text]) => [
    backupLabels[key as keyof typeof settings].name,
    text,
  ]);
  return { ...spec.Labels, ...Object.fromEntries(renamed) };
}

/** Throws `failed-precondition` if a secret cannot be used. `view`: the whole state. */
export function settingsOf(view: View, { Spec }: Service): RunSettings {
  const labels = backupLabelsOf(view, Spec) ?? {};
  const [password = '', credentials] = [backupLabels.password.read(labels), backupLabels.credentials.read(labels)];
  const Repository = usesClusterSettings(Spec)
    ? clusterRepository(view)
    : {
        Location: backupLabels.repository.read(labels) ?? '',
        PasswordSecretID: labelledSecretID(view, labels, password),
        CredentialsSecretID: credentials === undefined ? '' : labelledSecretID(view, labels, credentials),
      };
  return { Repository, Command: backupLabels.command.read(labels) ?? [], Keep: backupLabels.keep.read(labels) ?? {} };
}

/** Throws `failed-precondition` if the cluster's labels are incomplete, or a secret cannot be used. `view`: the whole state. */
export function clusterRepository(view: View, labels = view.cluster()?.Spec?.Labels): BackupRepository {
  const { repository: Location, password, credentials } = clusterBackupSettings(labels);
  if (Location === undefined || password === undefined || (credentials === undefined && !isFolder(Location)))
    throw new ShoalError(
      'failed-precondition',
      'cluster backups need --backup-repository, --backup-password and, for S3 or SFTP, --backup-credentials',
    );
  const CredentialsSecretID = credentials === undefined ? '' : clusterSecretID(view, credentials);
  return { Location, PasswordSecretID: clusterSecretID(view, password), CredentialsSecretID };
}

/** Never that of a stack, whose token could read or replace it. */
export function clusterSecretID(view: View, name: string): string {
  const secret = view.byName('Secret', name);
  if (secret !== undefined && stackOf(secret) === '') return usableSecretID(secret);
  throw new ShoalError('failed-precondition', `there is no secret ${name} outside of stacks`);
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
