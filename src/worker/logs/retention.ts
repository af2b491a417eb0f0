/** Each pool has its own share of the archive, so neither a crash loop nor a flood of requests displaces the log of a release that worked. */
const poolShares = { tasks: 0.5, crashes: 0.25, access: 0.25 };
export type LogPool = keyof typeof poolShares;

export const logAge_ms_max = 7 * 24 * 3_600_000;
const archive_bytes_max = 512 * 1024 ** 2;
const diskShare_max = 0.02;
const filesOfPool_max = 10_000;
const block_bytes = 4096;

/** Whose lines a segment has. Access logs have no task or slot, and no service if a request matched no route. */
export interface LogOrigin {
  pool: LogPool;
  serviceID: string;
  /** See `stackKeyOf`. Only for tasks that the node still knew. */
  stackKey?: string | undefined;
  taskID: string;
  slot: string;
  /** Its age counts from here. */
  keptSince_ms: number;
}

/** One file of the archive. */
export interface LogSegment extends LogOrigin {
  name: string;
  first_ms: number;
  last_ms: number;
  bytes: number;
}

/** The segments to delete: the expired ones, then in each full pool the oldest of whichever service uses the most. */
export function surplusSegments(segments: readonly LogSegment[], disk_bytes: number, now_ms: number): LogSegment[] {
  const isExpired = ({ keptSince_ms }: LogSegment) => now_ms - keptSince_ms > logAge_ms_max;
  const archive_bytes = Math.min(archive_bytes_max, disk_bytes * diskShare_max);
  const beyondSize = Object.entries(poolShares).flatMap(([pool, share]) =>
    surplusOfPool(
      segments.filter((one) => one.pool === pool && !isExpired(one)),
      archive_bytes * share,
    ),
  );
  return [...segments.filter(isExpired), ...beyondSize];
}

function surplusOfPool(segments: LogSegment[], pool_bytes: number): LogSegment[] {
  const costOf = ({ bytes }: LogSegment) =>
    Math.max(Math.ceil(bytes / block_bytes) * block_bytes, Math.ceil(pool_bytes / filesOfPool_max));
  let excess = segments.reduce((sum, one) => sum + costOf(one), 0) - Math.floor(pool_bytes);
  if (excess <= 0) return [];
  const services = new Map<string, { cost: number; oldestFirst: LogSegment[] }>();
  for (const segment of segments.sort((a, b) => a.last_ms - b.last_ms)) {
    const service = services.getOrInsertComputed(segment.serviceID, () => ({ cost: 0, oldestFirst: [] }));
    service.cost += costOf(segment);
    service.oldestFirst.push(segment);
  }
  const surplus: LogSegment[] = [];
  while (excess > 0) {
    const largest = [...services.values()].reduce((a, b) => (b.cost > a.cost ? b : a));
    const oldest = largest.oldestFirst.shift()!;
    largest.cost -= costOf(oldest);
    excess -= costOf(oldest);
    surplus.push(oldest);
  }
  return surplus;
}
