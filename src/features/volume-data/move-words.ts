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
