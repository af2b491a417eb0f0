// The cluster's backup password also decrypts its state, and so every secret. A worker therefore gets a key that is derived from the password, and that
// opens only the repository. Its work waits until a manager has added that key there.

import { isDeepStrictEqual } from 'node:util';
import { type Controller, type FeatureController, transactionsOf } from '../../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import { featureLevelOf, newestLevel } from '../../../../model/feature-level.js';
import { newID } from '../../../../model/ids.js';
import type { Random } from '../../../../model/random.js';
import { isRehearsal } from '../../../../model/recovery.js';
import type { BackupRepository, OperationInit, VolumeWork } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { removeWork } from '../../changes/progress.js';
import { hasWorkEnded } from '../../work/states.js';
import { clusterBackupSettings } from '../cluster-labels.js';
import { passphraseOf, stateName } from '../state-snapshots.js';
import { fitManagerID, isManager, whyNodeUnfit } from '../working-nodes.js';
import { isOldPassword } from './old-passwords.js';

export const workerKeyAction = 'add-worker-key';

/** Whether the repository's password may decrypt a backup of the cluster's state, also an earlier one. A service may name it too, or a copy of it. */
export function hasStatePassword(view: View, { PasswordSecretID }: BackupRepository): boolean {
  const own = view.get('Secret', PasswordSecretID)?.Spec?.Data;
  const { password, passphrase } = clusterBackupSettings(view.cluster()?.Spec?.Labels);
  const lastUsedID = view.get('VolumeBackup', stateName)?.LastGood?.Repository?.PasswordSecretID;
  if (!own || !(password ?? lastUsedID) || featureLevelOf(view.cluster()) < newestLevel) return false;
  return [...view.list('Secret')]
    .filter(
      ({ ID, Spec }) => ID === lastUsedID || [password, passphrase].includes(Spec!.Name) || isOldPassword(Spec!.Name),
    )
    .some(({ Spec }) => passphraseOf(Spec!.Data) === passphraseOf(own));
}

export const repositoryOfWork = ({ Repository, Restore }: VolumeWork): BackupRepository | undefined =>
  Repository ?? Restore?.Repository ?? undefined;

/** A rehearsal changes no repository, so its workers have the keys that the real cluster has added. */
export function awaitsWorkerKey(view: View, work: VolumeWork): boolean {
  const repository = repositoryOfWork(work);
  if (!repository || work.Status || work.HasWorkerKey || work.Action === workerKeyAction) return false;
  return !isManager(view, work.NodeID) && !isRehearsal(view.cluster()) && hasStatePassword(view, repository);
}

/** A dry run has no nodes that would do the work. */
export const createWorkerKeyController: FeatureController = ({ monotonic_ms }) => monotonic_ms && workerKeyController;

export const workerKeyController: Controller = {
  name: 'worker keys',
  concerns: ({ kind }, view) => ['VolumeWork', 'Node', 'Cluster'].includes(kind) && view.count('VolumeWork') > 0,
  plan(view, now, random) {
    const transactions = transactionsOf('reconcile', now, nextStep(view, random));
    return transactions.length === 0 ? { transactions } : { transactions, wakeAt: now };
  },
};

const mayCreate = ({ Backup, Action }: VolumeWork): boolean =>
  ['backup', workerKeyAction].includes(Action) && !Backup?.ExpectsRepository;

/** One addition at a time for each repository: restic tries only 20 keys, and simultaneous additions would each store one. */
function nextStep(view: View, random: Random): OperationInit[] {
  const works = [...view.list('VolumeWork')];
  const additions = works.filter(({ Action }) => Action === workerKeyAction);
  const waiting = works.filter((work) => awaitsWorkerKey(view, work));
  for (const addition of additions) {
    const served = waiting.filter(
      (work) =>
        isDeepStrictEqual(repositoryOfWork(work), addition.Repository) && (mayCreate(addition) || !mayCreate(work)),
    );
    if (hasWorkEnded(addition.Status)) return [removeWork(addition), ...served.map((work) => release(work, addition))];
    if (served.length === 0 || whyNodeUnfit(view, addition.NodeID)) return [removeWork(addition)];
  }
  const locations = additions.map(({ Repository }) => Repository!.Location);
  const next = waiting.find((work) => !locations.includes(repositoryOfWork(work)!.Location));
  const NodeID = fitManagerID(view);
  if (next === undefined || NodeID === undefined) return [];
  const [Repository, Backup] = [repositoryOfWork(next)!, { ExpectsRepository: !mayCreate(next) }];
  return [{ Action: 'create', VolumeWork: { ID: newID(random), Action: workerKeyAction, NodeID, Repository, Backup } }];
}

/** After a failure the work is still tried, because an existing repository may have the key. */
function release(work: VolumeWork, { Status }: VolumeWork): OperationInit {
  const outcome = Status!.State === 'failed' && mayCreate(work) ? { Status } : { HasWorkerKey: true };
  return updateIfUnchanged('VolumeWork', { ...work, ...outcome });
}
