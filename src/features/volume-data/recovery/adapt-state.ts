// Changes to the state from a backup, made before any manager runs with it.

import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { newID } from '../../../model/ids.js';
import { outageOf, poweredOffLabel } from '../../../model/node/powered-off.js';
import type { Random } from '../../../model/random.js';
import type { BackupAccess, BackupSnapshot, OperationInit } from '../../../model/types.js';
import { parseAnonymousName } from '../../../model/volume/aliases.js';
import type { ObjectKind } from '../../../store/kinds.js';
import type { View } from '../../../store/view.js';
import { clusterBackupLabels } from '../backups/cluster-labels.js';
import { backupLabels } from '../backups/labels.js';
import { nextAfter, overdueAfter } from '../backups/planned-runs.js';
import { endRun } from '../backups/runs.js';
import { isClusterState, passphraseOf } from '../backups/state-snapshots.js';

export interface RestoreSource {
  location: string;
  access: BackupAccess;
  isRehearsal: boolean;
}

const removeAll = (view: View, ...kinds: ObjectKind[]): OperationInit[] =>
  kinds.flatMap((Kind) => [...view.list(Kind)].map(({ ID }) => ({ Action: 'remove', Kind, ID })));

/** The cluster reaches its repository as the restore did: since the backup it may have moved, or got other credentials. */
export function adoptRepository(
  view: View,
  { location, access, isRehearsal }: RestoreSource,
  state: BackupSnapshot,
  now: number,
  random: Random,
): OperationInit[] {
  const cluster = view.cluster()!;
  const { repository, password, credentials } = clusterBackupLabels;
  const Labels = { ...cluster.Spec?.Labels, [repository.name]: location };
  if (access.Image !== backupLabels.image.read(Labels)) Labels[backupLabels.image.name] = access.Image;
  if (access.UsesHostNetwork) Labels[backupLabels.network.name] = 'host';
  const operations = isRehearsal ? removeAll(view, 'Receiver', 'Delivery') : [];
  for (const [{ name, flag }, Data] of [
    [password, access.Password],
    [credentials, access.Credentials],
  ] as const) {
    const stored = view.byName('Secret', Labels[name] ?? '')?.Spec?.Data ?? Buffer.alloc(0);
    if (Data.length === 0 || passphraseOf(stored) === passphraseOf(Data)) continue;
    const ID = newID(random);
    Labels[name] = `${flag}-${ID.slice(0, 8)}`;
    operations.push({ Action: 'create', Secret: { ID, Spec: { Name: Labels[name], Data } } });
  }
  for (const record of view.list('VolumeBackup')) {
    const times = { NextAt: nextAfter(record, now), OverdueAt: overdueAfter(record, now) };
    // The state was saved in the middle of its own run.
    const saved = { SnapshotID: state.ID, Size: state.Size };
    const ended =
      isClusterState(record) && record.Run ? endRun(record, record.Run, Date.parse(state.Time), saved) : record;
    operations.push(updateIfUnchanged('VolumeBackup', { ...ended, ...times, Run: null }));
  }
  return [
    ...operations,
    ...removeAll(view, 'Recovery'),
    updateIfUnchanged('Cluster', { ...cluster, Spec: { ...cluster.Spec, Labels }, IsRehearsal: isRehearsal }),
  ];
}

/** The nodes stay, as down, so that tasks wait for their data, but not for the tasks there. They lose their addresses, so that nothing calls them. */
export function markNodesLost(view: View): OperationInit[] {
  const Status = { State: 'down' } as const;
  return [
    ...[...view.list('Node')].map((node) => {
      const Labels = { ...node.Spec?.Labels, [poweredOffLabel.name]: outageOf(node) };
      return updateIfUnchanged('Node', { ...node, Spec: { ...node.Spec, Labels } });
    }),
    ...[...view.list('Node')].map(({ ID }) => ({ Action: 'observe', ID, Node: { ID, Status } })),
    ...removeAll(view, 'VolumeChange', 'VolumeWork', 'VolumeCopy', 'Lease', 'ClusterUpgrade', 'ManagerReport'),
    ...[...view.list('VolumeLocation')]
      .filter(({ Volume }) => parseAnonymousName(Volume))
      .map((location) => updateIfUnchanged('VolumeLocation', { ...location, IsKept: true })),
  ];
}
