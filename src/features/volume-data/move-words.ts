import type { ChangeKind, ChangePhase, VolumeChange } from '../../model/types.js';
import { formatSpan } from '../../model/units.js';

// For the API, the commands and the dashboard alike.

/** Whole, and 100 only when nothing is left. */
export function percentOf(done: number, total: number): number {
  return total > 0 ? Math.min(100, Math.floor((100 * done) / total)) : 0;
}

/** `0.4 s`, `17 s` */
export function formatSeconds(duration_ms: number): string {
  return `${duration_ms < 10_000 ? Math.max(0.1, duration_ms / 1000).toFixed(1) : Math.round(duration_ms / 1000)} s`;
}

/** Of a promotion that states a loss. */
export function lossText(move: { LossMilliseconds?: number | undefined; IsLossOpen?: boolean | undefined }): string {
  const later = move.IsLossOpen ? ', plus any later ones if an old task still runs' : '';
  return `at most ${formatSpan(move.LossMilliseconds ?? 0)} of writes are lost${later}`;
}

export const hasEnded = ({ Phase }: { Phase?: ChangePhase | undefined }): boolean =>
  Phase === 'done' || Phase === 'failed';

const kindWords = {
  move: { noun: 'move', command: 'move', doing: 'moves to', done: 'moved' },
  promotion: { noun: 'promotion', command: 'promote', doing: 'continues from a copy on', done: 'promoted' },
  restore: { noun: 'restore', command: 'restore', doing: 'is restored on', done: 'restored' },
} as const;

export const wordsOf = ({ Kind = 'move' }: { Kind?: ChangeKind | undefined }) => kindWords[Kind] ?? kindWords.move;

/** Once a promotion or a restore installs, it is carried through. Only one that is held up on another node than the volumes', or restores in place, can still be given up. */
export function isBeyondCancelling({ Kind, Phase, Awaits, FromNodeID, ToNodeID, Restore }: VolumeChange): boolean {
  if (Restore?.InPlace?.IsHalfDone === false) return false;
  return Kind !== 'move' && Phase === 'installing' && (Awaits === '' || (FromNodeID === ToNodeID && !Restore?.InPlace));
}

/** Project directories by their host paths, which all commands accept. */
export const shownVolumes = (of: {
  Volumes?: string[] | undefined;
  HostPaths?: Record<string, string> | undefined;
}): string[] => (of.Volumes ?? []).map((name) => new Map(Object.entries(of.HostPaths ?? {})).get(name) ?? name);
