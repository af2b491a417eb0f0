/** How long the trash keeps whatever was removed. */
export const trash_days = 7;

export const trash_ms = trash_days * 24 * 3_600_000;

/** Of the entry with the state of a cluster that its last manager has left. */
export const clusterEntryName = 'cluster';

/** Both times are in RFC 3339. */
export function trashExpiryOf(removedAt: string): string {
  return new Date((Date.parse(removedAt) || 0) + trash_ms).toISOString();
}
