import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit, Task, VolumeCopy, VolumeWork } from '../../../model/types.js';
import { liveTasksOf } from '../changes/group.js';
import { volumeDataLabels } from '../labels.js';
import type { KeptGroup, Planning } from './planning.js';
import { updateCopy } from './standby-objects.js';

// A round is three entries in Raft's log: its order, its node's report, and the copy's new StateAt.

const backoff_ms = { least: 5_000, most: 600_000 };
/** A task that is starting puts a round off until so long after the last. */
const start_ms_max = 300_000;

/** After so many failures in a row, from 1. */
export const backoffAfter_ms = (failures: number): number =>
  Math.min(backoff_ms.least * 2 ** (failures - 1), backoff_ms.most);

/** Takes note of a round that the node has reported. The node heard of it after RoundAt, so the time is never later than the truth. */
export function recordRound(now: number, work: VolumeWork, copy: VolumeCopy): OperationInit[] {
  const { Status } = work;
  if (Status?.Round !== work.Round || work.RoundEndedAt !== '') return [];
  const ended = updateIfUnchanged('VolumeWork', { ...work, RoundEndedAt: new Date(now).toISOString() });
  if (Status.SkippedRounds > 0) return [ended];
  const StateAt = new Date(Math.min(Date.parse(work.RoundAt) + Status.StateAfterMilliseconds, now)).toISOString();
  return [ended, updateCopy(copy, { StateAt, Size: Status.TotalBytes })];
}

/** What a work has of the labels of its services and of the cluster. */
export const settingsOfWork = ({ view }: Planning, group: KeptGroup) => ({
  IntervalMilliseconds: group.interval_ms,
  MaxPauseMilliseconds: group.maxPause_ms,
  Rate: volumeDataLabels.rate.read(view.cluster()?.Spec?.Labels),
});

/** Gives the work the present settings, and its next round when that is due. */
export function orderRound(planning: Planning, group: KeptGroup, work: VolumeWork): OperationInit[] {
  const isDue = isRoundDue(planning, group, work) && !awaitsStart(planning, group, work);
  const round = isDue && { Round: work.Round + 1, RoundAt: new Date(planning.now).toISOString(), RoundEndedAt: '' };
  const fields = { ...settingsOfWork(planning, group), ...round };
  const isSame = Object.entries(fields).every(([name, value]) => work[name as keyof VolumeWork] === value);
  return isSame ? [] : [updateIfUnchanged('VolumeWork', { ...work, ...fields })];
}

/** After each pause the engine begins the interval of a health check anew, so a task that is paused often would never pass its first. */
function awaitsStart({ view, hasPassed }: Planning, { source, uses }: KeptGroup, work: VolumeWork): boolean {
  const isStarting = ({ NodeID, Status }: Task) => NodeID === source.ID && Status?.State === 'starting';
  return uses.some((use) => liveTasksOf(view, use).some(isStarting)) && !hasPassed(start_ms_max, work.RoundEndedAt);
}

function isRoundDue({ hasPassed }: Planning, group: KeptGroup, work: VolumeWork): boolean {
  if (work.RoundEndedAt === '') return false;
  const { SkippedRounds = 0, PauseMilliseconds = 0 } = work.Status ?? {};
  if (SkippedRounds > 0 && group.maxPause_ms > work.MaxPauseMilliseconds) return true;
  // However short the interval is, the tasks run for at least as long as they stood still.
  if (!hasPassed(PauseMilliseconds, work.RoundEndedAt)) return false;
  return SkippedRounds > 0
    ? hasPassed(backoffAfter_ms(SkippedRounds), work.RoundEndedAt)
    : hasPassed(group.interval_ms, work.RoundAt);
}
