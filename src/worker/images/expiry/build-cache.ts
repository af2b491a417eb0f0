import type { BuildCacheRecord } from '../engine-disk.js';

/** A build for a stack. Build cache has no labels, so it is the cluster's if it was created during one. */
export interface StackBuild {
  /** The `copyName` of its image; after a failure, that of the build before it, or ''. */
  image: string;
  startedAt_ms: number;
  endedAt_ms: number;
  usesBuildKit: boolean;
}

/** BuildKit notes the use of a record when it releases it, which may be after its response. */
const release_ms = 2_000;

export const wasBuilding = ({ startedAt_ms, endedAt_ms }: StackBuild, at_ms: number, slack_ms = 0): boolean =>
  startedAt_ms <= at_ms && at_ms <= endedAt_ms + slack_ms;

export const hasTouched = (build: StackBuild, { createdAt_ms, usedAt_ms }: BuildCacheRecord): boolean =>
  wasBuilding(build, createdAt_ms) || wasBuilding(build, usedAt_ms, release_ms);

/** The records that `expired` builds have created and used last, and on which no other record builds. Newest first. */
export function expiredBuildCache(
  records: readonly BuildCacheRecord[],
  builds: readonly StackBuild[],
  expired: readonly StackBuild[],
): BuildCacheRecord[] {
  const current = builds.filter((build) => !expired.includes(build));
  const isExpired = (record: BuildCacheRecord) =>
    !record.isInUse &&
    expired.some((build) => wasBuilding(build, record.createdAt_ms)) &&
    expired.some((build) => wasBuilding(build, record.usedAt_ms, release_ms)) &&
    !current.some((build) => hasTouched(build, record));
  const parentsOf = new Map(records.map(({ id, parents }) => [id, parents]));
  const kept = new Set(records.filter((record) => !isExpired(record)).map(({ id }) => id));
  for (const id of kept) for (const parent of parentsOf.get(id) ?? []) kept.add(parent);
  return records.filter(({ id }) => !kept.has(id)).sort((a, b) => b.createdAt_ms - a.createdAt_ms);
}
