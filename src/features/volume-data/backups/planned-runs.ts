import type { LabelMap } from '../../../model/labels/label-row.js';
import { type PlannedTimes, parseSchedule } from '../../../model/planned-times.js';
import type { VolumeBackup } from '../../../model/types.js';
import { backupLabels, manual } from './labels.js';

/** A planned time further ahead than one that follows this was found with a wrong clock. */
const clockError_ms_max = 24 * 3_600_000;
/** For the run of the second planned time. */
const grace_ms = 10 * 60_000;
/** They end, because each attempt may pause the tasks. */
const retryDelays_min = [1, 5, 15, 60, 240];

const timeText = (time_ms: number | undefined) => (time_ms === undefined ? '' : new Date(time_ms).toISOString());

/** Undefined also for a malformed schedule, such as one whose time zone this manager does not know. */
function timesOf({ Schedule, Timezone }: Pick<VolumeBackup, 'Schedule' | 'Timezone'>): PlannedTimes | undefined {
  try {
    return Schedule === '' ? undefined : parseSchedule(Schedule, Timezone);
  } catch {
    return undefined;
  }
}

/** The record with the repository and the schedule of its service's labels. Undefined labels: it is not by labels. */
export function withLabels(record: VolumeBackup, labels: LabelMap | undefined, now: number): VolumeBackup {
  const text = backupLabels.times.read(labels) ?? manual;
  const [Schedule, Timezone] = text === manual ? ['', ''] : [text, backupLabels.timezone.read(labels)];
  const labelled = { ...record, Location: backupLabels.repository.read(labels) ?? '', Schedule, Timezone };
  if (labelled.Location !== record.Location) labelled.DisabledAt = labels ? '' : timeText(now);
  if (Schedule === record.Schedule && Timezone === record.Timezone && !isTooFarAhead(record, now)) return labelled;
  const ScheduledAt = Schedule === '' ? '' : timeText(now);
  return { ...labelled, ScheduledAt, NextAt: nextAfter(labelled, now), OverdueAt: overdueAfter(labelled, now) };
}

function isTooFarAhead(record: VolumeBackup, now: number): boolean {
  const [next, limit] = [Date.parse(record.NextAt), now + clockError_ms_max];
  return next > limit && next > Date.parse(nextAfter(record, limit));
}

/** After a pause of the cluster, or a long run, several times may have passed: one run stands for all. */
export const nextAfter = (record: Pick<VolumeBackup, 'Schedule' | 'Timezone'>, now: number): string =>
  timeText(timesOf(record)?.next(now));

/** When a scheduled run that has failed is tried again; '' if not before the next planned time. */
export function retryTime({ Run, Last, NextAt }: VolumeBackup): string {
  if (Run || !Last || Last.SnapshotID !== '' || Last.IsCancelled) return '';
  const retry_ms = Date.parse(Last.EndedAt) + (retryDelays_min[Last.Attempt - 1] ?? Infinity) * 60_000;
  return retry_ms < Date.parse(NextAt) ? timeText(retry_ms) : '';
}

/** When two planned times have passed. */
export function overdueAfter(record: VolumeBackup, now: number): string {
  const times = timesOf(record);
  const first = times?.next(now);
  const second = first === undefined ? undefined : times?.next(first);
  return timeText(second === undefined ? undefined : second + grace_ms);
}

export const isOverdue = ({ OverdueAt }: VolumeBackup, now: number): boolean => Date.parse(OverdueAt) <= now;
