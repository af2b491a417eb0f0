import { complete } from '../../../../model/encoding/codec.js';
import { ShoalError } from '../../../../model/errors.js';
import { clusterSetting } from '../../../../model/labels/cluster-setting.js';
import type { BackupCheck, BackupRepository, VolumeBackup } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { clusterBackupSettings } from '../cluster-labels.js';
import { backupLabels, optedOut } from '../labels.js';
import { nextAfter } from '../planned-runs.js';
import { backupLabelsOf, clusterRepository, settingsOf } from '../settings.js';
import { damageOf, isInRepositoryOf, locationOf, repositoryCheckID, testRestoreID } from './checks.js';
import { verificationLabels } from './labels.js';

/** By ID: a check for each repository that a backup has opened, and one for the test restores of each backup. Only those of labels have a schedule. */
export function wantedChecks(view: View, now: number): Map<string, BackupCheck> {
  const cluster = view.cluster()?.Spec?.Labels;
  const clusterZone = clusterBackupSettings(cluster).timezone ?? 'UTC';
  const wanted = new Map<string, BackupCheck>();
  const want = (ID: string, fields: Partial<BackupCheck>, schedule: string | undefined, Timezone = clusterZone) => {
    const stored = view.get('BackupCheck', ID);
    const isSame = stored?.Stack === fields.Stack && stored?.Repository?.Location === fields.Repository?.Location;
    const known =
      wanted.get(ID) ?? (isSame ? stored! : complete('BackupCheck', { ID, Version: stored?.Version ?? null }));
    const times = { Schedule: schedule === optedOut ? '' : (schedule ?? ''), Timezone };
    const isKept = isSame && stored!.Schedule === times.Schedule && stored!.Timezone === Timezone;
    wanted.set(ID, { ...known, ...fields, ...times, NextAt: isKept ? stored!.NextAt : nextAfter(times, now) });
  };
  // The last one of a repository decides its node and secrets: that of labels with the newest backup.
  const rank = ({ Location, LastGood }: VolumeBackup) => (Location ? Date.parse(LastGood?.EndedAt ?? '') || 1 : 0);
  for (const record of [...view.list('VolumeBackup')].sort((a, b) => rank(a) - rank(b))) {
    const { ID: BackupID, Stack, NodeID, Last, LastGood } = record;
    const labels = record.Location ? backupLabelsOf(view, view.byName('Service', record.ServiceName)?.Spec) : undefined;
    const Repository = currentRepositoryOf(view, record);
    if (!Repository || Repository.Location !== locationOf(record)) continue;
    const id = repositoryCheckID(Repository.Location, NodeID);
    const own = verificationLabels.schedule.read(labels);
    const schedule =
      labels && isInRepositoryOf(record, LastGood)
        ? (own ?? verificationLabels.clusterSchedule.read(cluster))
        : undefined;
    if (labels || !record.Location)
      want(
        testRestoreID(record),
        { BackupID, Stack, NodeID, Repository },
        schedule,
        own && backupLabels.timezone.read(labels),
      );

    const stored = view.get('BackupCheck', id);
    if (stored && !wanted.has(id)) wanted.set(id, stored);
    // Anybody can name a repository: only secrets that have opened it are used for its checks.
    if (![LastGood, record.Suspect, Last?.Damage ? Last : null].some((run) => isInRepositoryOf(record, run))) continue;
    const Damage = damageOf(view, record);
    const fields = { Stack: '', NodeID, Repository, ...(Damage && { Damage }) };
    want(id, fields, record.Location && clusterSetting(verificationLabels.checkSchedule, view.cluster()));
  }
  return wanted;
}

/** With the current secrets: those of its last run may have been replaced. */
export function currentRepositoryOf(
  view: View,
  { Location, ServiceName, Run, Last }: VolumeBackup,
): BackupRepository | null | undefined {
  const service = view.byName('Service', ServiceName);
  try {
    if (Location !== '') return service ? settingsOf(view, service).Repository : clusterRepository(view);
  } catch (thrown) {
    if (!(thrown instanceof ShoalError)) throw thrown;
  }
  return (Run ?? Last)?.Repository;
}
