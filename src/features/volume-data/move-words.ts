// For the API, the commands and the dashboard alike.

/** Whole, and 100 only when nothing is left. */
export function percentOf(done: number, total: number): number {
  return total > 0 ? Math.min(100, Math.floor((100 * done) / total)) : 0;
}

/** `0.4 s`, `17 s` */
export function formatSeconds(duration_ms: number): string {
  return `${duration_ms < 10_000 ? Math.max(0.1, duration_ms / 1000).toFixed(1) : Math.round(duration_ms / 1000)} s`;
}

export const hasEnded = ({ Phase }: { Phase?: string | undefined }): boolean => Phase === 'done' || Phase === 'failed';

const kindWords = {
  move: { noun: 'move', command: 'move', done: 'moved' },
  promotion: { noun: 'promotion', command: 'promote', done: 'promoted' },
  restore: { noun: 'restore', command: 'restore', done: 'restored' },
} as const;

export type ChangeKind = keyof typeof kindWords;

export const wordsOf = ({ Kind }: { Kind?: string | undefined }) => kindWords[Kind as ChangeKind] ?? kindWords.move;

/** The data is half in place then, and neither state would be whole without the rest. A move has left its source untouched. */
export const isBeyondCancelling = ({ Kind, Phase }: { Kind?: string | undefined; Phase?: string | undefined }) =>
  Phase === 'installing' && Kind !== 'move';

/** `40 s`, `12 min`, `5 h`, `3 days`. Rounded up, as it also states losses. */
export function formatSpan(duration_ms: number): string {
  const seconds = Math.max(0, Math.ceil(duration_ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 120 * 60) return `${Math.ceil(seconds / 60)} min`;
  return seconds < 48 * 3600 ? `${Math.ceil(seconds / 3600)} h` : `${Math.ceil(seconds / 86_400)} days`;
}
