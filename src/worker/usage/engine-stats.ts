import type { TaskUsage } from './cgroup-usage.js';

/** The fields of `GET /containers/ID/stats` that are used; the memory's differ between versions of control groups. */
interface ContainerStats {
  cpu_stats?: { cpu_usage?: { total_usage?: number } };
  memory_stats?: { usage?: number; stats?: { inactive_file?: number; total_inactive_file?: number } };
}

export function usageFromStats(stats: ContainerStats | undefined): TaskUsage | undefined {
  const cpu_ns = stats?.cpu_stats?.cpu_usage?.total_usage;
  const { usage: used_bytes, stats: details } = stats?.memory_stats ?? {};
  if (cpu_ns === undefined || used_bytes === undefined) return undefined; // the container has just ended
  const cache_bytes = details?.inactive_file ?? details?.total_inactive_file ?? 0;
  return { cpu_seconds: cpu_ns / 1e9, memory_bytes: Math.max(0, used_bytes - cache_bytes) };
}
