import type { Caller } from '../../../../api/access/caller.js';
import { requireRole } from '../../../../api/access/permissions.js';
import { limitedError } from '../../../../api/access/volume-rules.js';
import type { JSONBody } from '../../../../api/http/request-body.js';
import { resolveReference } from '../../../../api/objects/resolve-reference.js';
import { mountedNamesOf } from '../../../../api/volumes/mounted-names.js';
import { stackOfVolume } from '../../../../api/volumes/volume-stacks.js';
import { changesUnderWay } from '../../../../manager/volumes/changes.js';
import { nodeOrRemoved } from '../../../../manager/volumes/removed-nodes.js';
import { matchesStack } from '../../../../model/access/roles.js';
import { ShoalError } from '../../../../model/errors.js';
import { type LabelRow, valueProblem } from '../../../../model/labels/label-row.js';
import { abbreviatedNodeList } from '../../../../model/node/node-names.js';
import { stackOf } from '../../../../model/service/stack-label.js';
import type { BackupRepository, Node, Volume } from '../../../../model/types.js';
import { volumeNamesOf } from '../../../../model/volume/copies.js';
import { type View, wholeView } from '../../../../store/view.js';
import { hasImplicitName } from '../../mounts/resolve-names.js';
import { clusterBackupSettings, clusterSecretNames } from '../cluster-labels.js';
import { backupLabels, isFolder } from '../labels.js';
import { isOldPassword } from '../passwords/old-passwords.js';
import { noRepositoryError } from '../request.js';
import { backupLabelsOf, clusterRepository, settingsOf, usableSecretID, usesClusterSettings } from '../settings.js';
import { Subjects } from '../subjects.js';

// What requests about backups have in common. Views are the caller's.

/** A repository, and the stack through which the caller has it. */
export interface OpenedRepository {
  repository: BackupRepository;
  stack: string;
}

/** A field that is written as a label is; undefined if it is empty. */
export function fieldLike<T>(row: LabelRow<T>, body: JSONBody, name: string): T | undefined {
  const text = body.string(name);
  const problem = text === '' ? undefined : valueProblem(row, text);
  if (problem !== undefined) throw new ShoalError('invalid-argument', `${name}: ${problem}`);
  return text === '' ? undefined : row.parse(text);
}

/** Undefined if the request names none. It is never mixed with the labels, whose secrets the caller may have no right to send elsewhere. */
export function givenRepository(caller: Caller, view: View, body: JSONBody): OpenedRepository | undefined {
  const Location = fieldLike(backupLabels.repository, body, 'Repository');
  const [password, credentials] = [body.string('PasswordSecret'), body.string('CredentialsSecret')];
  if (Location === undefined && password === '' && credentials === '') return undefined;
  if (Location === undefined || password === '')
    throw new ShoalError('invalid-argument', 'give --repository and --password-secret together, or neither');
  if (Location.startsWith('sftp:') && credentials === '')
    throw new ShoalError(
      'invalid-argument',
      'SFTP needs --credentials-secret, with a private key and known_hosts lines',
    );
  if (isFolder(Location))
    requireRole(caller, 'admin', 'a repository in a directory, which gives access to the disk of a node,');
  const secret = resolveReference(view, 'Secret', password);
  const CredentialsSecretID = credentials && usableSecretID(resolveReference(view, 'Secret', credentials));
  const reserved = clusterSecretNames(view.cluster()?.Spec?.Labels);
  const secrets = [secret, view.get('Secret', CredentialsSecretID) ?? secret];
  if (secrets.map(({ Spec }) => Spec?.Name ?? '').some((name) => reserved.includes(name) || isOldPassword(name)))
    requireRole(caller, 'admin', "using a secret of the cluster's backups");
  if (caller.stack !== '' && !secrets.every((one) => matchesStack(caller.stack, stackOf(one))))
    throw limitedError(caller, 'the secrets of a repository must belong to one of them');
  return {
    repository: { Location, PasswordSecretID: usableSecretID(secret), CredentialsSecretID },
    stack: stackOf(secret),
  };
}

/** That of the services which back up the volume, or would mount one of its name; with the name '', that of all services. Throws unless it is one. */
export function labelledRepository(
  caller: Caller,
  view: View,
  name: string,
  volume: Volume | undefined,
): OpenedRepository {
  const all = wholeView(view);
  const own = volume && new Subjects(all).ofVolume(volume).labelled?.service;
  const found = [...view.list('Service')].filter(({ ID, Spec }) => {
    if (own !== undefined || !backupLabelsOf(view, Spec)) return ID === own?.ID;
    return (
      name === '' ||
      hasImplicitName(all, Spec!, name) ||
      mountedNamesOf(all, Spec).some((names) => names.includes(name))
    );
  });
  const withOwnRepository = found.filter(({ Spec }) => !usesClusterSettings(Spec));
  const services = caller.stack !== '' && withOwnRepository.length > 0 ? withOwnRepository : found;
  const locations = new Set(services.map(({ Spec }) => backupLabels.repository.read(backupLabelsOf(view, Spec))));
  if (services[0] === undefined && clusterSecretNames(view.cluster()?.Spec?.Labels).length > 0)
    return { repository: clusterRepository(all), stack: caller.stack };
  if (services[0] === undefined) throw noRepositoryError(name);
  if (locations.size === 1) return { repository: settingsOf(all, services[0]).Repository, stack: stackOf(services[0]) };
  const choices = `${name === '' ? 'a volume, or ' : ''}--repository and --password-secret`;
  throw new ShoalError(
    'invalid-argument',
    `services have several repositories (${[...locations].join(', ')}): give ${choices}`,
  );
}

/** The volume of this name that has current data, or had it last; undefined if there is none. `flag`: by which users choose its node. */
export function currentVolume(view: View, name: string, node: Node | undefined, flag: string): Volume | undefined {
  const found = currentVolumes(view, name).filter(({ NodeID }) => node === undefined || NodeID === node.ID);
  if (found.length <= 1) return found[0];
  const nodes = abbreviatedNodeList(found.flatMap(({ NodeID }) => nodeOrRemoved(view, NodeID) ?? []));
  throw new ShoalError('invalid-argument', `several nodes have a volume ${name} (${nodes}): choose one with ${flag}`);
}

/** Without those that were given up, and those that a change under way has created. */
export function currentVolumes(view: View, name: string): Volume[] {
  const targets = changesUnderWay(view)
    .filter((one) => one.FromNodeID !== one.ToNodeID && volumeNamesOf(one).includes(name))
    .map(({ ToNodeID }) => ToNodeID);
  return [...view.volumesNamed(name)].filter(({ NodeID, IsGivenUp }) => !IsGivenUp && !targets.includes(NodeID));
}

/** Whether a token that is limited to stacks reads the cluster's repository, of which only a part is its own. */
export const isSharedRepository = ({ stack }: Caller, view: View, { Location }: BackupRepository): boolean =>
  stack !== '' && Location === clusterBackupSettings(view.cluster()?.Spec?.Labels).repository;

export const isOwnVolume = ({ stack }: Caller, volume: Volume): boolean =>
  stack === '' || matchesStack(stack, stackOfVolume(volume, []));

/** Throws `forbidden` for volumes that an admin has only lent to the caller's stacks, and for those of others. */
export function requireOwnVolumes(caller: Caller, volumes: readonly Volume[]): void {
  if (volumes.every((volume) => isOwnVolume(caller, volume))) return;
  throw limitedError(caller, 'this concerns a volume outside these stacks; ask an admin');
}
