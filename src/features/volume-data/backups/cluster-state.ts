// The cluster's state is backed up like the dump of a service, on a manager. So it shares schedule, retries, retention, checks and status.

import { nodeImagesInUse } from '../../../manager/images/needed-images.js';
import { complete } from '../../../model/encoding/codec.js';
import type { NodeImage, Service, VolumeBackup } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { backupLabels } from './labels.js';
import { isClusterState, stateName } from './state-snapshots.js';
import type { BackupSubject } from './subjects.js';

/** Stands for the state where settings are read from a service. Its command only marks the run as a dump. */
export const stateService = (): Service =>
  complete('Service', { Spec: { Labels: { [backupLabels.command.name]: 'state' } } });

/** Any backup of a volume is followed by one of the state, which must not push out the one from before a mistake. */
export const stateKeepWithin_ms = 48 * 3_600_000;

export function stateSubject(view: View): BackupSubject {
  const managers = [...view.list('Node')].filter(({ RaftID }) => RaftID > 0);
  const ready = managers.filter(({ Status }) => Status?.State === 'ready');
  const last = view.get('VolumeBackup', stateName)?.Last;
  // It stays on one manager, until it fails there.
  const at = ready.findIndex(({ ID }) => ID === last?.NodeID) + (last?.SnapshotID ? 0 : 1);
  const NodeID = (ready[at] ?? ready[0] ?? managers[0])?.ID ?? '';
  return { ID: stateName, Stack: '', ServiceName: '', Slot: 0, Volumes: [stateName], NodeID };
}

/** A restore finds only the volumes that the state knows of. So the state follows their backups, and goes to a new repository at once. */
export function isStateBehind(view: View, record: VolumeBackup): boolean {
  if (!isClusterState(record)) return false;
  const { Last, Location } = record;
  if (Last === null || (Last.Repository?.Location ?? Location) !== Location) return true;
  return volumeRecordsBeside(view, record).some(
    ({ LastGood }) => LastGood !== null && LastGood.EndedAt > (Last.StartedAt || Last.EndedAt),
  );
}

/** A backup that hangs must not keep the state from being saved. */
const wait_ms_max = 10 * 60_000;

export function awaitsVolumeBackups(view: View, record: VolumeBackup, isDue: (at_ms: number) => boolean): boolean {
  if (!isClusterState(record) || !volumeRecordsBeside(view, record).some(({ Run }) => Run !== null)) return false;
  return !isDue(Date.parse(record.Run!.RequestedAt) + wait_ms_max);
}

const volumeRecordsBeside = (view: View, { ID, Location }: VolumeBackup) =>
  [...view.list('VolumeBackup')].filter((other) => other.ID !== ID && other.Location === Location);

export function imagesToSave(view: View, record: VolumeBackup): NodeImage[] {
  return isClusterState(record) ? nodeImagesInUse(view) : [];
}
