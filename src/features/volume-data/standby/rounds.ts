import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import type { OperationInit, VolumeCopy, VolumeWork } from '../../../model/types.js';
import type { Planning } from './planning.js';
import type { StandbySettings } from './settings.js';
import { updateCopy } from './standby-objects.js';

// A round is three entries in Raft's log: its order, its node's report, and the copy's new StateAt.

const backoff_ms = { least: 5_000, most: 600_000 };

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

/** Gives the work the present settings, and its next round when that is due. */
export function orderRound(planning: Planning, settings: StandbySettings, work: VolumeWork): OperationInit[] {
  const { interval_ms: IntervalMilliseconds, maxPause_ms: MaxPauseMilliseconds } = settings;
  const next = isRoundDue(planning, settings, work) && {
    Round: work.Round + 1,
    RoundAt: new Date(planning.now).toISOString(),
    RoundEndedAt: '',
  };
  if (!next && work.IntervalMilliseconds === IntervalMilliseconds && work.MaxPauseMilliseconds === MaxPauseMilliseconds)
    return [];
  return [updateIfUnchanged('VolumeWork', { ...work, IntervalMilliseconds, MaxPauseMilliseconds, ...next })];
}

function isRoundDue({ hasPassed }: Planning, settings: StandbySettings, work: VolumeWork): boolean {
  if (work.RoundEndedAt === '') return false;
  const { SkippedRounds = 0, PauseMilliseconds = 0 } = work.Status ?? {};
  if (SkippedRounds > 0 && settings.maxPause_ms > work.MaxPauseMilliseconds) return true;
  // However short the interval is, the tasks run for at least as long as they stood still.
  if (!hasPassed(PauseMilliseconds, work.RoundEndedAt)) return false;
  return SkippedRounds > 0
    ? hasPassed(backoffAfter_ms(SkippedRounds), work.RoundEndedAt)
    : hasPassed(settings.interval_ms, work.RoundAt);
}
