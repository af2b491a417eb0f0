import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { nodeReferenceByID } from '../../../model/node/node-names.js';
import type { Random } from '../../../model/random.js';
import type { BackupRepository, BackupRun, OperationInit, Volume, VolumeBackup } from '../../../model/types.js';
import { volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { recordOf } from './controller.js';
import { isHostPathBackup } from './host-paths.js';
import { backupLabels } from './labels.js';
import { clearPartlyRestored } from './partial-restores.js';
import { withLabels } from './planned-runs.js';
import { obstacleTo } from './runs.js';
import { backupLabelsOf, type RunSettings, settingsOf, usesClusterSettings } from './settings.js';
import { isDumpOnly, Subjects } from './subjects.js';
import { isRetentionSuspended } from './verification/checks.js';

/** What is undefined comes from the labels of the volume's service. */
export interface BackupRequest {
  volume: Volume;
  repository?: BackupRepository | undefined;
  /** Empty: the files. */
  command?: string[] | undefined;
  keep?: Record<string, number> | undefined;
  isAccepted?: boolean;
  /** Such a caller has no other way to remove snapshots from the cluster's repository, so its retention applies to what such callers have saved. */
  isByStackToken?: boolean;
}

/**
 * A run by hand; no operations if the same is under way. One that goes elsewhere or saves something else than the labels say has a record of its own, and
 * does not get their retention. Throws with the reason why it cannot be made. `view`: the whole state.
 */
export function requestBackup(
  view: View,
  request: BackupRequest,
  now_ms: number,
  random: Random,
): { record: VolumeBackup; operations: OperationInit[] } {
  const name = nameOfVolume(request.volume);
  const { subject, labelled } = new Subjects(view).ofVolume(request.volume);
  const labels = backupLabelsOf(view, labelled?.service.Spec);
  const Repository = request.repository ?? (labelled && settingsOf(view, labelled.service).Repository);
  if (Repository === undefined) throw noRepositoryError(name);
  const usualCommand = labelled && isHostPathBackup(labelled.subject) ? [] : (backupLabels.command.read(labels) ?? []);
  const Command = request.command ?? usualCommand;
  if (Command.length === 0 && isDumpOnly(view, subject))
    throw new ShoalError(
      'failed-precondition',
      `${subject.ServiceName} has no volume to back up: give --command, or list its host directories in the label ${volumeDirectoriesLabel}`,
    );
  const isUsual =
    labelled !== undefined && request.repository === undefined && isDeepStrictEqual(Command, usualCommand);
  const isInClusterRepository = labelled && !request.repository && usesClusterSettings(labelled.service.Spec);
  const IsByStackToken = !isUsual && request.isByStackToken && isInClusterRepository;
  const hasRetention = isUsual || (IsByStackToken && !isRetentionSuspended(view, recordOf(view, labelled.subject)));
  const settings = {
    Repository,
    Command,
    Keep: request.keep ?? (hasRetention ? backupLabels.keep.read(labels) : {}) ?? {},
  };
  const known = isUsual ? withLabels(recordOf(view, labelled.subject), labels, now_ms) : recordOf(view, subject);
  const IsAccepted = request.isAccepted ?? false;
  if (known.Run?.IsAccepted === IsAccepted && isSame(known.Run, settings)) return { record: known, operations: [] };
  if (known.Run) {
    const cancel = `shoal volume backup --cancel --node ${nodeReferenceByID(view, known.NodeID)} ${name}`;
    throw new ShoalError(
      'conflict',
      `another backup of ${name} is in progress: wait for it to finish, or cancel it with "${cancel}"`,
    );
  }
  const obstacle = obstacleTo(view, known);
  if (obstacle !== undefined) throw new ShoalError('failed-precondition', `cannot back up ${name}: ${obstacle}`);
  const Run = complete('BackupRun', { ID: newID(random), RequestedAt: new Date(now_ms).toISOString(), ...settings });
  const record = { ...known, Run: { ...Run, IsAccepted, ...(IsByStackToken && { IsByStackToken }) } };
  const accepted = IsAccepted ? clearPartlyRestored(view, known.NodeID, known.Volumes) : [];
  return { record, operations: [...writeRecord(record), ...accepted] };
}

export function writeRecord(record: VolumeBackup): OperationInit[] {
  return record.Version
    ? [updateIfUnchanged('VolumeBackup', record)]
    : [
        { Action: 'check', Kind: 'VolumeBackup', ID: record.ID, ExpectedVersion: 0 },
        { Action: 'create', VolumeBackup: record },
      ];
}

function isSame({ Repository, Command, Keep, IsCancelled }: BackupRun, settings: RunSettings): boolean {
  const plain = (one: Pick<BackupRun, keyof RunSettings>) => [{ ...one.Repository }, one.Command, { ...one.Keep }];
  return !IsCancelled && isDeepStrictEqual(plain({ Repository, Command, Keep }), plain(settings));
}

export function noRepositoryError(volume: string): ShoalError {
  const whose = volume === '' ? 'no service' : `no service with the volume ${volume}`;
  return new ShoalError(
    'invalid-argument',
    `${whose} has the label ${backupLabels.repository}: give --repository and --password-secret`,
  );
}
