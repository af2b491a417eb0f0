import type { BackupRepository, PasswordRotation, Secret, Service } from '../../../../model/types.js';
import { cleanPath } from '../../../../model/volume/directories.js';
import type { View } from '../../../../store/view.js';
import { stateSubject } from '../cluster-state.js';
import { isFolder } from '../labels.js';
import { passphraseOf } from '../state-snapshots.js';
import { isInRepositoryOf, repositoryCheckID } from '../verification/checks.js';
import { currentRepositoryOf } from '../verification/wanted-checks.js';
import { fitManagerID, fitNodeID, isManager } from '../working-nodes.js';
import { hasStatePassword } from './worker-keys.js';

/** A cluster has one rotation at a time: two could remove each other's keys. */
export const rotationID = 'password-rotation';

export interface LabelledRepository {
  /** Changes with its first backup, which may create it with the old password. */
  key: string;
  Repository: BackupRepository;
  NodeID: string;
  hasBackups: boolean;
}

/** One for each backup that labels ask for. `view`: the whole state. */
export function labelledRepositories(view: View): LabelledRepository[] {
  return [...view.list('VolumeBackup')].flatMap((record) => {
    const Repository = record.Location && currentRepositoryOf(view, record);
    if (!Repository) return [];
    const ownNodeID = record.NodeID || record.LastGood?.NodeID || stateSubject(view).NodeID;
    const needsManager = hasStatePassword(view, Repository) && !isManager(view, ownNodeID);
    const NodeID = (needsManager && fitManagerID(view)) || fitNodeID(view, ownNodeID, isFolder(Repository.Location));
    const hasBackups = isInRepositoryOf(record, record.LastGood);
    const key = `${repositoryCheckID(Repository.Location, NodeID)} ${hasBackups || record.Last?.ID}`;
    return { key, Repository, NodeID, hasBackups };
  });
}

export const rotatedRepositories = (
  view: View,
  { SecretIDs }: Pick<PasswordRotation, 'SecretIDs'>,
): LabelledRepository[] =>
  labelledRepositories(view).filter(({ Repository }) => SecretIDs.includes(Repository.PasswordSecretID));

export const hasPassword = (secret: Secret | undefined, password: Uint8Array): boolean =>
  Boolean(secret?.Spec) && passphraseOf(secret!.Spec!.Data) === passphraseOf(password);

/** The secret, and those with its password that open one of the same repositories, which would otherwise be locked out. */
export function linkedSecrets(view: View, secret: Secret): string[] {
  const alike = labelledRepositories(view)
    .map(({ Repository }) => Repository)
    .filter(({ PasswordSecretID }) => hasPassword(view.get('Secret', PasswordSecretID), secret.Spec!.Data));
  const ids = new Set([secret.ID]);
  for (const id of ids) {
    const locations = alike.filter((one) => one.PasswordSecretID === id).map(({ Location }) => cleanPath(Location));
    for (const one of alike) if (locations.includes(cleanPath(one.Location))) ids.add(one.PasswordSecretID);
  }
  return [...ids];
}

export const isRotated = ({ OtherPassword }: PasswordRotation): boolean => OtherPassword.length === 0;

/** A secret that labels name for the repository, and that has the password. */
export const findLabelledSecret = (view: View, location: string, password: Uint8Array): Secret | undefined =>
  labelledRepositories(view)
    .filter(({ Repository }) => cleanPath(Repository.Location) === cleanPath(location))
    .map(({ Repository }) => view.get('Secret', Repository.PasswordSecretID))
    .find((secret) => hasPassword(secret, password));

export const findMountingService = (view: View, secretIDs: readonly string[]): Service | undefined =>
  [...view.list('Service')].find(({ Spec }) =>
    Spec?.TaskTemplate?.ContainerSpec?.Secrets.some(({ SecretID }) => secretIDs.includes(SecretID)),
  );
