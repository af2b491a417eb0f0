import type { Controller, FeatureController } from '../../../../manager/controllers/controller.js';
import { updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import type { Random } from '../../../../model/random.js';
import { isRehearsal } from '../../../../model/recovery.js';
import type { OperationInit, PasswordRotation } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { removeWork } from '../../changes/progress.js';
import { hasWorkEnded } from '../../work/states.js';
import { stateName } from '../state-snapshots.js';
import { whyNodeUnfit } from '../working-nodes.js';
import { oldPasswordSecret } from './old-passwords.js';
import { findLabelledSecret, isRotated, rotatedRepositories, rotationID } from './rotation.js';

// The secrets open every repository at every moment:
// 1. Each repository gets a key for the new password.
// 2. The secrets get the new password, and keep their names, so that stack files and rollbacks stay valid.
// 3. The cluster state is backed up: its last backup has the old password, and may be encrypted with it.
// 4. Each repository loses the keys of the old password.

/** A dry run has no nodes that would do the work. */
export const createPasswordRotationController: FeatureController = ({ monotonic_ms }) =>
  monotonic_ms && passwordRotationController;

export const passwordRotationController: Controller = {
  name: 'password rotation',
  concerns: ({ kind }, view) => kind !== 'Task' && activeRotation(view) !== undefined,
  plan(view, now, random) {
    const [rotation, Time] = [activeRotation(view), new Date(now).toISOString()];
    const Operations = rotation ? advanceRotation(view, rotation, Time, random) : [];
    return Operations.length === 0
      ? { transactions: [] }
      : { transactions: [{ Origin: 'reconcile', Time, Operations }], wakeAt: now };
  },
};

function activeRotation(view: View): PasswordRotation | undefined {
  const rotation = view.get('PasswordRotation', rotationID);
  return rotation?.Error === '' && !isRotated(rotation) && !isRehearsal(view.cluster()) ? rotation : undefined;
}

function advanceRotation(view: View, rotation: PasswordRotation, Time: string, random: Random): OperationInit[] {
  const { Done, Target, SwitchedAt } = rotation;
  const update = (fields: Partial<PasswordRotation>) =>
    updateIfUnchanged('PasswordRotation', { ...rotation, ...fields });
  const work = view.get('VolumeWork', rotationID);
  if (work) {
    const failure = hasWorkEnded(work.Status) ? work.Status!.Err : whyNodeUnfit(view, work.NodeID);
    return failure === undefined
      ? []
      : [removeWork(work), update(failure ? { Error: failure } : { Done: [...Done, Target] })];
  }
  const state = view.get('VolumeBackup', stateName);
  if (SwitchedAt && state?.Location && (state.LastGood?.StartedAt ?? '') <= SwitchedAt) {
    if (state.Run || Date.parse(state.NextAt) <= Date.parse(Time)) return [];
    if (Target === stateName && state.Last?.SnapshotID === '')
      return [update({ Error: `the backup of the cluster state has failed: ${state.Last.Error}` })];
    return [update({ Target: stateName }), updateIfUnchanged('VolumeBackup', { ...state, NextAt: Time })];
  }
  const repositories = rotatedRepositories(view, rotation);
  const users = [...view.list('VolumeWork')].filter(
    (one) =>
      !hasWorkEnded(one.Status) && rotation.SecretIDs.includes((one.Restore ?? one).Repository?.PasswordSecretID ?? ''),
  );
  // Work keeps the password that it has begun with, and a first backup creates its repository with that.
  if (SwitchedAt ? users.some(({ CreatedAt }) => CreatedAt <= SwitchedAt) : hasFirstBackup(view, rotation)) return [];
  const pending = repositories.filter(({ key }) => !Done.includes(key));
  if (pending[0] === undefined)
    return SwitchedAt ? [update({ OtherPassword: Buffer.alloc(0) })] : switchSecrets(view, rotation, Time, random);
  const next = pending.find(({ NodeID }) => !whyNodeUnfit(view, NodeID));
  if (next === undefined) return [update({ Error: whyNodeUnfit(view, pending[0].NodeID)! })];
  const { key, NodeID, Repository, hasBackups: ExpectsRepository } = next;
  const lockedOut = SwitchedAt && findLabelledSecret(view, Repository.Location, rotation.OtherPassword);
  if (lockedOut)
    return [
      update({
        Error: `backups to ${Repository.Location} still use the old password, in the secret ${lockedOut.Spec?.Name}; give them a secret with the new one`,
      }),
    ];
  const Action = SwitchedAt ? 'remove-password' : 'add-password';
  return [
    update({ Target: key }),
    { Action: 'create', VolumeWork: { ID: rotationID, Action, NodeID, Repository, Backup: { ExpectsRepository } } },
  ];
}

const hasFirstBackup = (view: View, { SecretIDs }: PasswordRotation) =>
  [...view.list('VolumeWork')].some(
    ({ Action, Backup, Repository }) =>
      Action === 'backup' && !Backup?.ExpectsRepository && SecretIDs.includes(Repository!.PasswordSecretID),
  );

function switchSecrets(view: View, rotation: PasswordRotation, SwitchedAt: string, random: Random): OperationInit[] {
  const secrets = rotation.SecretIDs.flatMap((id) => view.get('Secret', id) ?? []);
  const OtherPassword = secrets[0]?.Spec?.Data ?? Buffer.alloc(0);
  const Secret = oldPasswordSecret(OtherPassword, random);
  return [
    { Action: 'create', Secret },
    ...secrets.map((secret) =>
      updateIfUnchanged('Secret', { ...secret, Spec: { ...secret.Spec, Data: rotation.OtherPassword } }),
    ),
    updateIfUnchanged('PasswordRotation', {
      ...rotation,
      OtherPassword,
      SwitchedAt,
      Done: [],
      OldSecretName: Secret.Spec.Name,
    }),
  ];
}
