import { getOrAdd, memoized } from '../collections.js';
import { versionOfLevel } from '../feature-level.js';
import type { Cluster } from '../types.js';
import type { LabelRow } from './label-row.js';

/** Some are read for every commit. */
const settingsOf = memoized((_cluster: Cluster) => new Map<object, unknown>());

/** The value of a cluster label whose default depends on the version that created the cluster. */
export function clusterSetting<T>(row: LabelRow<T, never>, cluster: Cluster | undefined): T {
  const read = () =>
    row.read({ ...(hasNewDefault(row, cluster) && { [row.name]: row.inNewClusters! }), ...cluster?.Spec?.Labels });
  return cluster ? (getOrAdd(settingsOf(cluster), row, read) as T) : read();
}

export function hasNewDefault({ inNewClusters, level = 0 }: LabelRow, cluster: Cluster | undefined): boolean {
  return inNewClusters !== undefined && (cluster?.InitialFeatureLevel ?? 0) >= level;
}

/** A label's help, with the default of older clusters if that differs. */
export function helpOf({ help, inNewClusters, level, default: former }: LabelRow): string {
  if (inNewClusters === undefined) return help;
  return `${help}; clusters created before ${versionOfLevel(level!)} default to "${former}"`;
}
