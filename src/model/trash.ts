/** How long the trash keeps whatever was removed. */
export const trash_days = 7;

export const trash_ms = trash_days * 24 * 3_600_000;

/** Of the entry with the state of a cluster that its last manager has left. */
export const clusterEntryName = 'cluster';

/** Both times are in RFC 3339. */
export function trashExpiryOf(removedAt: string): string {
  return new Date((Date.parse(removedAt) || 0) + trash_ms).toISOString();
}

/** A crash loop or a recurring job could fill any disk, so the trash keeps what the first and the last two runs of each day have left. `series`: the oldest first. */
export function keptOfSeries<T>(series: readonly T[], timeOf: (run: T) => number): T[] {
  const days = Map.groupBy(series, (run) => new Date(timeOf(run)).toISOString().slice(0, 10));
  return [...days.values()].flatMap((runs) => runs.toSpliced(1, runs.length - 3));
}
