import type { HostPath } from '../../model/types.js';

export type InspectedPath = Omit<HostPath, 'Path' | 'IsLost'>;

/** Whether what was at a path is gone, or no longer mounted. An application may empty its directory. */
export function isPathLost(before: InspectedPath, now: InspectedPath): boolean {
  if (now.Kind === 'unknown' || ['unknown', 'missing', 'empty'].includes(before.Kind)) return false;
  if (before.Kind === 'shared') return now.Kind !== 'shared';
  return now.Kind === 'missing' || (now.Kind === 'empty' && Boolean(before.IsMountPoint) && !now.IsMountPoint);
}
